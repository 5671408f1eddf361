import { expect, test } from "bun:test"
import { createDecipheriv, createHash, hkdfSync } from "node:crypto"
import { Effect } from "effect"
import { readWhole } from "../../../src/archive/chunks.ts"
import { frameBytes, headerBytes, tagBytes } from "../../../src/archive/encryption/cipher.ts"
import { keysOf } from "../../../src/archive/encryption/keys.ts"
import { withKeys } from "../../../src/archive/encryption/withKeys.ts"
import { makeMemoryArchive } from "../../../src/archive/memory.ts"
import { within } from "../../../src/archive/within.ts"
import { bytes, failureOf, inPieces, pattern, run, textOf } from "../contract.ts"

const [key, otherKey] = [Buffer.alloc(32, "first key "), Buffer.alloc(32, "second key ")]
const sha256 = (content) => createHash("sha256").update(content).digest()

/** `open` gives views of the same stored objects. */
const place = () => {
  const objects = new Map<string, Uint8Array>()
  const open = (options, environment = {}) =>
    withKeys(makeMemoryArchive({ objects }), Effect.runSync(keysOf(options, environment)))
  return { objects, open, archive: open({ key }) }
}

const refusalOf = async (archive, name: string) => {
  const { message, reason } = await failureOf(readWhole(archive, name))
  expect(message).toContain(name)
  for (const secret of [key, otherKey]) {
    for (const form of ["hex", "base64", "utf8"]) expect(message).not.toContain(secret.toString(form).slice(0, 9))
  }
  return `${reason}: ${message}`
}

test.each([0, 1, frameBytes - 1, frameBytes, frameBytes + 1, 2 * frameBytes])(
  "an object of %d bytes is stored as docs/internals/formats.md says",
  async (length) => {
    const { archive, objects } = place()
    const content = pattern(length)
    await run(archive.create("base/42/whole", content))
    await run(within(archive, "base/42").create("pieces", inPieces(content, 100_003)))
    for (const name of ["base/42/whole", "base/42/pieces"]) {
      const stored = Buffer.from(objects.get(name))
      const salt = stored.subarray(17, 49)
      const id = Buffer.from(hkdfSync("sha256", key, "RKVcrypt", "key id", 8))
      const fields = Buffer.concat([bytes("RKVcrypt\x01"), id, salt])
      expect(stored.subarray(0, 53)).toEqual(Buffer.concat([fields, sha256(fields).subarray(0, 4)]))
      const own = Buffer.from(hkdfSync("sha256", key, salt, `object ${sha256(name).toString("hex")}`, 32))
      const frames = Math.floor(length / 262_144) + 1
      const plain = Array.from({ length: frames }, (_, at) => {
        const frame = stored.subarray(53 + at * 262_160, 53 + (at + 1) * 262_160)
        const nonce = Buffer.from([...Array(10).fill(0), at, at === frames - 1 ? 1 : 0])
        const decipher = createDecipheriv("aes-256-gcm", own, nonce).setAuthTag(frame.subarray(-16))
        return Buffer.concat([decipher.update(frame.subarray(0, -16)), decipher.final()])
      })
      expect(content.equals(Buffer.concat(plain))).toBe(true)
      expect(content.equals(await run(readWhole(archive, name)))).toBe(true)
    }
  }
)

test("each attempt of one creation has a salt of its own", async () => {
  const { archive, objects } = place()
  const create = archive.create("a", bytes("x"))
  await run(create)
  const first = objects.get("a")
  objects.clear()
  await run(create)
  expect(objects.get("a")).not.toEqual(first)
})

test("a wrong or missing key is named as the cause", async () => {
  const { archive, open } = place()
  await run(archive.create("log/1", bytes("x")))
  expect(await refusalOf(open({ key: otherKey }), "log/1")).toMatch(/^wrong-key: .* is encrypted with another key/)
  expect(await refusalOf(open({}), "log/1")).toMatch(/^wrong-key: .* no key was given/)
})

