/** Each public method refuses a surplus argument before it writes, and works with the arguments of a callback. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { EventEmitter } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Readable } from "node:stream"
import { collection, type Database, open, queue, unchecked } from "../../packages/reefkv/src/index.ts"

const users = collection("users", { key: [Number], keyFields: ["id"], value: unchecked(), unique: ["name"] })
const mails = queue("mails", { value: unchecked() })
const ada = { id: 1, name: "ada" }
const same = (value) => value
const nothing = () => {}

let db: Database
let folder: string
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "reefkv-surplus-"))
  db = await open()
  await db.in(users).put([1], ada)
})
afterEach(async () => {
  await db.close()
  rmSync(folder, { recursive: true })
})

const key = [["k"]]
const counters = { counters: [{}], expiresIn: key, total: key }
const counterWrites = { add: [["k"], 1n, {}], deleteCounter: key }
const listReads = {
  count: [],
  first: [],
  groupBy: ["name", {}],
  keys: [],
  page: [{}],
  sum: ["id"],
  toArray: [],
  values: []
}
const listWrites = { delete: [], patch: [{ age: 1 }, {}], update: [same, {}] }
const tableReads = {
  by: ["name", "ada", {}],
  byAny: ["name", ["ada"], {}],
  count: [{}],
  expiresIn: [[1]],
  find: [{}, {}],
  get: [[1]],
  getBy: ["name", "ada"],
  getMany: [[[1]]],
  join: [[], { on: "id", as: "user" }],
  list: [{}],
  listBy: ["name", {}]
}
const eve = { id: 2, name: "eve" }
const table = () => ({
  ...tableReads,
  clear: [{}],
  copyFrom: [db.snapshot().in(users), {}],
  create: [eve, {}],
  createMany: [[eve], {}],
  delete: [[1]],
  deleteMany: [[[1]]],
  expire: [[1], "1h"],
  insert: [[2], eve, {}],
  insertMany: [[[[2], eve]], {}],
  load: [[[[2], eve]], {}],
  patch: [[1], { age: 1 }],
  put: [[2], eve, {}],
  putMany: [[[[2], eve]], {}],
  update: [[1], same],
  upsert: [[1], same, {}]
})
const rawReads = { get: ["k"], getMany: [["k"]], getString: ["k"], scan: [{}], timestamp: [] }
const queueWrites = { cancel: ["id"], send: [1, {}] }

/** For each object of the API: how to get it, and a complete list of arguments for each of its methods. */
const subjects = {
  db: [
    (use) => use(db),
    () => ({
      ...counters,
      ...counterWrites,
      backup: [mkdtempSync(join(folder, "backup-")), {}],
      backupStatus: [],
      checkIndexes: [users, {}],
      checkReferences: [users],
      close: [],
      deleteCounters: [{ prefix: ["k"] }],
      deleteExpired: [users, {}],
      downgrade: [users, { migrations: 0 }],
      dropIndex: [users, "age"],
      dropReference: [users, "team"],
      flushBackup: [],
      in: [users],
      indexed: [users],
      live: [nothing, {}],
      lock: [["k"], {}, nothing],
      outside: [nothing],
      restore: [folder, {}],
      snapshot: [{}],
      transaction: [nothing, {}],
      upgrade: [users]
    })
  ],
  tx: [(use) => db.transaction(use), () => ({ ...counters, ...counterWrites, in: [users], timestamp: [] })],
  snapshot: [(use) => use(db.snapshot()), () => ({ ...counters, in: [users], timestamp: [] })],
  table: [(use) => use(db.in(users)), () => ({ ...table(), watch: [{}] })],
  "table of tx": [(use) => db.transaction((tx) => use(tx.in(users))), table],
  "table of a snapshot": [(use) => use(db.snapshot().in(users)), () => tableReads],
  list: [(use) => use(db.in(users).list()), () => ({ ...listReads, ...listWrites })],
  "list of find": [(use) => use(db.in(users).find({})), () => ({ ...listReads, ...listWrites, explain: [{}] })],
  "list of counters": [(use) => use(db.counters()), () => ({ keys: [], page: [], toArray: [], values: [] })],
  queue: [
    (use) => use(db.in(mails)),
    () => ({
      ...queueWrites,
      consume: [nothing, {}],
      counts: [],
      dead: [],
      delayed: [],
      deleteGroup: ["group", {}],
      discard: ["id"],
      discardAll: [],
      discardGroup: ["group"],
      pause: [],
      purge: [{}],
      purgeGroup: ["group", {}],
      repeat: ["daily", 1, { cron: "0 9 * * *" }],
      repeating: [],
      resend: ["id"],
      resendAll: [],
      resume: [],
      runNow: ["id"],
      running: [],
      status: [],
      stopRepeating: ["daily"],
      waiting: []
    })
  ],
  "queue of tx": [(use) => db.transaction((tx) => use(tx.in(mails))), () => queueWrites],
  consumer: [(use) => use(db.in(mails).consume(nothing)), () => ({ stop: [] })],
  raw: [
    (use) => use(db.raw),
    () => ({
      checksum: [{}, {}],
      close: [],
      collectGarbage: [{}],
      compareAndSwap: ["k", undefined, "v", {}],
      delete: ["k", {}],
      deleteMany: [["k"], {}],
      deleteRange: [{ prefix: "k" }, {}],
      get: ["k", {}],
      getMany: [["k"], {}],
      getString: ["k", {}],
      getTtl: ["k", {}],
      put: ["k", "v", {}],
      putMany: [[["k", "v"]], {}],
      scan: [{}],
      snapshot: [{}],
      transaction: [nothing, {}],
      watch: [{}]
    })
  ],
  "raw snapshot": [(use) => use(db.raw.snapshot()), () => rawReads],
  "raw transaction": [
    (use) => db.raw.transaction(use),
    () => ({ ...rawReads, delete: ["k"], getForUpdate: ["k"], insert: ["k", "v"], lock: [["k"]], put: ["k", "v"] })
  ],
  scan: [(use) => use(db.raw.scan()), () => ({ toArray: [] })]
}

