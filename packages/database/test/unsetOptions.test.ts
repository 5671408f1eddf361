/**
 * A variable that was never set widens no selection. The table decides for each option of each call that changes several
 * rows or messages what `undefined` means. The product's own lists of options and methods must equal the table's.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../tests/product/virtualStore.ts"
import { collection, type Database, queue, unchecked } from "../../reefkv/src/index.ts"

const shape = { key: [String, Number], value: unchecked(), index: ["n", ["tenant", "n"]] }
const notes = collection("notes", shape)
const copies = collection("copies", shape)
const tickets = collection("tickets", { key: [Number], keyFields: ["id"], value: unchecked() })
const work = queue("work", { value: unchecked() })
const rows = ["a", "b"].flatMap((tenant) => [1, 2].map((n) => [[tenant, n], { tenant, n }]))

let world: VirtualStore
let db: Database
beforeAll(async () => {
  world = await virtualStore()
  db = world.process()
})
afterAll(() => world.close())

/** Gives each call something that it could wrongly change. */
const fill = async (name: string) => {
  await db.in(notes).putMany(rows)
  if (/counter/i.test(name)) await db.add(["visits", "a"], 1n)
  if (/purge|Group/.test(name)) await db.in(work).send(1, { group: "a" })
}

const refill = async () => {
  await Promise.all([db.in(notes).clear(), db.deleteCounters({ prefix: ["visits"] })])
  await fill("counters")
}

/** Turns an error that is thrown at once into a rejection. */
const attempt = (body) => Promise.try(body)
const state = () => db.raw.snapshot().scan().toArray()

/** `refused` options select rows. For a `harmless` option, undefined means its default, which selects no more rows. */
interface Decisions {
  readonly call: (options: object) => unknown
  readonly refused?: string
  readonly harmless?: string
  /** The options that make an undefined option matter. */
  readonly beside?: object
}

const searches = {
  list: [(table, options) => table.list(options), "from prefix startsWith to"],
  by: [(table, options) => table.by("n", 1, options), ""],
  byAny: [(table, options) => table.byAny("n", [1, 2], options), ""],
  listBy: [(table, options) => table.listBy("n", options), "from startsWith to"],
  "listBy with several fields": [
    (table, options) => table.listBy(["tenant", "n"], options),
    "from prefix startsWith to"
  ],
  find: [(table, options) => table.find({}, options), "allOf anyOf from optional startsWith to"]
}
const listWrites = {
  delete: (list) => list.delete(),
  patch: (list, options?) => list.patch({ n: 9 }, options),
  update: (list, options?) => list.update((note) => ({ ...note, n: 9 }), options)
}
const ofLists = Object.entries(searches).flatMap(([name, [search, bounds]]) => {
  const decisions = {
    refused: `${bounds} limit offset sort where`,
    harmless: name === "find" ? "cursor ignoreCase" : "cursor reverse",
    beside: { limit: 3 }
  }
  const inTransaction = (options) => db.transaction((tx) => search(tx.in(notes), options).delete())
  return [
    ...Object.entries(listWrites).map(([method, write]) => [
      `${name}: ${method}`,
      { ...decisions, call: (options) => write(search(db.in(notes), options)) }
    ]),
    [`${name}: delete in a transaction`, { ...decisions, call: inTransaction }]
  ]
})

let serial = 0
const newRows = () => [[["c", ++serial], {}]]
const table: Record<string, Decisions> = {
  ...Object.fromEntries(ofLists),
  patch: { call: (options) => listWrites.patch(db.in(notes).list(), options), harmless: "batchSize" },
  update: { call: (options) => listWrites.update(db.in(notes).list(), options), harmless: "batchSize" },
  clear: { call: (options) => db.in(notes).clear(options), refused: "from prefix to" },
  copyFrom: {
    call: (options) => db.in(copies).copyFrom(db.in(notes), options),
    refused: "from prefix to",
    harmless: "overwrite"
  },
  putMany: { call: (options) => db.in(notes).putMany(newRows(), options), harmless: "fresh ttl" },
  insertMany: { call: (options) => db.in(notes).insertMany(newRows(), options), harmless: "fresh ttl" },
  createMany: { call: (options) => db.in(tickets).createMany([{ id: ++serial }], options), harmless: "fresh ttl" },
  load: { call: (options) => db.in(notes).load(newRows(), options), harmless: "fresh onProgress overwrite signal ttl" },
  deleteMany: { call: (options) => db.in(notes).deleteMany([["a", 1]], options) },
  deleteExpired: { call: (options) => db.deleteExpired(notes, options), refused: "prefix" },
  deleteCounters: { call: (options) => db.deleteCounters(options), refused: "prefix" },
  downgrade: { call: (options) => db.downgrade(notes, options), refused: "migrations" },
  checkIndexes: { call: (options) => db.checkIndexes(notes, options), harmless: "repair" },
  purge: { call: (options) => db.in(work).purge(options), refused: "limit sentBefore state" },
  purgeGroup: { call: (options) => db.in(work).purgeGroup("a", options), refused: "limit sentBefore state" },
  deleteGroup: { call: (options) => db.in(work).deleteGroup("a", options), refused: "idPrefix" },
  discardAll: { call: (options) => db.in(work).discardAll(options) },
  discardGroup: { call: (options) => db.in(work).discardGroup("a", options) },
  resendAll: { call: (options) => db.in(work).resendAll(options) }
}

