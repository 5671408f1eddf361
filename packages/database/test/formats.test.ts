import { expect, test } from "bun:test"
import { collection, open, unchecked } from "../../reefkv/src/index.ts"
import { encodeRow } from "../src/format/layout.ts"

const spaced = (bytes: Uint8Array): string =>
  Buffer.from(bytes)
    .toString("hex")
    .toUpperCase()
    .replace(/..(?=.)/g, "$& ")

test("the bytes are those of docs/internals/formats.md", async () => {
  await using db = await open()
  const users = collection("u", {
    key: [Number],
    value: unchecked<{ e: string; n: string }>(),
    unique: ["e"],
    index: ["n"]
  })
  await db.in(users).insert([7], { e: "a@x", n: "Ada" })
  await db.add(["v"], 2n)
  const page = await Bun.file(new URL("../../../docs/internals/formats.md", import.meta.url)).text()
  const stored = await db.raw.snapshot().scan().toArray()
  const shape = stored.pop()
  expect(spaced(shape?.[0] ?? new Uint8Array())).toBe("02 75 00 15 02")
  expect(stored).toHaveLength(4)
  const expiring = encodeRow({ encoded: Uint8Array.of(1), version: 0, expiresMs: Date.UTC(2027, 0, 15, 8) })
  for (const bytes of [...stored.flat(), expiring]) expect(page).toContain(` ${spaced(bytes)}\n`)
})
