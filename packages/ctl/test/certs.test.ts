/** `certs` refuses names of which it would make a certificate that cannot work. */
import { afterAll, expect, test } from "bun:test"
import { X509Certificate } from "node:crypto"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { runAt } from "./support/runCtl.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-certs-"))
afterAll(() => rmSync(directory, { recursive: true }))

const certs = (...flags: ReadonlyArray<string>) => runAt("127.0.0.1:1", "certs", directory, ...flags)

test("certs refuses a host with a port, and a client whose certificate would have the name of a key file", async () => {
  for (const host of ["10.0.0.1:2379", "https://db", "[::1]", "db1 db2"]) {
    expect(await certs("--hosts", host)).toContain(`--hosts: expected a name or an IP address without a port`)
  }
  expect(await certs("--clients", "shop-key,shop")).toContain('"shop-key" cannot be the name of a client')
  expect(readdirSync(directory)).toEqual([])
  expect(await certs("--hosts", "10.0.0.1,fd00::1,db_1.example.com,*.example.com")).toBeArray()
})

test("certs refuses more days than its authority is valid", async () => {
  for (const days of ["0", "3651", "99999999"]) {
    expect(await certs("--days", days)).toContain(`--days: expected 1 to 3650, found ${days}`)
  }
})

test("only the certificate of the servers is valid for a server", async () => {
  expect(await certs()).toBeArray()
  const usageOf = (name: string) => new X509Certificate(readFileSync(join(directory, `${name}.pem`))).keyUsage
  const [serverAuth, clientAuth] = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]
  expect(usageOf("server")).toEqual([serverAuth, clientAuth])
  expect(usageOf("client")).toEqual([clientAuth])
})

test("certs needs the key of the authority only for a new certificate, and then says so", async () => {
  expect(await certs()).toBeArray()
  rmSync(join(directory, "ca-key.pem"))
  expect(await certs()).toBeArray()
  expect(await certs("--clients", "new")).toContain("a new certificate needs ca-key.pem, the key of the authority")
})
