/** What the dashboard reads of the collections and queues that a program has written. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { encodeRow, encodeValue, indexOf, join, packKey, queueKeys, rowsOf, shapeKey } from "@reefkv/database"
import { Effect } from "effect"
import * as fc from "fast-check"
import { collectionsOver } from "../../packages/node/src/dashboard/collections.ts"
import { collection, type Database, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "./virtualStore.ts"

let world: VirtualStore
let db: Database
let browse: ReturnType<typeof collectionsOver>
beforeEach(async () => {
  world = await virtualStore()
  db = world.process()
  browse = collectionsOver(Effect.succeed(world.txn))
})
afterEach(() => world.close())

const run = Effect.runPromise
const refusal = async (effect) => (await run(Effect.flip(effect))).message
const rows = (name, request = {}) => browse.rows({ collection: name, prefix: [], reverse: false, ...request })
const keysOf = (page) => page.rows.map(({ keyText }) => keyText)
const found = async (name, request) => keysOf(await run(rows(name, request)))
const putRaw = (...entries) => db.raw.transaction((txn) => void entries.map(([key, value]) => txn.put(key, value)))
const rowKey = (name, key) => join(rowsOf(name), packKey(key))

const orders = collection("orders", { key: [String, Number], value: unchecked(), index: ["code", ["state", "at"]] })

describe("keys", () => {
  test("a key or its first parts are found however they are typed", async () => {
    await db.in(orders).putMany(
      [
        ["ada", 7],
        ["ada", 8],
        ["adam", 1],
        ["a, b", 1],
        ["7", 1]
      ].map((key) => [key, {}])
    )
    for (const find of ['["ada", 7]', "ada, 7", "'ada',7", ' ["ada", "7" ']) {
      expect(await found("orders", { find })).toEqual(['["ada", 7]'])
    }
    expect(await found("orders", { find: "ada" })).toEqual(['["ada", 7]', '["ada", 8]'])
    expect(await found("orders", { find: "ad*" })).toEqual(['["ada", 7]', '["ada", 8]', '["adam", 1]'])
    expect(await found("orders", { find: '"a, b"' })).toEqual(['["a, b", 1]'])
    expect(await found("orders", { find: "7" })).toEqual(['["7", 1]'])
    expect(await found("orders", { find: `${"x".repeat(9_000)}, 1` })).toEqual([])
  })

  test("the id of every row leads to that row, also without the types of a key", async () => {
    const text = fc.oneof(fc.string({ unit: "binary" }), fc.string({ unit: fc.constantFrom(..."\"'\\,[]* 7\0") }))
    const part = fc.oneof(
      text,
      fc.double({ noNaN: true }),
      fc.integer(),
      fc.bigInt(-9n, 9n),
      fc.boolean(),
      fc.uint8Array()
    )
    const keys = await fc.sample(fc.array(part, { minLength: 1, maxLength: 3 }), { numRuns: 48 })
    for (const [at, key] of [...keys, ["é".repeat(1_500)]].entries()) await db.add(key, BigInt(at + 1))
    const page = await run(rows("(counters)"))
    expect(page.rows.length).toBeGreaterThan(40)
    expect(page.rows.filter(({ id }) => id.startsWith("packed:")).length).toBe(1)
    for (const { id, keyText, previews } of page.rows) {
      const row = await run(browse.row("(counters)", id))
      expect([`[${row.key.join(", ")}]`, row.value.text]).toEqual([keyText, previews[0]])
    }
  })

  test("nonsense is refused with its cause", async () => {
    await db.in(orders).put(["ada", 7], {})
    const cases = [
      [{ find: "ada, seven" }, 'its part 2 cannot be "seven"'],
      [{ find: "ada, 7, 8" }, 'its part 3 cannot be "8"'],
      [{ find: '["ada, 7]' }, "quotes do not match"],
      [{ find: "ad*, 7" }, "only the last value"],
      [{ index: "colour" }, 'no index "colour"; it has "code", "state,at"'],
      [{ index: "code", values: ["1", "2"] }, "the search has 2 values"],
      [{ index: "state,at", values: ["", "2"] }, "needs a value for state"],
      [{ index: "code", find: "ada" }, "either by the key or by an index"],
      [{ values: ["1"] }, "needs an index"],
      [{ after: Buffer.from(rowKey("orders", ["x".repeat(5_000)])).toString("hex") }, "does not begin at a row"],
      [{ before: "00" }, "does not begin at a row"]
    ]
    for (const [request, cause] of cases) expect(await refusal(rows("orders", request))).toContain(cause)
    expect(await refusal(browse.row("orders", "ada"))).toContain("lacks a part")
    expect(await refusal(browse.row("orders", "ada, 8"))).toContain("no such row")
    expect(await refusal(browse.messages({ queue: "orders", state: "dead" }))).toContain("not a queue")
  })
})

describe("a row", () => {
  test("is shown in full, with its expiry, its version and the searches that find it", async () => {
    const notes = collection("notes", {
      key: [Number],
      value: unchecked(),
      index: [["by", "at"]],
      migrations: [(old) => old]
    })
    const value = {
      by: "ada",
      at: new Date(0),
      "odd name": [-0, 5n, Uint8Array.of(1, 255), undefined, "\u202e"],
      deep: { map: new Map([[1, new Set(["a"])]]), text: "x".repeat(50) }
    }
    await db.in(notes).put([1], value, { ttl: "1h" })
    const row = await run(browse.row("notes", "1"))
    expect(row.value.text.split("\n")).toEqual([
      "{",
      '  by: "ada",',
      '  at: new Date("1970-01-01T00:00:00.000Z"),',
      '  "odd name": [-0, 5n, 0x01FF, undefined, "\\u202e"],',
      "  deep: {",
      '    map: new Map([[1, new Set(["a"])]]),',
      `    text: "${"x".repeat(50)}"`,
      "  }",
      "}"
    ])
    expect(row).toMatchObject({ version: 1, expires: expect.stringMatching(/^2027-01-01T01:00/) })
    expect(await Promise.all(row.searches.map((search) => found("notes", search)))).toEqual([["[1]"]])
  })

  test("that is too long is cut, and says so", async () => {
    await db.in(orders).put(["ada", 1], { list: Array.from({ length: 50_000 }, (_, at) => at) })
    const { value } = await run(browse.row("orders", "ada, 1"))
    expect([value.isCut, value.text.length]).toEqual([true, value.charsMax + 1])
  })

  test("that has expired is not shown, by its key, in a list or by an index", async () => {
    await db.in(orders).put(["ada", 1], { code: 1 }, { ttl: "1s" })
    await db.close()
    await world.clock.pause(2_000)
    expect(await run(rows("orders"))).toMatchObject({ rows: [], expired: 1 })
    expect(await found("orders", { index: "code", values: ["1"] })).toEqual([])
    expect(await refusal(browse.row("orders", "ada, 1"))).toContain("expired")
  })

  test("of the counters expires too", async () => {
    await db.add(["hits", "ada"], 1n, { ttl: "1s" })
    await db.add(["hits", "bob"], 2n, { ttl: "1h" })
    await db.add(["visits"], 3n)
    await db.close()
    await world.clock.pause(2_000)
    const page = await run(rows("(counters)", { reverse: true }))
    expect(page.rows.map(({ expires, previews }) => [previews[0], expires?.slice(0, 16)])).toEqual([
      ["3n", undefined],
      ["2n", "2027-01-01T01:00"]
    ])
    expect(await refusal(browse.row("(counters)", "hits, ada"))).toContain("expired")
  })

  test("that is damaged or foreign is shown as bytes, and can be opened", async () => {
    await db.in(orders).put(["ada", 1], { code: 1 })
    await putRaw(
      [join(rowsOf("orders"), Uint8Array.of(0x01, 0x61, 0, 0xfe)), encodeValue(1)],
      [rowKey("orders", ["bob", 1]), Uint8Array.of(0xa5, 1)],
      [rowKey("orders", ["bob", 2n]), encodeRow({ encoded: encodeValue(2), expiresMs: 1e300, version: 0 })],
      [join(indexOf("orders", "code"), packKey([1, "gone", 1])), packKey(["gone", 1])],
      [shapeKey("odd"), encodeValue({ key: ["string"], unique: 7, index: ['["a","'], adding: [null] })]
    )
    expect((await run(browse.list)).map(({ name }) => name)).toEqual(["odd", "orders"])
    const page = await run(rows("orders"))
    const details = await Promise.all(page.rows.map(({ id }) => run(browse.row("orders", id))))
    expect(details.map(({ isDamaged, value }) => [value.text, isDamaged])).toEqual([
      ["1", false],
      ["{ code: 1 }", false],
      ["2", false],
      ["0xA501", true]
    ])
    expect(await found("orders", { index: "code", values: ["1"] })).toEqual(['["ada", 1]'])
  })
})

describe("a search by an index", () => {
  const search = async (index, ...values) => (await found("orders", { index, values })).map((key) => JSON.parse(key)[1])

  test("takes a text for every value that it can mean", async () => {
    const codes = ["7", 7, 7n, "007", true, "true", Uint8Array.of(7), "a, b", "", "7*"]
    await db.in(orders).putMany(codes.map((code, at) => [["ada", at], { code }]))
    const typed = ["7", '"7"', "7n", "007", "true", "0x07", "a, b", '""', "7*", '"7*"']
    expect(await Promise.all(typed.map((text) => search("code", text)))).toEqual([
      [0, 2, 1],
      [0],
      [2],
      [3, 2, 1],
      [5, 4],
      [6],
      [7],
      [8],
      [0, 9],
      [9]
    ])
  })

  test("on several fields finds a day, a minute, a moment, and a field that is missing", async () => {
    const times = ["2027-03-01T23:59:59.999Z", "2027-03-02T00:00:00Z", "2027-03-02T10:30:15.5Z", "2027-03-03T00:00:00Z"]
    await db.in(orders).putMany(times.map((at, id) => [["ada", id], { state: "paid", at: new Date(at) }]))
    await db.in(orders).putMany([
      [["ada", 8], { state: "paid" }],
      [["ada", 9], { state: "new", at: new Date(times[1]) }]
    ])
    const paid = (...at) => search('["state","at"]', "paid", ...at)
    expect(await paid()).toEqual([8, 0, 1, 2, 3])
    expect(await paid("2027-03-02")).toEqual([1, 2])
    expect(await paid("2027-03-02 11:30+01:00")).toEqual([2])
    expect(await paid(`new Date("${times[0]}")`)).toEqual([0])
    expect(await paid("2027-02-30")).toEqual([])
    expect(await paid("null")).toEqual([8])
  })

  test.each([false, true])("has the same pages forwards and backwards, across types (reverse: %p)", async (reverse) => {
    await db
      .in(orders)
      .putMany(Array.from({ length: 130 }, (_, at) => [["ada", at], { code: ["7", 7n, 7][Math.floor(at / 44)] }]))
    const pageAt = (paging) => run(rows("orders", { index: "code", values: ["7"], reverse, ...paging }))
    const first = await pageAt({})
    const second = await pageAt({ after: first.next })
    const third = await pageAt({ after: second.next })
    const all = Array.from({ length: 130 }, (_, at) => `["ada", ${at}]`)
    expect([first, second, third].flatMap(keysOf)).toEqual(reverse ? all.toReversed() : all)
    expect([first.previous, third.next]).toEqual([undefined, undefined])
    expect(await pageAt({ before: third.previous })).toEqual(second)
    expect(await pageAt({ before: second.previous })).toEqual(first)
  })

  test("takes paths and the elements of arrays, and a row links to each of its elements", async () => {
    const users = collection("users", { key: [Number], value: unchecked(), index: ["address.city", "tags[]"] })
    await db.in(users).put([1], { address: { city: "Oslo" }, tags: ["new", "vip"] })
    await db.in(users).put([2], { address: { city: "Rome" }, tags: ["vip"] })
    expect((await run(browse.list))[0].index).toEqual(["address.city", "tags[]"])
    expect(await found("users", { index: "tags[]" })).toEqual(["[1]", "[2]"])
    const { searches } = await run(browse.row("users", "1"))
    expect(await Promise.all(searches.map((one) => found("users", one)))).toEqual([["[1]"], ["[1]"], ["[1]", "[2]"]])
  })

  test("lists an index once after it has become unique, and not while it is being removed", async () => {
    const users = (indexes) => collection("users", { key: [Number], value: unchecked(), ...indexes })
    await db.in(users({ index: ["phone", "zip"] })).put([1], { phone: "1", zip: 1 })
    const later = users({ unique: ["phone"] })
    await db.indexed(later)
    let isDropped = false
    const dropping = db.dropIndex(later, "zip").finally(() => {
      isDropped = true
    })
    const seen = new Set()
    while (!isDropped) {
      const [{ indexes }] = await run(browse.list)
      seen.add(indexes.map(({ isFilling, isUnique, name }) => [name, isUnique, isFilling].join(" ")).join(", "))
      await world.clock.pause(40)
    }
    await dropping
    expect([...seen]).toEqual(["phone true false, zip false false", "phone true false"])
    expect(await found("users", { index: "phone", values: ["1"] })).toEqual(["[1]"])
  })

  test("says while the index is being filled", async () => {
    const before = collection("users", { key: [Number], value: unchecked() })
    await db.in(before).put([1], { zip: 1 })
    await db.in(collection("users", { key: [Number], value: unchecked(), index: ["zip"] })).put([2], { zip: 1 })
    const indexes = async () => (await run(browse.list))[0].indexes
    expect(await indexes()).toEqual([{ name: "zip", fields: ["zip"], isUnique: false, isFilling: true }])
    await world.clock.pause(10_000)
    expect(await indexes()).toMatchObject([{ isFilling: false }])
    expect(await found("users", { index: "zip", values: ["1"] })).toEqual(["[1]", "[2]"])
  })
})

describe("a queue", () => {
  const emails = queue("emails", { value: unchecked() })
  const messages = (state) => run(browse.messages({ queue: "emails", state, reverse: false }))
  const previews = async (state) => (await messages(state)).messages.map(({ preview }) => preview)

  test("has its messages by their state, and a link follows a message until it is done", async () => {
    const sender = db.in(emails)
    const failing = await sender.send("fails")
    const [{ position }] = (await messages("waiting")).messages
    const slow = await sender.send("runs")
    await sender.send("later", { delay: "1h" })
    const { promise, resolve } = Promise.withResolvers()
    const consumer = sender.consume(
      ({ value }) => (value === "runs" ? promise : Promise.reject(new Error("no mailbox"))),
      { attempts: 1 }
    )
    await world.clock.pause(1_000)
    await sender.send("waits")

    const states = ["waiting", "delayed", "running", "dead"]
    expect(await Promise.all(states.map(previews))).toEqual([['"waits"'], ['"later"'], ['"runs"'], ['"fails"']])
    const one = { count: 1, hasMore: false, isPartial: false }
    expect((await run(browse.list))[0].queue).toEqual({ waiting: one, delayed: one, running: one, dead: one })
    expect(await run(browse.message("emails", failing, position))).toMatchObject({
      state: "dead",
      attempts: 1,
      error: expect.stringContaining("no mailbox"),
      value: { text: '"fails"' }
    })
    expect(await run(browse.message("emails", slow))).toMatchObject({ state: "running" })
    resolve()
    await consumer.stop()
    expect(await refusal(browse.message("emails", slow))).toContain("may be done")
  })

  test("lists its schedules, and finds messages by the ids that the program gave them", async () => {
    const sender = db.in(emails)
    await sender.send("fails", { id: "receipt/7" })
    const consumer = sender.consume(() => Promise.reject(new Error("no mailbox")), { attempts: 1 })
    await world.clock.pause(1_000)
    await consumer.stop()
    await sender.send("waits", { id: "receipt/8" })
    await sender.repeat("digest", { kind: "daily" }, { cron: "0 9 * * *", timeZone: "Europe/Berlin" })
    expect(await messages("waiting")).toMatchObject({
      messages: [{ id: "receipt/8" }],
      counts: { waiting: { count: 1 }, delayed: { count: 0 }, dead: { count: 1 } },
      schedules: [
        {
          name: "digest",
          cron: "0 9 * * *",
          timeZone: "Europe/Berlin",
          next: "2027-01-01T08:00:00.000Z",
          preview: '{ kind: "daily" }'
        }
      ]
    })
    expect(await run(browse.message("emails", "receipt/7"))).toMatchObject({ state: "dead" })
    expect(await run(browse.message("emails", "receipt/8"))).toMatchObject({ state: "waiting" })
  })

  test("counts within its bounds, and says so", async () => {
    await db.in(emails).send("first")
    const message = encodeValue({ value: 1, attempts: 0 })
    await putRaw(...Array.from({ length: 10_001 }, (_, at) => [rowKey("emails", queueKeys.dead([1n, at])), message]))
    for (let at = 0; at < 3; at++) await db.in(emails).send(new Uint8Array(5 * 2 ** 20), { delay: "1h" })
    expect((await run(browse.list))[0].queue).toMatchObject({
      waiting: { count: 1, isPartial: false },
      delayed: { count: 2, hasMore: false, isPartial: true },
      dead: { count: 10_000, hasMore: true }
    })
  })

  test("shows damaged messages as bytes", async () => {
    await db.in(emails).send("whole")
    await putRaw(
      [rowKey("emails", queueKeys.dead([1n, 0])), encodeValue("no message")],
      [rowKey("emails", ["dead", "of another program"]), Uint8Array.of(1)]
    )
    const dead = (await messages("dead")).messages
    expect(dead.map(({ isDamaged }) => isDamaged)).toEqual([true, true])
    for (const letter of dead) expect(await run(browse.message("emails", letter.id))).toMatchObject(letter)
  })

  test("is not confused with a collection that has the same key", async () => {
    await db
      .in(collection("ledger", { key: [String, Number, BigInt, Number], value: unchecked() }))
      .put(["ada", 1, 1n, 1], 1)
    expect((await run(browse.list))[0].queue).toBeUndefined()
  })
})
