/** An example of each public call. The calls are found by walking the objects of the API, so a method without an example fails the test. */
import { z } from "zod"
import { collection, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { keyvStore } from "../../../packages/reefkv/src/keyv.ts"
import unstorageDriver from "../../../packages/reefkv/src/unstorage.ts"

const row = (id: number) => ({ id, user: `u${id % 2}`, mail: `m${id}`, tags: ["a", `t${id}`] })
const fields = z.object({ id: z.number(), user: z.string(), mail: z.string(), tags: z.array(z.string()) })
const common = { key: [Number], keyFields: ["id"], generate: "serial", unique: ["mail"] } as const

/** Each kind takes other paths through searches and writes. A new definition has not read its stored shape yet. */
export const definitions = {
  plain: () => collection("plain", { ...common, value: unchecked(), index: ["user"], groupCommit: true }),
  paths: () =>
    collection("paths", { ...common, value: unchecked(), index: ["user", "tags[]"], onWrite: (value) => value }),
  async: () =>
    collection("async", {
      ...common,
      value: fields.extend({ user: z.string().default("u0") }).refine(async () => true),
      index: ["user"]
    })
}
export const jobs = queue("jobs", { value: unchecked() })

export const fill = async (db, rows): Promise<void> => {
  await db.transaction(async (tx) => {
    await tx.in(rows).clear()
    await tx.in(rows).putMany([1, 2, 3, 4].map((id) => [[id], row(id)]))
    await tx.in(rows).put([5], row(5), { ttl: "1d" })
  })
}

export const drain = async (items: AsyncIterable<unknown>): Promise<void> => {
  for await (const _ of items);
}

/** `a` is what the method belongs to. `given` has `db`, the definition `rows`, and the `signal` of the test. */
type Example = (a, given) => unknown
/** A method that returns a further object of the API has the examples for that object. */
type Examples = { readonly [method: string]: Example | ReadonlyArray<Example | readonly [Example, Examples]> }

const loop = { "Symbol(Symbol.asyncIterator)": drain }
const list: Examples = {
  ...loop,
  toArray: (a) => a.toArray(),
  values: (a) => a.values(),
  keys: (a) => a.keys(),
  first: (a) => a.first(),
  sum: (a) => a.sum(() => 1),
  groupBy: (a) => a.groupBy(() => ({ group: 1 }), { sum: { rows: () => 1 } }),
  count: (a) => a.count(),
  page: (a) => a.page({ total: true }),
  toJSON: () => {}
}
const writableList: Examples = {
  ...list,
  update: (a) => a.update((value) => value),
  patch: (a) => a.patch({ user: "u1" }),
  delete: (a) => a.delete()
}

const reader = (ofList: Examples): Examples => ({
  get: (a) => a.get(5),
  getMany: (a) => a.getMany([[1], [5], [9]]),
  join: (a) => a.join([{ id: 1 }, { id: 9 }], { on: "id", as: "row" }),
  getBy: (a) => a.getBy("mail", "m5"),
  expiresIn: (a) => a.expiresIn(5),
  count: (a) => a.count(),
  list: [[(a) => a.list({ offset: 1, limit: 3 }), ofList]],
  find: [
    [
      (a) => a.find({ user: "u1" }, { sort: [{ on: "mail", reverse: true }], limit: 2 }),
      { ...ofList, explain: (a) => a.explain({ total: true }) }
    ]
  ],
  by: [
    [(a) => a.by("user", "u1"), ofList],
    [(a, { rows }) => (rows.name === "paths" ? a.by("tags[]", "a") : a.by("mail", "m1")), ofList]
  ],
  byAny: [[(a) => a.byAny("user", ["u0", "u1"], { offset: 1 }), ofList]],
  listBy: [[(a) => a.listBy("user", { from: "u0", to: "u9", offset: 1, limit: 3 }), ofList]]
})

const table: Examples = {
  ...reader(writableList),
  put: (a) => a.put([1], row(1)),
  insert: (a) => a.insert([6], row(6)),
  putMany: (a) => a.putMany([1, 7].map((id) => [[id], row(id)])),
  insertMany: (a) => a.insertMany([8, 9].map((id) => [[id], row(id)])),
  create: (a) => a.create({ user: "u0", mail: "new", tags: [] }),
  createMany: (a) => a.createMany([{ user: "u0", mail: "many", tags: [] }, row(40)]),
  update: (a) => Promise.all([0, 1, 2].map(() => a.update([1], (value) => value))),
  patch: (a) => a.patch([2], { mail: "other" }),
  upsert: (a) => a.upsert([10], () => row(10)),
  expire: (a) => a.expire([3], "1d"),
  delete: (a) => a.delete(4),
  deleteMany: (a) => a.deleteMany([[3], [4]]),
  clear: (a) => a.clear({ from: [4] }),
  load: (a, { signal }) => a.load([row(11), { user: "u0", mail: "loaded", tags: [] }], { signal }),
  copyFrom: [
    (a) => a.copyFrom(a, { overwrite: true }),
    async (a, { db, rows }) => a.copyFrom(db.snapshot().in(rows), { overwrite: true })
  ]
}

const counterList: Examples = {
  ...loop,
  toJSON: () => {},
  toArray: (a) => a.toArray(),
  keys: (a) => a.keys(),
  values: (a) => a.values(),
  page: (a) => a.page()
}
const counters: Examples = {
  total: (a) => a.total("n"),
  expiresIn: (a) => a.expiresIn("n"),
  counters: [[(a) => a.counters({ limit: 1 }), counterList]]
}
const deleteCounter = (a) => a.deleteCounter("n")
const add = (a) => Promise.all([a.add("n", 1n), a.add("n", 1n, { ttl: "1d" })])
const sender: Examples = {
  send: [(a) => a.send(1), (a) => a.send(1, { id: "a", group: "g", delay: "1h" })],
  cancel: (a) => a.cancel("a")
}

export const transaction: Examples = {
  ...counters,
  add,
  deleteCounter,
  timestamp: (a) => a.timestamp(),
  in: [
    [(a, { rows }) => a.in(rows), table],
    [(a) => a.in(jobs), sender]
  ]
}

const scan: Examples = {
  ...loop,
  toJSON: () => {},
  toArray: (a) => a.toArray(),
  pages: (a) => drain(a.pages()),
  strings: (a) => drain(a.strings())
}
const byteReads: Examples = {
  get: (a) => a.get("k"),
  getString: (a) => a.getString("k"),
  getMany: (a) => a.getMany(["k", "l"]),
  scan: [[(a) => a.scan({ prefix: "k" }), scan]]
}
const byteSnapshot: Examples = { ...byteReads, timestamp: (a) => a.timestamp() }

export const rawTransaction: Examples = {
  ...byteSnapshot,
  put: (a) => a.put("k", "v"),
  insert: (a) => a.insert("l", "v"),
  delete: (a) => a.delete("l"),
  getForUpdate: (a) => a.getForUpdate("k"),
  lock: (a) => a.lock(["k", "l"]),
  allowTimeFor: (a) => a.allowTimeFor(1, 1),
  limitCommit: (a) => a.limitCommit({ timestamp: 0n, renew: async () => 2n ** 63n })
}

/** The test itself closes the database, at a random point. */
const closing = { close: () => {}, "Symbol(Symbol.asyncDispose)": () => {} }
const watch: Examples = { "Symbol(Symbol.asyncIterator)": (a) => Promise.all([a.ready, drain(a)]) }

const raw: Examples = {
  ...byteReads,
  ...closing,
  put: (a) => a.put("k", "v"),
  putMany: (a) => a.putMany(["k", "l"].map((key) => [key, "v"])),
  delete: (a) => a.delete("l"),
  deleteMany: (a) => a.deleteMany(["l", "m"]),
  deleteRange: (a) => a.deleteRange({ prefix: "l" }),
  compareAndSwap: (a) => a.compareAndSwap("m", undefined, "v"),
  getTtl: (a) => a.getTtl("k"),
  checksum: (a) => a.checksum(),
  collectGarbage: (a) => a.collectGarbage({ historyMs: 600_000 }),
  transaction: (a, { signal }) => a.transaction(async (txn) => txn.put("k", (await txn.get("k")) ?? "v"), { signal }),
  snapshot: [[(a) => a.snapshot(), { ...byteSnapshot, leadMs: (a) => a.leadMs(), hold: (a) => a.hold().release() }]],
  watch: [[(a, { signal }) => a.watch({ prefix: "k", signal }), watch]]
}

const job: Examples = {
  done: (a, { db }) => db.transaction((tx) => a.done(tx)),
  postpone: (a) => a.postpone("1s"),
  again: (a, { db }) => Promise.all([a.again(9, { delay: "1h" }), db.transaction((tx) => a.again(9, {}, tx))])
}

const queueAccess: Examples = {
  ...sender,
  consume: async (a, given) => {
    const [handled, examples] = [Promise.withResolvers(), Object.values(job) as Array<Example>]
    const handle = async (one) => {
      checkExamples("a job", one, job)
      await examples[one.value]?.(one, given)
      if (one.value === examples.length) handled.resolve(undefined)
    }
    const consumer = a.consume(handle, { signal: given.signal, concurrency: 2 })
    checkExamples("a consumer", consumer, { stop: () => {}, "Symbol(Symbol.asyncDispose)": () => {} })
    await Promise.all([...examples, undefined].map((_, i) => a.send(i)))
    await Promise.race([handled.promise, given.pause(200)])
    await consumer.stop()
  },
  counts: (a) => a.counts(),
  status: (a) => a.status(),
  waiting: (a) => drain(a.waiting()),
  delayed: (a) => drain(a.delayed()),
  running: (a) => drain(a.running()),
  dead: (a) => drain(a.dead()),
  purge: (a) => a.purge({ state: "delayed" }),
  purgeGroup: (a) => a.purgeGroup("a"),
  runNow: (a) => a.runNow("a"),
  resend: (a) => a.resend("a"),
  discard: (a) => a.discard("a"),
  resendAll: (a) => a.resendAll(),
  discardAll: (a) => a.discardAll(),
  discardGroup: (a) => a.discardGroup("a"),
  deleteGroup: (a) => a.deleteGroup("a", { idPrefix: "a" }),
  pause: (a) => Promise.all([a.pause(), a.resume()]),
  resume: (a) => a.resume(),
  repeat: (a) => a.repeat("daily", 9, { cron: "0 3 * * *" }),
  repeating: (a) => a.repeating(),
  stopRepeating: (a) => a.stopRepeating("daily")
}

const snapshot: Examples = {
  ...counters,
  timestamp: (a) => a.timestamp(),
  in: [[(a, { rows }) => a.in(rows), reader(list)]]
}

const keyv: Examples = {
  on: (a) => a.on("error", () => {}),
  get: (a) => a.get("n:a"),
  getMany: (a) => a.getMany(["n:a"]),
  has: (a) => a.has("n:a"),
  set: (a) => a.set("n:a", 1, 1_000),
  delete: (a) => a.delete("n:a"),
  clear: (a) => a.clear(),
  iterator: (a) => drain(a.iterator("n"))
}

const unstorage: Examples = {
  getInstance: (a) => a.getInstance(),
  hasItem: (a) => a.hasItem("a"),
  getItem: (a) => a.getItem("a"),
  getItems: (a) => a.getItems([{ key: "a" }]),
  getItemRaw: (a) => a.getItemRaw("a"),
  getKeys: (a) => a.getKeys(),
  setItem: (a) => a.setItem("a", "v"),
  setItems: (a) => a.setItems([{ key: "a", value: "v" }]),
  setItemRaw: (a) => a.setItemRaw("a", 1),
  removeItem: (a) => a.removeItem("a"),
  clear: (a) => a.clear(),
  dispose: (a) => a.dispose()
}

/** These are made from a database, and are not its methods. */
const adapters: Examples = {
  keyvStore: [[(a) => Object.assign(keyvStore(a), { namespace: "n" }), keyv]],
  unstorage: [[(a) => unstorageDriver({ database: a, collection: "items" }), unstorage]]
}

export const database: Examples = {
  ...adapters,
  ...counters,
  ...closing,
  add,
  deleteCounter,
  deleteCounters: (a) => a.deleteCounters({ prefix: ["n"] }),
  deleteExpired: (a, { rows }) => a.deleteExpired(rows),
  in: [
    [(a, { rows }) => a.in(rows), { ...table, watch: [[(a, { signal }) => a.watch({ signal }), watch]] }],
    [(a) => a.in(jobs), queueAccess]
  ],
  raw: [[(a) => a.raw, raw]],
  snapshot: [[(a) => a.snapshot(), snapshot]],
  transaction: (a, { rows, signal }) => a.transaction((tx) => tx.in(rows).by("user", "u1").patch({}), { signal }),
  live: (a, { rows, signal }) => drain(a.live((q) => q.in(rows).by("user", "u1").count(), { signal })),
  lock: (a) => Promise.all([0, 1].map(() => a.lock("l", { ttl: "1s", wait: "2s" }, () => a.total("n")))),
  outside: (a) => a.transaction(() => a.outside(() => a.add("n", 1n))),
  indexed: (a, { rows }) => a.indexed(rows),
  checkIndexes: (a, { rows }) => a.checkIndexes(rows, { repair: true }),
  dropIndex: (a, { rows }) => a.dropIndex(rows, "tags"),
  checkReferences: (a, { rows }) => a.checkReferences(rows),
  dropReference: (a, { rows }) => a.dropReference(rows, "user"),
  upgrade: (a, { rows }) => Promise.all([a.upgrade(rows), a.upgrade(jobs)]),
  downgrade: (a, { rows }) => Promise.all([rows, jobs].map((one) => a.downgrade(one, { migrations: 0 }))),
  // A database on virtual time refuses these two. listeners.test.ts closes a real one during them.
  backup: (a) => a.backup("unused"),
  restore: (a) => a.restore("unused"),
  backupStatus: (a) => a.backupStatus(),
  flushBackup: (a) => a.flushBackup()
}

/** The symbols of the packages are not offered to programs. */
const methodsOf = (object: object | null): Array<string> =>
  object === null || object === Object.prototype
    ? []
    : [...Reflect.ownKeys(object), ...methodsOf(Object.getPrototypeOf(object))].map(String)

/** The methods that return no promise. */
const synchronous = /\.(hold|live)$|^txn\.(put|insert|delete|allowTimeFor|limitCommit)$/

const problems = new Set<string>()
/** The methods that have no example, or that have thrown although they return a promise. */
export const problemsOfMethods = (): Array<string> => [...problems]

const checkExamples = (path: string, object: object, examples: Examples): void => {
  const symbols = new Map([Symbol.asyncIterator, Symbol.asyncDispose, Symbol.dispose].map((one) => [String(one), one]))
  for (const name of methodsOf(object)) {
    const isMethod = name !== "constructor" && typeof Reflect.get(object, symbols.get(name) ?? name) === "function"
    if (isMethod && !(name in examples)) problems.add(`${path}.${name} has no example`)
  }
}

/** A method that returns a promise must not throw. In `Promise.all([a(), b()])`, an exception of `b` leaves `a` unhandled. */
const rejecting =
  (name: string, example: Example): Example =>
  (a, given) => {
    try {
      return example(a, given)
    } catch (error) {
      if (!synchronous.test(name)) problems.add(`${name} throws instead of rejecting`)
      throw error
    }
  }

export interface Call {
  readonly name: string
  readonly run: Example
}

/** All calls that can be reached from `object`. Each one starts from the object that it is given, which can be another one. */
export const callsOf = (path: string, object: object, examples: Examples, given: object): Array<Call> => {
  checkExamples(path, object, examples)
  return Object.entries(examples).flatMap(([method, all]) =>
    (typeof all === "function" ? [all] : all).flatMap((example): Array<Call> => {
      const name = `${path}.${method}`
      if (typeof example === "function") return [{ name, run: rejecting(name, example) }]
      const [make, further] = example
      return callsOf(name, make(object, given), further, given).map((call) => ({
        name: call.name,
        run: (a, own) => call.run(make(a, own), own)
      }))
    })
  )
}
