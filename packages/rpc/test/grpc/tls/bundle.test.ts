/** A CA file loses no authority in silence, and errors of TLS name their cause. */
import { afterAll, expect, test } from "bun:test"
import { createPrivateKey } from "node:crypto"
import { mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Logger } from "effect"
import { loadIssuer } from "../../../src/grpc/certificates/index.ts"
import { connectionProblem } from "../../../src/grpc/tls/connectionProblem.ts"
import { makeTls } from "../../../src/grpc/tls/Tls.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-bundle-"))
afterAll(() => rmSync(folder, { recursive: true }))
const path = join(folder, "ca.pem")
const { makeAuthority } = await loadIssuer()
const pairs = await Promise.all(["a", "b", "c"].map((name) => makeAuthority(name, 1)))
const [a, b, c] = pairs.map(({ cert }) => cert)

const write = (text: string) => {
  writeFileSync(`${path}.new`, text)
  renameSync(`${path}.new`, path)
}
const start = (text: string) => {
  write(text)
  return Effect.runSync(Effect.provide(makeTls({ ca: path }), Logger.layer([])))
}

test.each([
  ["no line breaks between the blocks", a.trimEnd() + b.trimEnd() + c.trimEnd()],
  ["comments", `# first\n${a.trimEnd()}# second\n${b}\nsubject=CN = c\n${c}# end`],
  ["CRLF and byte order marks", `\ufeff${a}\ufeff${b.trimEnd()}\ufeff${c}`.replaceAll("\n", "\r\n")],
  ["a key", a + pairs[0].key + b + c]
])("a bundle with %s has all its authorities", (_, text) => {
  const tls = start(text)
  expect([tls.current().ca, tls.problems()]).toEqual([a + b + c, []])
})

test("an authority that is commented out is not trusted", () => {
  const tls = start(a + b.replace(/^(?=.)/gm, "# ") + c)
  expect([tls.current().ca, tls.problems()]).toEqual([a + c, []])
})

test.each([
  ["no end", `${b.slice(0, 200)}\n`],
  ["no beginning", b.slice(100)],
  ["a missing line", b.replace(/\n.{64}\n/, "\n")],
  ["a wrong character", b.replace("MII", "M!I")]
])("a block with %s is reported, and costs no authority that was trusted", (_, damaged) => {
  const problems = [expect.stringContaining(`certificate 2 in ${path} is damaged`)]
  const started = start(a + damaged + c)
  expect([started.current().ca, started.problems()]).toEqual([a + c, problems])
  // Old damage does not prevent a removal.
  write(a + damaged)
  expect(started.current().ca).toBe(a)

  const running = start(a + b)
  write(a + damaged + c)
  expect([running.current().ca, running.problems()]).toEqual([a + c + b, problems])
  write(c)
  expect([running.current().ca, running.problems()]).toEqual([c, []])
})

test.each(["pkcs8", "sec1"])("a %s key with a passphrase is called encrypted", (type) => {
  const key = createPrivateKey(pairs[0].key).export({ type, format: "pem", cipher: "aes-256-cbc", passphrase: "abcd" })
  expect(Effect.runSync(Effect.flip(makeTls({ cert: a, key }))).message).toContain("is encrypted")
})

test.each([
  ["unable to get issuer certificate", "add its root"],
  ["UNABLE_TO_GET_ISSUER_CERT_LOCALLY", "not signed by the given CA"],
  ["certificate is not yet valid", "not valid yet"],
  ["unsupported certificate purpose", "serverAuth"],
  ["socket hang up", "may not accept this client's certificate"]
])("%s is explained", (message, cause) => expect(connectionProblem(message, true)).toContain(cause))
