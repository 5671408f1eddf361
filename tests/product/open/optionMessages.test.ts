/** A refusal names the part that is wrong. It must not state only a rule that the value seems to meet. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { s3SettingsOf } from "../../../packages/backup/src/archive/s3/settings.ts"
import { nodeFlags, withEngine } from "../../../packages/reefkv/src/cluster/nodeFlags.ts"
import { collection, connect, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { layoutsOf } from "../../../packages/sql/src/layout.ts"

const secret = Buffer.from("hunter2")
const host = "127.0.0.1"
// With no address, nothing is contacted even if a check is missing.
const connecting = (options) => () => connect([], options)
const node = (options) => () => nodeFlags("data", { host, peers: host, ...options })
const s3 = (options) => () => Effect.runPromise(s3SettingsOf("s3://bucket", options, {}))
const declaring = (options) => () => collection("items", { key: [Number], value: unchecked(), ...options })
const migrating = (options) => declaring({ migrations: [String, { up: String, down: String, ...options }] })
const table = (options) => () => layoutsOf([{ collection: declaring({})(), ...options }])
const pem = "must be a string with the path or the content of a PEM file, got"

test.each([
  [`tls.ca ${pem} bytes. Give the path, or use readFileSync(path, "utf8")`, connecting({ tls: { ca: secret } })],
  [`tls.ca ${pem} an object of type Array`, connecting({ tls: { ca: ["hunter2"] } })],
  [`tls.ca ${pem} undefined`, connecting({ tls: { ca: undefined } })],
  ["tls: unknown option passphrase;", connecting({ tls: { passphrase: "hunter2" } })],
  ["tls must be an object with ca, cert and key, got bytes", connecting({ tls: secret })],
  ["a function that returns one, got bytes", connecting({ token: secret })],
  ['timeoutMs must be a number, got "5s"', connecting({ timeoutMs: "5s" })],
  [`tls.key ${pem} bytes`, node({ tls: { ca: "a", cert: "b", key: secret } })],
  [`tls.ca ${pem} an empty string`, node({ tls: { ca: "" } })],
  ["peers[1] is undefined", node({ peers: [host, undefined] })],
  ['a path or a package, got ""', () => withEngine({}, "")],
  ['integer, got "1000"', () => open({ historyMs: "1000" })],
  ["directory must be a string, got an object of type URL", () => open({ directory: new URL("file:///data") })],
  ["s3.secretAccessKey must be a string, got bytes", s3({ secretAccessKey: secret })],
  ["s3.credentials must be a function", s3({ credentials: { secretAccessKey: "hunter2" } })],
  ['s3 has "secretKey"', s3({ secretKey: "hunter2" })],
  ["migrations[1]: keeps must be an array", migrating({ keeps: "age" })],
  ["migrations[1]: renames must map", migrating({ renames: { a: 1 } })],
  ["migrations[1]: unknown option keep;", migrating({ keep: [] })],
  ["a single field without an array", declaring({ index: [["age"]] })],
  ['got "text" for "name"', table({ columns: { name: "text" } })],
  ["contains an empty array", table({ index: [[]] })],
  [
    'ttlSeconds must be a positive integer, got "60"',
    async () => {
      await using db = await open()
      await db.raw.put("key", "value", { ttlSeconds: "60" })
    }
  ]
])("a refusal says: %s", async (expected, call) => {
  const message = await Promise.try(call).then(
    () => "accepted",
    (error) => error.message
  )
  expect(message).toContain(expected)
  expect(message).not.toContain("hunter2")
  expect(message).not.toContain(secret.toString("hex"))
})
