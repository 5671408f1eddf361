/** What a process says about its section [security], before it opens a port. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { filesIn, makeCertificateSet, Security, signToken } from "@reefkv/rpc"
import { decodeConfig, storeKeys } from "@reefkv/server"
import { Context, Effect, Layer } from "effect"
import { hidingSecretsOf } from "../../src/runtime/hideSecrets.ts"
import { readRightsFile } from "../../src/security/rightsFile.ts"
import { securityLayer } from "../../src/security/security.ts"

const valuesOf = async (flags: Readonly<Record<string, string>>) =>
  (await Effect.runPromise(decodeConfig(storeKeys, { flags }))).security

const problemOf = async (flags: Readonly<Record<string, string>>) => {
  const layer = securityLayer(await valuesOf(flags))
  return (await Effect.runPromise(Effect.flip(Effect.scoped(Layer.build(layer))))).message
}

describe("the section [security]", () => {
  test("is refused if it would leave a port open that should not be", async () => {
    expect(await problemOf({ "security.ca-path": "ca.pem" })).toBe(
      "security.cert-path: without it the ports have no TLS; set it, or remove security.ca-path"
    )
    expect(await problemOf({ "security.cert-path": "a.pem" })).toBe(
      "security.key-path: the certificate needs its private key"
    )
    expect(
      await problemOf({ "security.cert-path": "a", "security.key-path": "b", "security.cert-allowed-cn": "x" })
    ).toStartWith("security.cert-allowed-cn: needs security.ca-path")
    expect(await problemOf({ "security.cert-path": "absent.pem", "security.key-path": "b" })).toBe(
      "security: absent.pem cannot be read: there is no such file"
    )
  })
})

describe("the files with rights of clients", () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-security-"))
  const server = filesIn(folder, "server")
  const path = join(folder, "rights.toml")
  beforeAll(() => makeCertificateSet(folder, { hosts: [], clients: [], days: 1 }))
  afterAll(() => rmSync(folder, { recursive: true }))
  const withFile = (name: string, file: string) =>
    problemOf({
      "security.ca-path": server.ca,
      "security.cert-path": server.cert,
      "security.key-path": server.key,
      [name]: file
    })

  test("are refused with the file, the section and the mistake", async () => {
    const mistakes: ReadonlyArray<readonly [text: string, problem: string]> = [
      ["[shop", "not valid TOML at line 1"],
      [
        '[shop]\nwrites = ["shop/"]',
        `[shop]: unknown name "writes"; expected one of read, write, keyspace, admin, server`
      ],
      ['[shop]\nwrite = "shop/"', `[shop]: Expected array at ["write"]`],
      ['[shop]\nwrite = [""]', "[shop]: an empty text is no range of keys; write .. for all keys"],
      ['[shop]\nread = ["m..a"]', "[shop]: m..a is no range of keys"],
      ['[shop.example.com]\nwrite = ["shop/"]', 'a name with dots needs quotes: write ["shop.example.com"]'],
      ['[[shop]]\nwrite = ["shop/"]', "[shop]: write the name in single brackets"],
      ['write = ["shop/"]', "[write]: expected the name of a client in brackets"],
      ['[shop]\nwrite = ["k\xf6ln/"]', "line 2: the text is not UTF-8; save the file as UTF-8"]
    ]
    for (const [text, problem] of mistakes) {
      writeFileSync(path, text, "latin1")
      const found = await withFile("security.rights-path", path)
      expect(found).toStartWith(`security: ${path}: `)
      expect(found).toContain(problem)
    }
    expect(await withFile("security.rights-path", `${path}x`)).toBe(`security: ${path}x cannot be read`)
  })

  test("a star or a space in a range is accepted with a warning", () => {
    writeFileSync(path, '[shop]\nwrite = ["shop/*", "shop/"]\nread = ["*", " a"]')
    const warnings: Array<string> = []
    expect([...readRightsFile(path, (text) => warnings.push(text)).keys()]).toEqual(["shop"])
    expect(warnings).toEqual([
      `${path}: [shop]: the * in "*" is a character of the key, not a wildcard: write ".."`,
      `${path}: [shop]: the spaces in " a" are part of the key`,
      `${path}: [shop]: the * in "shop/*" is a character of the key, not a wildcard: write "shop/"`
    ])
  })

  test("a range that is open by a likely slip is accepted with a warning", () => {
    writeFileSync(path, '[shop]\nwrite = ["shop/..", "shop..", "..shop/", "m..", "..m", "..", "shop/a..shop/m"]')
    const warnings: Array<string> = []
    readRightsFile(path, (text) => warnings.push(text.slice(`${path}: [shop]: `.length).split(/[,.] /)[0]))
    expect(warnings).toEqual([
      '"shop/.." is every key from "shop/" on',
      '"shop.." is every key from "shop" on',
      '"..shop/" is every key before "shop/"'
    ])
  })

  test("a key or a token in place of a path is not printed", async () => {
    const pem = readFileSync(server.key, "utf8")
    const lines = pem.trim().split("\n").slice(1, -1)
    const token = signToken(readFileSync(filesIn(folder, "token").key, "utf8"), { sub: "a", exp: 1, rights: {} })
    const forms = [pem, pem.replaceAll("\n", "\\n"), pem.slice(30), lines.join(""), btoa(pem), token]
    for (const name of ["ca", "cert", "key", "rights", "token-key"]) {
      for (const form of name === "key" ? forms.slice(1) : forms) {
        const problem = await withFile(`security.${name}-path`, form)
        expect(problem).toContain("the given text")
        expect(problem).not.toContain(form.slice(64, 90))
      }
    }
    for (const missing of ["/var/lib/kubelet/pods/0123456789abcdef0123456789abcdef/key", "etc/my-key.pem"]) {
      expect(await withFile("security.key-path", missing)).toContain(missing)
    }
    const keys = ["ab".repeat(32), `/${"CQkJ".repeat(10)}CQ=`, `${"Q-k_".repeat(10)}CQk`]
    for (const text of [...keys, keys.join()]) {
      expect(hidingSecretsOf([text], {})(`unexpected ${text}`)).toMatch(/^unexpected (\[hidden\],?)+$/)
    }
    const hide = hidingSecretsOf(["--key", ...pem.split(/\s+/), `--config=${token}`], {})
    expect(hide(`unexpected ${lines[1]}; ${token} in /etc/reefkv/server.pem`)).toBe(
      `unexpected [hidden]; [hidden].[hidden].[hidden] in /etc/reefkv/server.pem`
    )
  })

  test.each([
    ["a byte order mark and CRLF", (text: string) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`)],
    ["a byte order mark and CR", (text: string) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r")}`)],
    [
      "indents, and a comment that is in Latin-1 outside PEM blocks",
      (text: string) =>
        Buffer.from(`# K\xf6ln\n${text.replace(/^/gm, "  ")}`, text.includes("-----BEGIN") ? "latin1" : "utf8")
    ]
  ])("certificates, keys and rights are read with %s", async (_, encode) => {
    writeFileSync(path, '[shop]\nwrite = ["shop/"]\n')
    const files = {
      ca: server.ca,
      cert: server.cert,
      key: server.key,
      "token-key": filesIn(folder, "token").cert,
      rights: path
    }
    const flags: Record<string, string> = {}
    for (const [name, file] of Object.entries(files)) {
      flags[`security.${name}-path`] = `${file}.saved`
      writeFileSync(`${file}.saved`, encode(readFileSync(file, "utf8")))
    }
    const context = await Effect.runPromise(Effect.scoped(Layer.build(securityLayer(await valuesOf(flags)))))
    expect(Context.get(context, Security).tls?.current().key).toContain(readFileSync(server.key, "utf8"))
  })

  test("the key for tokens must be the public one", async () => {
    const { cert, key } = filesIn(folder, "token")
    expect(await withFile("security.token-key-path", key)).toContain(
      "it has the private key, which no server should have"
    )
    expect(await withFile("security.token-key-path", server.cert)).toContain("it has no public key in PEM format")
    expect(cert).not.toBe(key)
  })

  test("need certificates", async () => {
    expect(await problemOf({ "security.rights-path": path })).toStartWith(
      "security.rights-path: needs security.ca-path"
    )
  })
})

test("a process listens on loopback by default", async () => {
  const { security, server } = await Effect.runPromise(decodeConfig(storeKeys, {}))
  expect([server.addr, server.statusAddr, security.insecure]).toEqual(["127.0.0.1:20160", "127.0.0.1:20180", false])
})