const wordsOf = (text = "") => text.split(/[\s,]+/).filter(Boolean)

test.each(Object.keys(table))("%s", async (name) => {
  const { beside, call, harmless, refused } = table[name]
  await fill(name)
  const before = await state()
  const misspelled = await attempt(() => call({ limt: 1 })).catch((error) => error)
  expect(misspelled).toMatchObject({ reason: "invalid-argument" })
  const [, accepted] = /valid options are (.*)/.exec(misspelled.message) ?? []
  expect(wordsOf(accepted).sort()).toEqual([...wordsOf(refused), ...wordsOf(harmless)].sort())
  for (const option of wordsOf(refused)) {
    const refusal = { reason: "invalid-argument", message: expect.stringContaining(option) }
    await expect(
      attempt(() => call({ ...beside, [option]: undefined })),
      option
    ).rejects.toMatchObject(refusal)
  }
  expect(await state()).toEqual(before)
  if (harmless !== undefined) await call(Object.fromEntries(wordsOf(harmless).map((option) => [option, undefined])))
})

const methodsOf = (object): Array<string> =>
  object === null || object === Object.prototype
    ? []
    : [...Object.getOwnPropertyNames(object), ...methodsOf(Object.getPrototypeOf(object))]

test("each method of a table, a list or a queue is in the table, or changes at most one row or message", () => {
  const others =
    wordsOf(`constructor toJSON get expiresIn getMany join getBy count put insert create upsert expire watch
    toArray values keys first page sum groupBy cursor explain send cancel waiting delayed running runNow dead resend discard
    pause resume status repeat stopRepeating repeating counts consume`)
  const decided = new Set([...Object.keys(table), ...Object.keys(searches), ...Object.keys(listWrites), ...others])
  const methods = [db.in(notes), db.in(notes).find({}), db.in(work)].flatMap(methodsOf)
  expect([...new Set(methods)].filter((method) => !decided.has(method)).join(" ")).toBe("")
})

test("an undefined sort passes if it selects nothing, and an undefined cursor is the first page", async () => {
  await refill()
  expect(await db.in(notes).find({}, { sort: undefined, offset: 0 }).patch({ n: 3 })).toBe(4)
  expect(
    await db
      .in(notes)
      .find({}, { sort: ["n"], cursor: undefined, limit: 1 })
      .delete()
  ).toBe(1)
})

describe("a read", () => {
  beforeAll(refill)

  test.each([
    ["list", (prefix) => db.in(notes).list({ prefix }).count(), 4],
    ["count", (prefix) => db.in(notes).count({ prefix }), 4],
    ["listBy", (prefix) => db.snapshot().in(notes).listBy(["tenant", "n"], { prefix }).count(), 4],
    ["a transaction", (prefix) => db.transaction((tx) => tx.in(notes).list({ prefix }).count()), 4],
    ["counters", (prefix) => db.counters({ prefix }).values(), [1n]],
    ["watch", (prefix) => db.in(notes).watch({ prefix }).ready, expect.any(BigInt)]
  ])("refuses an undefined prefix, and takes [] for all rows: %s", async (_, read, all) => {
    await expect(attempt(() => read(undefined))).rejects.toThrow("prefix is undefined. Give it a value, or pass []")
    expect(await read([])).toEqual(all)
  })

  test("of raw keys refuses an undefined prefix", async () => {
    const range = { prefix: undefined }
    for (const read of [
      () => db.raw.snapshot().scan(range).toArray(),
      () => db.raw.transaction((tx) => tx.scan(range).toArray()),
      () => db.raw.watch(range)[Symbol.asyncIterator]().next()
    ])
      await expect(attempt(read), String(read)).rejects.toThrow("prefix is undefined")
  })

  test("refuses an undefined part of a prefix", async () => {
    await expect(attempt(() => db.in(notes).count({ prefix: [undefined] }))).rejects.toThrow("part 1")
    const found = attempt(() =>
      db
        .in(notes)
        .listBy(["tenant", "n"], { prefix: [undefined] })
        .count()
    )
    await expect(found).rejects.toThrow("rows without tenant are not in its index")
  })

  test("refuses an undefined list in anyOf, and names optional", () => {
    expect(() => db.in(notes).find({}, { anyOf: { tenant: undefined } })).toThrow('write optional: { "tenant": list }')
  })

  test("takes a list in optional, and ignores its other undefined options", async () => {
    const unset = { from: { n: undefined }, anyOf: undefined, limit: undefined, offset: undefined, sort: undefined }
    const countFor = (n) =>
      db
        .in(notes)
        .find({}, { ...unset, optional: { n } })
        .count()
    expect(await Promise.all([undefined, 1, [], [2, 3], new Set([1, 2])].map(countFor))).toEqual([4, 2, 0, 2, 4])
    expect(
      await db
        .in(notes)
        .find({}, { optional: { n: [1, 2] }, anyOf: { n: [2, 3] } })
        .count()
    ).toBe(2)
  })
})
