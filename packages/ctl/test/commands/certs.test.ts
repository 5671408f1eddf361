/** `certs` refuses names of which it would make a certificate that cannot work. */
import { afterAll, expect, test } from "bun:test"
import { createPrivateKey, X509Certificate } from "node:crypto"
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { outputAt, runAt } from "../support/runCtl.ts"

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
    expect(await certs("--days", days)).toContain(`--days: expected 1 to 3650, got ${days}`)
  }
})

test("only the certificate of the servers is valid for a server", async () => {
  expect(await certs()).toBeArray()
  const usageOf = (name: string) => new X509Certificate(readFileSync(join(directory, `${name}.pem`))).keyUsage
  const [serverAuth, clientAuth] = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"]
  expect(usageOf("server")).toEqual([serverAuth, clientAuth])
  expect(usageOf("client")).toEqual([clientAuth])
})

test("certs adds a host and renews, and keeps the authority, the keys and the other hosts", async () => {
  const textOf = (name: string) => readFileSync(join(directory, `${name}.pem`), "utf8")
  const certificateOf = (name: string) => new X509Certificate(textOf(name))
  const changedBy = async (...flags) =>
    Array.from(String(await certs(...flags)).matchAll(/(\w+)-key\.pem +changed/g), ([, name]) => name)
  const daysOf = (name: string) => Math.round((Date.parse(certificateOf(name).validTo) - Date.now()) / 86_400_000)
  await certs("--hosts", "10.0.0.1,fd00::1")
  const kept = ["ca", "ca-key", "server-key", "client-key"]
  const before = kept.map(textOf)
  expect(await changedBy("--hosts", "10.0.0.1,fd00:0::1")).toEqual([])
  expect(await changedBy("--hosts", "10.0.0.4,db4", "--days", "2")).toEqual(["server"])
  expect(daysOf("server")).toBe(365)
  expect(String(await certs("--hosts", "db4,db5"))).toMatch(/server-key\.pem +changed .*new hosts: db5$/m)
  expect(await changedBy("--renew", "--days", "700")).toEqual(["server", "client"])
  expect(["server", "client"].map(daysOf)).toEqual([700, 700])
  expect(kept.map(textOf)).toEqual(before)
  const server = certificateOf("server")
  for (const address of ["10.0.0.1", "fd00::1", "10.0.0.4", "::1"]) expect(server.checkIP(address)).toBe(address)
  expect(server.checkHost("db4")).toBe("db4")
  expect(server.checkPrivateKey(createPrivateKey(textOf("server-key")))).toBe(true)
  // The authority would end before these.
  expect(await changedBy("--renew", "--days", "3650")).toEqual(["ca", "server", "client"])
  expect(server.verify(certificateOf("ca").publicKey)).toBe(true)
})

test("certs needs the key of the authority only for a new certificate, and then says so", async () => {
  expect(await certs()).toBeArray()
  rmSync(join(directory, "ca-key.pem"))
  expect(await certs()).toBeArray()
  expect(await certs("--clients", "new")).toContain("a new certificate needs ca-key.pem, the key of the authority")
})

const certsIn = (name: string, ...flags) => outputAt("127.0.0.1:1", "pipe", "certs", join(directory, name), ...flags)
const pemAt = (path: string) => readFileSync(join(directory, `${path}.pem`), "utf8")

test.each([
  ["first", (own, other) => own + other],
  ["last", (own, other) => `\ufeff# old\n${other.trimEnd()}${own}`.replaceAll("\n", "\r\n")]
])(
  "certs signs with the authority of its key, which is the %s of a bundle, and keeps the other",
  async (at, bundle) => {
    await certsIn("other")
    await certsIn(at)
    const [own, other] = [pemAt(`${at}/ca`), pemAt("other/ca")]
    writeFileSync(join(directory, at, "ca.pem"), bundle(own, other))
    for (const file of ["server", "server-key"])
      writeFileSync(join(directory, at, `${file}.pem`), pemAt(`other/${file}`))
    expect((await certsIn(at, "--clients", "shop", "--renew", "--days", "3650")).err).toBe("")
    for (const name of ["shop", "server"]) {
      expect(new X509Certificate(pemAt(`${at}/${name}`)).verify(new X509Certificate(own).publicKey)).toBe(true)
    }
    expect(pemAt(`${at}/ca`)).toContain(other)
    expect(pemAt(`${at}/ca`)).not.toContain(own)
    writeFileSync(join(directory, at, "ca.pem"), other)
    expect(await runAt("127.0.0.1:1", "certs", join(directory, at), "--clients", "more")).toContain(
      "ca-key.pem does not belong to an intact certificate in ca.pem"
    )
  }
)

test("certs warns of a shorter life, and of a deleted certificate's hosts", async () => {
  expect((await certsIn("again", "--hosts", "db1", "--days", "700")).err).toBe("")
  expect((await certsIn("again", "--renew", "--days", "700")).err).toBe("")
  expect((await certsIn("again", "--renew")).err).toContain("server.pem is now valid for 365 days instead of 700")
  rmSync(join(directory, "again", "server.pem"))
  expect((await certsIn("again", "--hosts", "db2")).err).toMatch(/server\.pem was created anew: .* only for .*db2\./)
})
