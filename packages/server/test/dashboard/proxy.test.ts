import { expect, test } from "bun:test"
import { foreignRequest } from "../../src/dashboard/guard.ts"

const refusalOf = (host: string) =>
  foreignRequest({ method: "GET", headers: { host, origin: "https://db.example:8443" } })

test.each(["127.0.0.1:2379", "db.example"])("the refusal names the Host header if a proxy changes it to %s", (host) => {
  expect(refusalOf(host)).toContain("proxy_set_header Host $http_host")
})

test("a proxy that passes Host with its port is accepted", () => {
  expect(refusalOf("db.example:8443")).toBeUndefined()
})
