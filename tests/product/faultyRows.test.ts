/** One row that does not fit its definition stops no reader that follows the rows of all users. */
import { afterEach, beforeEach, describe, expect, mock, spyOn, test } from "bun:test"
import { eq } from "drizzle-orm"
import { z } from "zod"
import { drizzleOf, tablesOf } from "../../packages/reefkv/src/drizzle.ts"
import { type CollectionError, collection, type Database, open, unchecked } from "../../packages/reefkv/src/index.ts"
import { openSql } from "../../packages/reefkv/src/sql.ts"
import { advanceClock } from "../../packages/reefkv/src/testing.ts"

let db: Database
let faults: Array<CollectionError>
let printed: ReturnType<typeof spyOn>
let builds: number
beforeEach(async () => {
  faults = []
  builds = 0
  printed = spyOn(process, "emitWarning").mockImplementation(() => {})
  const onEvent = (event) => {
    if (event.type === "faulty-row") faults.push(event.error)
    if (event.type === "sql-build") builds++
  }
  db = await open({ onEvent, timeoutMs: 600_000 })
})
afterEach(async () => {
  await db.close()
  mock.restore()
})

const define = (value, options = {}) => collection("tickets", { key: [Number], value, ...options })
const older = define(unchecked())
const ticket = z.object({ tenant: z.string(), channel: z.string(), status: z.string().default("open") })
const healthy = { tenant: "acme", channel: "web" }
const reversible = (up) => ({ migrations: [{ up, down: (row) => row, keeps: ["tenant"] }] })
const randomId = () => crypto.randomUUID()

/** Each definition fails to read `{ tenant: "globex" }`. The object is what SQL and watches deliver instead. */
const kinds = {
  "a missing field": [define(ticket), { tenant: "globex", status: "open" }],
  "a missing field, with an asynchronous schema": [
    define(
      ticket.extend({
        status: z
          .string()
          .refine(async () => true)
          .prefault("open")
      })
    ),
    { tenant: "globex", status: "open" }
  ],
  "a field that a migration leaves out": [
    define(
      ticket,
      reversible((row) => (row.channel ? row : { ...row, status: "old" }))
    ),
    { tenant: "globex", status: "old" }
  ],
  "a random default": [
    define(ticket.extend({ channel: z.string().default(randomId) })),
    { tenant: "globex", status: "open" }
  ],
  "a random migration": [
    define(ticket, { migrations: [(row) => ({ channel: randomId(), ...row })] }),
    { tenant: "globex", status: "open" }
  ],
  "a migration that throws": [
    define(
      ticket,
      reversible((row) => ({ ...row, channel: row.channel.trim() }))
    ),
    { tenant: "globex" }
  ]
}

describe.each(Object.keys(kinds))("%s", (name) => {
  const [newer, delivered] = kinds[name]
  const read = { ...healthy, status: "open" }
  const write = (key, value, options?) => db.in(older).put(key, value, options)

  test("SQL builds and updates its table", async () => {
    await write(1, healthy)
    await write(2, { tenant: "globex" })
    const error = await db
      .in(newer)
      .get(2)
      .catch((error) => error)
    const sql = openSql(db, [{ collection: newer, search: ["channel"] }])
    await sql.ready()
    await write(3, { tenant: "globex" })
    const cells = { channel: null, status: null, ...delivered }
    const all = () => sql`select tenant, channel, status from tickets order by _key`
    expect(await all()).toEqual([read, cells, cells])
    await write(2, healthy)
    expect(await all()).toEqual([read, read, cells])
    expect(faults).toMatchObject([{ reason: "invalid-value", key: [2], message: error.message }])
    expect(builds).toBe(1)
  })

  test("a watch delivers the row with its error, and goes on", async () => {
    const watch = db.in(newer).watch()
    await watch.ready
    await write(1, { tenant: "globex", secret: "undeclared" })
    await write(2, healthy)
    const changes = []
    for await (const change of watch) if (changes.push(change) === 2) break
    expect(changes.map(({ value }) => value)).toEqual([delivered, read])
    expect(changes.map(({ error }) => error?.key)).toEqual([[1], undefined])
    expect(faults).toEqual([changes[0].error])
  })

  test("a live query that catches the error recovers, and one of other rows is not affected", async () => {
    await write(1, healthy)
    await write(2, { tenant: "globex" })
    const loopOf = (query) => db.live(query)[Symbol.asyncIterator]()
    const own = loopOf((q) => q.in(newer).list({ to: 2 }).values())
    const all = loopOf((q) =>
      q
        .in(newer)
        .list()
        .values()
        .catch(({ reason }) => reason)
    )
    expect([(await own.next()).value, (await all.next()).value]).toEqual([[read], "invalid-value"])
    await write(2, healthy)
    expect((await all.next()).value).toEqual([read, read])
    await Promise.all([own.return(), all.return()])
  })

  test("expired rows are deleted", async () => {
    await write(1, { tenant: "globex" }, { ttl: "1s" })
    await write(2, healthy, { ttl: "1s" })
    const watch = db.in(newer).watch()
    await watch.ready
    advanceClock(db, "2s")
    await db.deleteExpired(newer)
    const changes = []
    for await (const { key, type } of watch) if (changes.push(`${type} ${key}`) === 2) break
    expect(changes.sort()).toEqual(["delete 1", "delete 2"])
  })
})