test("after a change of the key, old keys read and only the new key writes", async () => {
  const { open } = place()
  await run(open({}).create("plain", bytes("0")))
  await run(open({ key, oldKeys: ["none"] }).create("first", bytes("1")))
  const environment = {
    REEFKV_BACKUP_KEY: `${otherKey.toString("base64")}\n`,
    REEFKV_BACKUP_OLD_KEYS: `${key.toString("hex")}, none`
  }
  const rotated = open({}, environment)
  await run(rotated.create("second", bytes("2")))
  expect(await Promise.all(["plain", "first", "second"].map((name) => textOf(rotated, name)))).toEqual(["0", "1", "2"])
  expect(await textOf(open({ key: otherKey }), "second")).toBe("2")
  expect(await refusalOf(open({ key }, environment), "second")).toStartWith("wrong-key")
  await run(open({ key: "none", oldKeys: [key] }).create("last", bytes("3")))
  expect(await textOf(open({}), "last")).toBe("3")
})

test("with a key, an object that is not encrypted is refused", async () => {
  const { archive, open } = place()
  await run(open({}).create("log/1", bytes("written without the key")))
  expect(await refusalOf(archive, "log/1")).toMatch(/^wrong-key: .* is not encrypted.*"none"/)
})

test("a cut or a change at any byte is noticed", async () => {
  const { archive, objects } = place()
  await run(archive.create("log/1", bytes("some content")))
  const stored = objects.get("log/1")
  for (let at = 0; at < stored.length; at++) {
    objects.set("log/1", stored.subarray(0, at))
    expect(await refusalOf(archive, "log/1")).toStartWith("damaged")
    objects.set("log/1", Uint8Array.from(stored).with(at, stored[at] ^ 1))
    expect(await refusalOf(archive, "log/1")).toMatch(at < 8 ? /its beginning is damaged/ : /^damaged/)
  }
})

test("frames that are missing, swapped, repeated or foreign are noticed, and so are renamed objects", async () => {
  const { archive, objects } = place()
  const storedParts = async (name: string) => {
    await run(archive.create(name, pattern(2 * frameBytes + 5)))
    const stored = objects.get(name)
    objects.delete(name)
    const starts = [0, ...[0, 1, 2].map((frame) => headerBytes + frame * (frameBytes + tagBytes))]
    return starts.map((start, at) => stored.subarray(start, starts[at + 1]))
  }
  const [header, first, second, last] = await storedParts("log/1")
  const earlier = await storedParts("log/1")
  const forgeries = [
    [header],
    [header, first, second],
    [header, first, last],
    [header, second, first, last],
    [header, first, first, last],
    [header, first, second, last, last],
    [header, first, earlier[2], last],
    await storedParts("log/2")
  ]
  for (const parts of forgeries) {
    objects.set("log/1", Buffer.concat(parts))
    expect(await refusalOf(archive, "log/1")).toMatch(/^damaged: .* truncated, modified or renamed/)
  }
})

test("an object of a later format is not called damaged", async () => {
  const { archive, objects } = place()
  await run(archive.create("log/1", bytes("x")))
  const stored = Buffer.from(objects.get("log/1"))
  stored[8] = 2
  sha256(stored.subarray(0, 49)).copy(stored, 49, 0, 4)
  objects.set("log/1", stored)
  expect(await refusalOf(archive, "log/1")).toMatch(/^unsupported: .* later release/)
})

test.each([
  [{ key: "hunter2" }, {}, "The key of the backup is not a key"],
  [{ key: bytes("hunter2") }, {}, "The key of the backup is not a key"],
  [{ key: null }, {}, "The key of the backup is not a key"],
  [{}, { REEFKV_BACKUP_KEY: "" }, "REEFKV_BACKUP_KEY is empty"],
  [{ key }, { REEFKV_BACKUP_OLD_KEYS: "none,hunter2" }, "Old key 2 of the backup is not a key"],
  [{ key, oldKeys: "hunter2" }, {}, "must be an array"],
  [{ oldKeys: [key] }, {}, "has old keys, but no key"]
])("a bad key is refused, and not repeated (%#)", async (options, environment, cause) => {
  const { message } = await failureOf(keysOf(options, environment))
  expect(message).toContain(cause)
  expect(message).not.toContain("hunter2")
})