/** These methods have no parameters and select no rows, so they take a row from `then`, or the context of a hook. */
const takeAnything = ["backupStatus", "close", "flushBackup", "stop", "timestamp"]
/** These methods refuse what could be a group or options, and take the other values of `then` and of events. */
const ofWholeQueue = ["counts", "pause", "resume", "status"]
/** The hooks for the layers above the raw store, which its public types do not have. */
const internal = ["allowTimeFor", "hold", "leadMs", "limitCommit", "pages", "strings"]

/** These methods of a table take the parts of a key as separate arguments, so an index alone counts as a part. */
const takeParts = ["delete", "expiresIn", "get"]
/** A number after the argument of these methods may be a limit or a time, so an index alone is refused. */
const refuseIndex = ["clear", "list", "resend", "scan"]

/** The ways to call a method as a callback, by the number of its parameters. Each returns the method's result. */
const asCallback = [
  [
    (method) => Promise.resolve().then(method),
    (method) => Promise.reject(new Error("failed")).catch(method),
    (method) => [0].map(method)[0],
    (method) => Promise.all(Array.from({ length: 2 }, method)),
    (method) => new Promise((resolve) => setTimeout((...args) => resolve(Promise.try(method, ...args)))),
    (method) => emitted(method, "SIGTERM", 15),
    (method) => emitted(method, new Event("abort"))
  ],
  [
    (method, one) => Promise.resolve(one).then(method),
    (method, one) => [one].map(method)[0],
    (method, one) => method(one, one, new Set([one])),
    (method, one) => Promise.all(Array.from([one, one], method)),
    (method, one) => Promise.all([one, one].values().map(method)),
    (method, one) => emitted(method, one, undefined)
  ],
  [(method, value, key) => method(value, key, new Map([[key, value]]))]
]

const emitted = (method, ...args) =>
  new Promise((resolve) =>
    new EventEmitter().once("event", (...given) => resolve(Promise.try(method, ...given))).emit("event", ...args)
  )

const stored = async () => [await db.raw.snapshot().scan().toArray(), await db.raw.scan().toArray()]
const failureOf = (call) => Promise.try(call).then(nothing, ({ message, reason }) => ({ message, reason }))