test("a backfill indexes a row that lacks another field, or has a wrong type there", async () => {
  const rows = [healthy, { tenant: "globex" }, { tenant: "initech", channel: 7 }]
  await db.in(older).putMany([...rows.entries()])
  const indexed = define(ticket, { index: ["tenant", "status"] })
  await db.indexed(indexed)
  expect(await db.in(indexed).listBy("tenant").keys()).toEqual([[0], [1], [2]])
  expect(await db.in(indexed).by("status", "open").count()).toBe(3)
})

test("the event is printed, and is sent once a minute for each collection", async () => {
  const others = collection("others", { key: [Number], value: ticket })
  const sql = openSql(db, [define(ticket), others])
  const spoil = async (name) => {
    const rows = db.in(collection(name, { key: [Number], value: unchecked() }))
    await rows.putMany(Array.from({ length: 20 }, (_, key) => [key, {}]))
    await sql`select count(*) from tickets, others`
  }
  for (const name of ["tickets", "tickets", "others"]) await spoil(name)
  advanceClock(db, "61s")
  await spoil("tickets")
  expect(faults.map(({ collection }) => collection)).toEqual(["tickets", "others", "tickets"])
  expect(printed.mock.calls.filter(([text]) => text.includes("has delivered a faulty row"))).toHaveLength(3)
})

describe("a value of the wrong type", () => {
  const types = {
    text: [z.string(), "a"],
    number: [z.number(), 1.5],
    whole: [z.int(), 7],
    big: [z.bigint(), 2n ** 70n],
    flag: [z.boolean(), true],
    at: [z.date(), new Date(5)],
    list: [z.array(z.string()), ["a"]]
  }
  const fieldsBy = (pick) => Object.fromEntries(Object.entries(types).map(([name, one]) => [name, pick(one)]))
  const typed = define(z.object(fieldsBy(([schema]) => schema)))
  const right = fieldsBy(([, value]) => value)

  test("stops no query of SQL, and no query of Drizzle for other rows", async () => {
    const sql = openSql(db, [{ collection: typed, index: Object.keys(types), search: ["text"] }])
    await db.in(older).put(0, right)
    await sql.ready()
    const values = [...Object.values(right), Uint8Array.of(1), { a: 1n }, new Map([[1, 2]]), Number.NaN, null]
    const rows = [right, ...values.map((value) => fieldsBy(() => value)), ...values]
    await db.in(older).putMany([...rows.entries()])
    for (const copy of [sql, openSql(db, [typed])]) {
      expect(await copy`select * from tickets where at >= ${new Date(0)} or true order by big`).toHaveLength(
        rows.length
      )
      const { tickets } = tablesOf({ tickets: typed })
      expect(await drizzleOf(copy).select().from(tickets).where(eq(tickets._key, 0))).toEqual([{ _key: 0, ...right }])
    }
  })

  test("is delivered by a watch as it is stored", async () => {
    const watch = db.in(typed).watch()
    await watch.ready
    await db.in(older).put(1, { ...right, at: 5 })
    const changes = watch[Symbol.asyncIterator]()
    expect((await changes.next()).value).toMatchObject({ value: { ...right, at: 5 }, error: { field: "at" } })
    await changes.return()
    expect(faults).toMatchObject([{ key: [1], field: "at" }])
  })

  test("is returned by Drizzle as SQL has it", async () => {
    await db.in(older).put(1, { ...fieldsBy(() => "no"), at: right.at })
    const { tickets } = tablesOf({ tickets: typed })
    const rows = await drizzleOf(openSql(db, [typed]))
      .select()
      .from(tickets)
    expect(rows).toEqual([{ _key: 1, ...fieldsBy(() => "no"), at: right.at }])
  })

  test("is reported if its column rounds it", async () => {
    await db.in(older).put(1, { n: 2n ** 53n + 1n })
    const sql = openSql(db, [{ collection: older, columns: { n: "number" } }])
    expect(await sql`select n from tickets`).toEqual([{ n: 2 ** 53 }])
    expect(faults).toMatchObject([
      { key: [1], field: "n", message: expect.stringContaining("rounds 9007199254740993") }
    ])
  })
})
