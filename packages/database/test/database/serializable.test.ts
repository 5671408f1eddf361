/** Serializable isolation for collections and counters. The client's own suite covers keys and ranges. */
import { describe, expect, test } from "bun:test"
import { notOnTikv } from "../../../../tests/product/tikv/target.ts"
import { virtualStore } from "../../../../tests/product/virtualStore.ts"
import { openStore } from "../../../embedded/src/clients/open.ts"
import { collection, connect, open, queue, unchecked } from "../../../reefkv/src/index.ts"
import { makeDatabase } from "../../src/database/makeDatabase.ts"

const serializable = { isolation: "serializable" } as const
const log = collection("log", { key: [Number], value: unchecked() })
const plainUsers = collection("users", { key: [Number], value: unchecked(), unique: ["mail"] })
const users = collection("users", { key: [Number], value: unchecked(), unique: ["mail"], index: ["age"] })
const user = (id, age = id) => ({ mail: `${id}@x.org`, age })

/** How often a transaction runs that calls `read` and then writes, if `meanwhile` happens between the two in its first run. */
const runsWith = async (db, read, meanwhile, options = serializable) => {
  let runs = 0
  const hasRead = Promise.withResolvers()
  const happened = hasRead.promise.then(meanwhile)
  await db.transaction(async (tx) => {
    runs++
    await read(tx)
    hasRead.resolve()
    await happened
    await tx.in(log).put([1], runs)
  }, options)
  return runs
}

const withUsers = async (options?) => {
  const virtual = await virtualStore()
  const db = virtual.process()
  await db.in(users).putMany(
    [10, 20, 30, 40].map((id) => [[id], user(id)]),
    options
  )
  await db.in(log).put([0], 0)
  return { ...virtual, db }
}

/** Each read depends on the row 20, or on the absence of the row 15. */
const reads = {
  getMany: (rows) => rows.getMany([[15], [20]]),
  get: (rows) => Promise.all([rows.get(15), rows.get(20)]),
  list: (rows) => rows.list({ to: [25] }).toArray(),
  "list in reverse": (rows) => rows.list({ to: [25], reverse: true }).toArray(),
  count: (rows) => rows.count({ to: [25] }),
  by: (rows) => Promise.all([rows.by("age", 15).toArray(), rows.by("age", 20).toArray()]),
  getBy: (rows) => Promise.all([rows.getBy("mail", "15@x.org"), rows.getBy("mail", "20@x.org")]),
  listBy: (rows) => rows.listBy("age", { to: 25 }).toArray()
}

describe.each(Object.keys(reads))("%s", (name) => {
  const read = (tx) => reads[name](tx.in(users))

  test("conflicts with a new, a changed and a deleted row, and not with other rows", async () => {
    await using setup = await withUsers()
    const rows = setup.db.in(users)
    expect(await runsWith(setup.db, read, () => rows.put([35], user(35)))).toBe(1)
    expect(await runsWith(setup.db, read, () => rows.put([15], user(15)))).toBe(2)
    // A count has not seen the value.
    const runsAfterChange = name === "count" ? 1 : 2
    expect(await runsWith(setup.db, read, () => rows.put([20], { ...user(20), name: "Ada" }))).toBe(runsAfterChange)
    expect(await runsWith(setup.db, read, () => rows.delete(20))).toBe(2)
  })

  test("runs again if a row expires before the commit", async () => {
    await using setup = await withUsers({ ttl: "500ms" })
    expect(await runsWith(setup.db, read, () => setup.block(100))).toBe(1)
    expect(await runsWith(setup.db, read, () => setup.block(500))).toBe(2)
  })
})

test("the earliest expiry counts, whichever row was read first", async () => {
  await using setup = await withUsers({ ttl: "1h" })
  await setup.db.in(users).put([30], user(30), { ttl: "500ms" })
  expect(
    await runsWith(
      setup.db,
      (tx) => tx.in(users).count(),
      () => setup.block(600)
    )
  ).toBe(2)
})

test("a row that deleteMany has counted must not expire before the commit", async () => {
  await using setup = await withUsers({ ttl: "500ms" })
  expect(
    await runsWith(
      setup.db,
      (tx) => tx.in(users).deleteMany([[10]]),
      () => setup.block(600)
    )
  ).toBe(2)
})

test("a transaction may take longer than the ttl of what it writes itself", async () => {
  await using setup = await withUsers()
  const writeAndRead = async (tx) => {
    await tx.in(users).putMany([[[50], user(50)]], { ttl: "10ms" })
    await tx.add(["tries"], 1n, { ttl: "10ms" })
    expect([await tx.in(users).count(), await tx.total(["tries"])]).toEqual([5, 1n])
  }
  expect(await runsWith(setup.db, writeAndRead, () => setup.block(20))).toBe(1)
})

