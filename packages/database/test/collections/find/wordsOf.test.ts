import { expect, test } from "bun:test"
import { createHash } from "node:crypto"
import { z } from "zod"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, wordsOf } from "../../../../reefkv/src/index.ts"
import { frozenWords, hashOfAllWords } from "./allWords.ts"

test.each([
  ["Café: green TEA, tea_2", "cafe green tea 2"],
  ["Straße GROẞ İstanbul ılık", "strasse gross istanbul ilik"],
  ["Søren Łódź Đà Nẵng Œuvre", "soren lodz da nang oeuvre"],
  ["cafe\u0301 ﬁle ＡＢＣ 𝐁𝐨𝐥𝐝 x² ½ Reef™", "cafe file abc bold x2 1 2 reef"],
  ["οδός ΟΔΟΣ мой зелёный за́мок Київ", "οδοσ мой зеленый замок київ"],
  ["كَتَبَ أحمد שָׁלוֹם", "كتب احمد שלום"],
  ["Donau\u00addampfer love❤️you😀too\ud800", "donaudampfer love you too"],
  ["किताब कुल", "किताब कुल"],
  ["क्\u200dष word\u2060joiner", "क्ष wordjoiner"],
  ["緑茶でiPhone ﾊﾞｽ", "緑 緑茶 茶 茶で で iphone バ バス ス"],
  [`한국어를 ${"한국".normalize("NFD")}`, "한국어를 한국"],
  ["z".repeat(70), `${"z".repeat(32)} zzzzzz`],
  // These letters of Unicode 16 have a case and a decomposition there, which must make no difference.
  ["\u{10d50} \u{105c9}", "\u{10d50} \u{105c9}"]
])("%s", (text, words) => {
  expect(wordsOf(text)).toEqual(words.split(" "))
})

test("a text without letters has no words, and another type is refused", () => {
  expect(["", " ?!… —", "❤️"].flatMap(wordsOf)).toEqual([])
  expect(() => wordsOf(undefined)).toThrow("wordsOf takes a string, got undefined")
})

test.each(["東京都のバスで買うサーバー", "ฉันกินข้าวที่บ้าน"])("each part of %s is found by its words", (text) => {
  const words = wordsOf(text)
  for (let start = 0; start < text.length; start++)
    for (let end = start + 1; end <= text.length; end++)
      expect(words).toEqual(expect.arrayContaining(wordsOf(text.slice(start, end))))
})

test("the words of every code point are frozen", () => {
  expect(hashOfAllWords(wordsOf, createHash("sha256"))).toBe(frozenWords)
}, 60_000)

test("a search misses no text above the limit of an index", async () => {
  await using world = await virtualStore()
  const db = world.process()
  const withWords = (row) => ({ ...row, words: wordsOf(row.text) })
  const value = z.object({ text: z.string(), words: z.array(z.string()).default([]) })
  const indexed = { key: [Number], value, index: ["words[]"], onWrite: withWords }
  const textOf = (length) => ({ text: Array.from({ length }, (_, i) => `w${i}`).join(" ") })
  const search = (table) => table.find({}, { allOf: { "words[]": wordsOf("W999 w1") } }).keys()

  const notes = db.in(collection("notes", indexed))
  await notes.put(1, textOf(1_000))
  await expect(notes.put(2, textOf(1_001))).rejects.toMatchObject({ reason: "invalid-value" })
  expect(await search(notes)).toEqual([[1]])

  // A text that is older than the index keeps the index from being used.
  await db.in(collection("older", { key: [Number], value: z.object({ text: z.string() }) })).put(1, textOf(1_001))
  const older = collection("older", { ...indexed, migrations: [withWords] })
  await expect(db.indexed(older)).rejects.toThrow("1000 different values")
  expect(await search(db.in(older))).toEqual([[1]])
})
