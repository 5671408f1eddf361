/** Runs the recipe "Search for prefixes" of docs/reference/collections.md, and compares it with a search by brute force. */
import { afterEach, beforeEach, expect, setDefaultTimeout, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { z } from "zod"
import { collection } from "../../../packages/reefkv/src/index.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"

const guide = readFileSync(join(import.meta.dir, "../../../docs/reference/collections.md"), "utf8")
const [, block] = /^## Search for prefixes.*?^(const plain.*?)^await issues/ms.exec(guide)
const recipeIn = (db, source = block) => {
  const code = new Bun.Transpiler({ loader: "ts" }).transformSync(source.replace(/^await using db .*$/m, ""))
  return new Function("collection", "z", "db", `${code}; return { Issues, issues, search }`)(collection, z, db)
}

setDefaultTimeout(60_000)

let world: VirtualStore
let db: ReturnType<VirtualStore["process"]>
let recipe: ReturnType<typeof recipeIn>
let events: Array<unknown>
beforeEach(async () => {
  world = await virtualStore()
  events = []
  db = world.process({ onEvent: (event) => events.push(event) })
  recipe = recipeIn(db)
})
afterEach(() => world.close())

const save = (id, text) => recipe.issues.put(["a", id], { tenant: "a", id, text })
/** The ids on all pages, sorted but with any duplicates. */
const found = async (query, { limit = 20, tenant = "a" } = {}) => {
  const ids = []
  let cursor: string | undefined
  do {
    const page = await recipe.search(tenant, query, cursor, limit)
    if (page.cursor === undefined) expect(page.rows.length).toBeLessThanOrEqual(limit)
    else expect(page.rows).toHaveLength(limit)
    ids.push(...page.rows.map(([, { id }]) => id))
    cursor = page.cursor
  } while (cursor !== undefined)
  return ids.sort((a, b) => a - b)
}
const distinct = (count) => Array.from({ length: count }, (_, i) => `x${i}y`).join(" ")

test.each([
  ["Straße GROẞ", ["STRASSE", "straß", "gross"], ["strase"]],
  ["İstanbul ılık", ["istanbul", "ISTANBUL", "ILIK"], ["stanbul"]],
  ["Søren Łódź Đà Nẵng Œuvre", ["soren", "lodz", "da nang", "oeuv"], ["ren"]],
  ["cafe\u0301 naïve ﬁle ＡＢＣ", ["café", "CAFE", "nai\u0308ve", "file", "abc"], ["ve"]],
  ["οδός κόσμος", ["ΟΔΟΣ", "ΚΟΣ"], ["δος"]],
  ["мой зелёный", ["МОЙ", "зеленый", "ЗЕЛЁ"], ["мои"]],
  ["كَتَبَ أحمد שָׁלוֹם", ["كتب", "احمد", "שלום"], ["حمد"]],
  ["Donau\u00addampfer", ["donaudampfer"], ["dampfer"]],
  ["किताब कुल", ["किताब", "कि", "कुल"], ["कल", "ताब"]],
  ["ฉันกินข้าวที่บ้าน", ["ข้าว", "บ้าน", "กิน"], ["ขาว"]],
  [
    "東京都のバスでiPhoneを買う。サーバー",
    ["京都", "都", "バス", "ﾊﾞｽ", "iphone", "買う", "サーバ"],
    ["パス", "ハス", "東都"]
  ],
  ["한국어를 배웁니다", ["한국어", "한국".normalize("NFD"), "배웁"], ["하", "국어"]],
  ["love❤️you", ["you"], ["", " ", "?!… —", "❤️", "\u{10ffff}", "\ud800", "l".repeat(100_000)]]
])("%s", async (text, hits, misses) => {
  await save(1, text)
  await save(2, `${distinct(1_001)} ${text}`)
  for (const query of hits) expect([query, await found(query)]).toEqual([query, [1, 2]])
  for (const query of misses) expect([query, await found(query)]).toEqual([query, []])
})

test("saves a text of any length that fits a row, and finds its last word", async () => {
  const base64 = Buffer.from(
    Array.from({ length: 3_000 }, (_, i) => Bun.SHA256.hash(String(i), "hex")).join(""),
    "hex"
  ).toString("base64")
  const widest = Array.from({ length: 999 }, (_, i) =>
    [...i.toString(2).padStart(32, "0")].map((bit) => (bit === "0" ? "𐐨" : "𐐩")).join("")
  )
  const texts = [distinct(999), distinct(1_000), distinct(20_000), base64, "z".repeat(100_000), widest.join(" ")]
  texts.push(`${distinct(900)} `.padEnd(6 * 2 ** 20 - 100, " "))
  for (const [id, text] of texts.entries()) await save(id, `${text} end`)
  expect(await found("end")).toEqual([...texts.keys()])
  expect(await found("x19999y")).toEqual([2])
  expect(await found(base64)).toEqual([3])
  expect(await found("z".repeat(100_000))).toEqual([4])
  expect((await recipe.issues.list().values()).map(({ words }) => words.length)).toEqual([1_000, 1, 1, 1, 2, 1_000, 1])
})

test("agrees with brute force after every kind of write, at every page size", async () => {
  let state = seedOr(1)
  const below = (count) => {
    state = (state * 48_271) % 2_147_483_647
    return state % count
  }
  const pick = (all) => all[below(all.length)]
  const spellings = { a: ["a", "A", "á", "A\u0308"], o: ["o", "Ø", "ô"], l: ["l", "Ł"], i: ["i", "İ", "ı"] }
  const wordList = (count) =>
    Array.from({ length: count }, () => Array.from({ length: 1 + below(4) }, () => pick("aoli")).join(""))
  const spelled = (words) =>
    words.map((word) => word.replace(/./g, (c) => pick(spellings[c]))).join(pick([" ", ", ", "\n", "-"]))
  const tenants = ["a", "A", "ab"]
  const model = new Map()
  const { issues } = recipe
  const changes = [
    (key, row) => issues.patch(key, { text: row.text }),
    (key, row) => issues.update(key, (stored) => ({ ...stored, text: row.text })),
    (key, row) => issues.put(key, { ...row, words: ["ooo"] }),
    (key, row) => issues.delete(key).then(() => issues.load([row]))
  ]
  for (let step = 0; step < 200; step++) {
    const [tenant, id, words] = [pick(tenants), below(30), wordList(below(8))]
    const row = { tenant, id, text: `${spelled(words)} ${below(8) === 0 ? distinct(1_001) : ""}` }
    await (model.has(`${tenant} ${id}`) ? pick(changes)([tenant, id], row) : issues.create(row))
    model.set(`${tenant} ${id}`, { tenant, id, words })
  }
  let hits = 0
  for (let i = 0; i < 100; i++) {
    const [tenant, parts] = [pick(tenants), wordList(1 + below(2)).map((word) => word.slice(0, 1 + below(3)))]
    const expected = [...model.values()]
      .filter((row) => row.tenant === tenant && parts.every((part) => row.words.some((word) => word.startsWith(part))))
      .map(({ id }) => id)
    expect(await found(spelled(parts), { tenant, limit: 1 + below(6) })).toEqual(expected.sort((a, b) => a - b))
    hits += expected.length
  }
  expect(hits).toBeGreaterThan(100)
  expect(events).toEqual([])
})

const plainValue = z.object({ tenant: z.string(), id: z.int(), text: z.string() })
const earlierWords = (text) => [
  ...new Set(
    text
      .normalize()
      .toLowerCase()
      .match(/[\p{L}\p{M}\p{N}]+/gu)
  )
]
test.each([
  ["no words", { value: plainValue }],
  [
    "words from a transform",
    { value: plainValue.transform((row) => ({ ...row, words: earlierWords(row.text) })), index: ["words[]"] }
  ]
])("the migration indexes rows that have %s", async (_, options) => {
  const older = db.in(collection("issues", { key: [String, Number], keyFields: ["tenant", "id"], ...options }))
  await older.createMany(["Café", `東京都 CAFÉ`, "tea"].map((text, id) => ({ tenant: "a", id, text })))
  recipe = recipeIn(db, block.replace("onWrite:", "migrations: [withWords], onWrite:"))
  expect(await found("cafe")).toEqual([0, 1])
  await db.indexed(recipe.Issues)
  await save(3, `${distinct(5_000)} café`)
  if (options.index) await db.dropIndex(recipe.Issues, "words[]")
  expect([await found("cafe"), await found("京都")]).toEqual([[0, 1, 3], [1]])
  expect((await db.checkIndexes(recipe.Issues)).faults).toBe(0)
})
