/** Which client a request comes from: tokens, certificates, and how long each counts. */
import { describe, expect, test } from "bun:test"
import { createPublicKey } from "node:crypto"
import { makeTokenKeys, readTokenKeys, signToken } from "@reefkv/rpc"
import { Client } from "../../src/access/Client.ts"
import { type AccessRules, type Caller, Clients } from "../../src/access/Clients.ts"

const { privateKey, publicKey } = makeTokenKeys()
const others = makeTokenKeys()
const rights = { write: ["shop/"] }
const claims = { sub: "shop", exp: 100, rights }

let nowMs = 0
let rules: AccessRules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }
const clients = new Clients(
  () => rules,
  () => nowMs
)
const withToken = (token: string, certificateName?: string): Caller => ({
  certificateName,
  metadata: (name) => (name === "authorization" ? `Bearer ${token}` : undefined)
})
const withCertificate = (certificateName: string | undefined): Caller => ({
  certificateName,
  metadata: () => undefined
})

const partOf = (value: object | string): string =>
  Buffer.from(typeof value === "string" ? value : JSON.stringify(value)).toString("base64url")

describe("a token", () => {
  const good = signToken(privateKey, claims)
  test("counts until it expires, also if it was used before", () => {
    nowMs = 99_999
    expect(clients.of(withToken(good))).toBeInstanceOf(Client)
    nowMs = 100_000
    expect(clients.of(withToken(good))).toBe("the token has expired, 0 s ago: get a new one")
    nowMs = 0
  })

  test("counts alone, whatever the certificate may do", () => {
    const client = clients.of(withToken(good, "server"))
    expect(client instanceof Client && client.level).toBe("any")
  })

  test("is refused if it is forged, and the reason has nothing of it", () => {
    const [header = "", body = "", signature = ""] = good.split(".")
    const forged = partOf({ ...claims, rights: { admin: true } })
    const hmac = partOf({ alg: "HS256", typ: "JWT" })
    const bad = [
      "",
      "x",
      "a.b.c",
      "....",
      "\u0000",
      "é".repeat(20_000),
      `${header}.${forged}.${signature}`,
      `${partOf({ alg: "none" })}.${forged}.`,
      `${partOf({ alg: "none" })}.${forged}.${signature}`,
      `${hmac}.${forged}.${partOf(createPublicKey(publicKey).export({ type: "spki", format: "pem" }).toString())}`,
      `${header}.${body}`,
      `${header}.${body}.${signature.slice(2)}`,
      `${good}.x`,
      signToken(others.privateKey, claims)
    ]
    for (const token of bad) {
      expect(clients.of(withToken(token))).toBe(
        "the token is not valid: no key of security.token-key-path has signed it"
      )
    }
  })

  test("is refused if its rights have an unknown name", () => {
    const odd = signToken(privateKey, { ...claims, rights: { writes: ["shop/"] } })
    expect(clients.of(withToken(odd))).toContain("the token has no valid rights")
    // Only a certificate can make a process of the cluster.
    const server = signToken(privateKey, { ...claims, rights: { server: true } })
    expect(clients.of(withToken(server))).toContain("the token has no valid rights")
  })

  test("is refused after its key was replaced", () => {
    expect(clients.of(withToken(good))).toBeInstanceOf(Client)
    const before = rules
    rules = { ...rules, tokenKeys: readTokenKeys(others.publicKey) }
    expect(clients.of(withToken(good))).toContain("the token is not valid")
    rules = { ...rules, tokenKeys: readTokenKeys(`${others.publicKey}${publicKey}`) }
    expect(clients.of(withToken(good))).toBeInstanceOf(Client)
    rules = before
  })
})

describe("a certificate", () => {
  const levelOf = (caller: Caller): string => {
    const client = clients.of(caller)
    return client instanceof Client ? client.level : client
  }
  test("may do everything without a file of rights; a client with neither is refused", () => {
    expect(levelOf(withCertificate("any name"))).toBe("server")
    expect(levelOf(withCertificate(undefined))).toBe("a client without a certificate or a token is not accepted")
  })

  test("has the rights of its name, and no others", () => {
    const certificates = new Map([
      ["server", Client.ofCertificate("server", { server: true })],
      ["shop", Client.ofCertificate("shop", rights)]
    ])
    rules = { allowedNames: new Set(["server", "shop", "lost"]), certificates, tokenKeys: undefined }
    expect(["server", "shop"].map((name) => levelOf(withCertificate(name)))).toEqual(["server", "any"])
    expect(levelOf(withCertificate("lost"))).toContain("security.rights-path has no rights for it")
    expect(levelOf(withCertificate("stranger"))).toContain("security.cert-allowed-cn does not list its name")
    expect(levelOf(withCertificate(undefined))).toBe("a client without a certificate is not accepted")

    const forwardedBy = (certificateName) => ({
      certificateName,
      metadata: (name) => (name === "reefkv-forwarded" ? "1" : undefined)
    })
    expect(levelOf(forwardedBy("server"))).toBe("server")
    expect(levelOf(forwardedBy("lost"))).toMatch(/^the leader refuses the scheduler .*"lost" is not .* common name/)
    expect(levelOf(withCertificate("lost"))).toStartWith('the certificate of "lost"')
  })
})
