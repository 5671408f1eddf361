import { expect, test } from "bun:test"
import { unprotectedAddress } from "../src/listeners.ts"

const unprotected = (address: string, credential?: string, insecure?: boolean) =>
  unprotectedAddress({ addresses: ["127.0.0.1:1", address], credential, insecure })

test.each(["127.0.0.1", "127.8.0.255:1", "localhost", "LocalHost:1", "::1", "[::1]", "[::1]:1"])(
  "%s needs no authentication",
  (address) => {
    expect([unprotected(address), unprotected(address, undefined, true)]).toEqual([undefined, undefined])
  }
)

test.each([
  "0.0.0.0",
  "[::]:1",
  "::",
  "",
  "10.0.0.1:1",
  "db",
  "127.0.0.999:1",
  "127.0.0.1.example",
  "localhost.example:1"
])("%j needs a credential or insecure", (address) => {
  expect([unprotected(address), unprotected(address, "", false)]).toEqual([address, address])
  expect([unprotected(address, "ca.pem"), unprotected(address, "", true)]).toEqual([undefined, undefined])
})