describe.each(Object.keys(subjects))("%s", (subject) => {
  const [withSubject, argumentsOf] = subjects[subject]
  const eachMethod = async (check) => {
    for (const name of Object.keys(argumentsOf())) {
      await db.close()
      db = await open()
      await db.in(users).put([1], ada)
      const args = argumentsOf()[name]
      await check(name, args, (use) => failureOf(() => withSubject((object) => use(object[name], ...args))))
    }
  }

  test("the test knows all methods", async () => {
    let names = []
    await withSubject((object) => {
      // The methods of a raw transaction are getters of its class.
      const getters = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(object)))
      const inherited = getters.flatMap(([name, { get }]) => (get === undefined || name === "__proto__" ? [] : name))
      names = [...Object.keys(object), ...inherited].filter((name) => typeof object[name] === "function")
    })
    expect(names.filter((name) => !internal.includes(name)).sort()).toEqual(Object.keys(argumentsOf()).sort())
  })

  test("a surplus argument is refused", () =>
    eachMethod(async (name, _, call) => {
      if (takeAnything.includes(name)) return
      const before = await stored()
      const failure = await call((method, ...args) => method(...args, { where: { id: 2 } }))
      const message = expect.stringMatching(/would be ignored|takes no arguments|too many parts/)
      expect([name, failure]).toEqual([name, { message, reason: expect.stringMatching(/^invalid-(argument|key)$/) }])
      expect(await stored()).toEqual(before)
    }))

  test("a method works as a callback", () =>
    eachMethod(async (name, args, call) => {
      // The `delete` of a list has no use as a callback that would be worth the risk of deleting all rows.
      if (subject.startsWith("list") && name === "delete") return
      // Some calls fail for another cause, such as `flushBackup` without a backup.
      const expected = await call((method, ...all) => method(...all))
      // A parameter with a default value would lower the `length` of the method, and be refused.
      expect([name, expected?.message ?? ""]).toEqual([name, expect.not.stringContaining("would be ignored")])
      const isOfKey = subject.startsWith("table") && takeParts.includes(name)
      const all = asCallback[args.length] ?? []
      const ways = isOfKey ? all.slice(0, 3) : refuseIndex.includes(name) ? all.toSpliced(3, 2) : [...all]
      if (takeAnything.includes(name)) {
        ways.push((method) => Promise.resolve(name === "stop" ? { task: {} } : ada).then(method))
      }
      if (takeAnything.includes(name) || ofWholeQueue.includes(name)) {
        ways.push(
          (method) => emitted(method, 1, null),
          (method) => emitted(method, new EventEmitter())
        )
      }
      for (const way of ways) {
        await db.close()
        db = await open()
        await db.in(users).put([1], ada)
        const fresh = argumentsOf()[name]
        expect([name, String(way), await call((method) => way(method, ...fresh))]).toEqual([
          name,
          String(way),
          expected
        ])
      }
    }))
})

test("a method that returns a promise rejects it instead of throwing", async () => {
  for (const subject of ["db", "table", "list", "queue", "raw"]) {
    const [withSubject, argumentsOf] = subjects[subject]
    for (const [name, args] of Object.entries(argumentsOf())) {
      if (takeAnything.includes(name)) continue
      const method = withSubject((object) => object[name])
      const healthy = method(...args)
      if (!(healthy instanceof Promise)) continue
      await Promise.allSettled([healthy])
      await expect(method(...args, { where: {} })).rejects.toMatchObject({ reason: expect.stringMatching(/^invalid-/) })
    }
  }
})

test("a method works as the callback of a stream", async () => {
  const jobs = db.in(mails)
  await jobs.send(1, { id: "a" })
  await db.add(["k"], 2n)
  expect(await Readable.from(["a", "b"]).map(jobs.cancel).toArray()).toEqual([true, false])
  expect(await Readable.from(key).map(db.total).toArray()).toEqual([2n])
})

test.each([undefined, 1_000])("an unread queue list or scan refuses JSON, with slowMs %p", async (slowMs) => {
  await using timed = await open({ slowMs })
  const [jobs, { raw }] = [timed.in(mails), timed]
  await jobs.send(1)
  const loops = [jobs.waiting(), jobs.delayed(), jobs.running(), jobs.dead(), raw.scan().strings(), raw.scan().pages()]
  for (const rows of loops) expect(() => JSON.stringify({ rows })).toThrow("Await Array.fromAsync(list)")
  const checkScan = (reads) => void expect(() => Response.json(reads.scan())).toThrow("Await its toArray()")
  checkScan(raw)
  checkScan(raw.snapshot())
  await raw.transaction(checkScan)
  expect(JSON.parse(JSON.stringify(await Array.fromAsync(loops[0])))).toMatchObject([{ value: 1 }])
})