test("a counter conflicts with an addition, and with its expiry", async () => {
  await using setup = await withUsers()
  const { block, db } = setup
  const total = (tx) => tx.total(["seats"])
  expect(await runsWith(db, total, () => db.add(["seats"], 1n))).toBe(2)
  expect(await runsWith(db, total, () => db.add(["seats"], 1n))).toBe(2)
  for (const read of [(tx) => tx.total(["short"]), (tx) => tx.add(["short"], 1n)]) {
    await db.add(["short"], 1n, { ttl: "500ms" })
    expect(await runsWith(db, read, () => block(600))).toBe(2)
  }
})

test("a search notices a new row although its index was dropped in the meantime", async () => {
  await using setup = await withUsers()
  const { db } = setup
  const search = (tx) => tx.in(users).by("age", 15).toArray()
  await search(db)
  const dropAndPut = async () => {
    expect(await db.dropIndex(plainUsers, "age")).toBe(true)
    await db.in(plainUsers).put([15], user(15))
  }
  expect(await runsWith(db, search, dropAndPut)).toBe(2)
})

test("the first write to a collection that was searched does not count as a write through db", async () => {
  await using setup = await withUsers()
  const { db } = setup
  const [staff, guests] = ["staff", "guests"].map((name) =>
    collection(name, { key: [Number], value: unchecked(), unique: ["mail"] })
  )
  // The second run takes the other branch, so each run stores the shape of one collection.
  const signUp = async (tx) => {
    const people = tx.in((await tx.in(users).get(15)) === undefined ? guests : staff)
    if ((await people.getBy("mail", "15@x.org")) === undefined) await people.insert([15], user(15))
  }
  await runsWith(db, signUp, () => db.in(users).put([15], user(15)))
  expect([await db.in(staff).count(), await db.in(guests).count()]).toEqual([1, 0])
})

test("a search by an index that is not stored changes no shape, so it causes no further run", async () => {
  await using setup = await withUsers()
  const { clock, db } = setup
  const [staff, guests] = ["staff", "guests"].map((name) => ({
    plain: collection(name, { key: [Number], value: unchecked() }),
    indexed: collection(name, { key: [Number], value: unchecked(), index: ["age"] })
  }))
  for (const { plain } of [staff, guests]) await db.in(plain).put([1], user(1))
  const searchSlowly = async (tx) => {
    const { indexed } = (await tx.in(users).get(15)) === undefined ? guests : staff
    await tx.in(indexed).by("age", 1).toArray()
    await clock.pause(1_000)
  }
  expect(await runsWith(db, searchSlowly, () => db.in(users).put([15], user(15)))).toBe(2)
})

test.each([
  [20, 3],
  [200, 3],
  [60, 60]
])("%i bookings for %i seats all end, and each runs only a few times", async (guests, seats) => {
  await using setup = await withUsers()
  const bookings = collection("bookings", { key: [Number], value: unchecked() })
  let runs = 0
  const book = (guest) =>
    setup.db.transaction(async (tx) => {
      runs++
      const taken = await tx.in(bookings).count()
      if (taken < seats) await tx.in(bookings).insert([guest], taken)
    }, serializable)
  await Promise.all(Array.from({ length: guests }, (_, guest) => book(guest)))
  const numbers = (await setup.db.in(bookings).list().toArray()).map(([, taken]) => taken)
  expect(numbers.sort((a, b) => a - b)).toEqual(Array.from({ length: seats }, (_, i) => i))
  expect(runs).toBeLessThanOrEqual(3 * guests)
})

notOnTikv("it opens an embedded store")(
  "the option of open is the default of the application's transactions",
  async () => {
    await using db = await open({ isolation: "snapshot" })
    let id = 0
    const [count, put] = [(tx) => tx.in(users).count(), () => db.in(users).put([++id], user(id))]
    expect(await runsWith(db, count, put, {})).toBe(1)
    expect(await runsWith(db, count, put, serializable)).toBe(2)
    expect(await db.raw.transaction((tx) => tx.isolation)).toBe("snapshot")
    await using plain = await open()
    expect(await plain.raw.transaction((tx) => tx.isolation)).toBe("serializable")
  }
)

notOnTikv("it opens an embedded store")("the package's own transactions do not take the default", async () => {
  const store = await openStore(serializable)
  const isolations = new Set()
  const transaction = (body, options) =>
    store.transaction((txn) => {
      isolations.add(txn.isolation)
      return body(txn)
    }, options)
  await using db = makeDatabase({ ...store, transaction }, { leaseMs: 10, onEvent: () => {} })
  await db.in(plainUsers).insert([1], user(1))
  await db.indexed(users)
  await db.add(["visits"], 1n)
  await db.lock(["report"], { ttl: "10s" }, () => db.in(queue("mails", { value: unchecked() })).send("hello"))
  expect([...isolations]).toEqual(["snapshot"])
})

test("open and connect refuse an unknown isolation before they start anything", async () => {
  const refusal = { reason: "invalid-argument", message: expect.stringContaining('got "SERIALIZABLE"') }
  const isolation = "SERIALIZABLE"
  await expect(open({ isolation })).rejects.toMatchObject(refusal)
  await expect(open({ isolation, cluster: {} })).rejects.toMatchObject(refusal)
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } })
  await expect(connect(`127.0.0.1:${server.port}`, { isolation })).rejects.toMatchObject(refusal)
})
