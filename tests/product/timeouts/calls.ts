/** One use of each public method. A name is the method's path, optionally followed by a space and a variant. */
import { collection, queue, unchecked } from "../../../packages/reefkv/src/index.ts"

const definitions = new Map()
/** Each call has its own collection, queue and keys, so that calls can run together without waiting for each other. */
const placeOf = (id: string) => {
  if (!definitions.has(id)) {
    const rows = collection(`rows-${id}`, { key: [Number], value: unchecked(), unique: ["name"], index: ["age"] })
    const plain = collection(`plain-${id}`, { key: [Number], value: unchecked() })
    definitions.set(id, { id, rows, plain, jobs: queue(`jobs-${id}`, { value: unchecked() }) })
  }
  return definitions.get(id)
}

let serial = 100
const row = (age = 1) => ({ name: `name ${++serial}`, age })
const same = (value) => value ?? row()
const first = async (items) => {
  for await (const item of items) return item
}

export const prepare = async (db, id = "any"): Promise<void> => {
  await db.in(placeOf(id).rows).put([1], row())
}

const reads = {
  get: (t) => t.get([1]),
  expiresIn: (t) => t.expiresIn([1]),
  getMany: (t) => t.getMany([[1], [2]]),
  join: (t) => t.join([{ id: 1 }], { on: "id", as: "other" }),
  find: (t) => t.find({ age: 1 }).toArray(),
  list: (t) => first(t.list()),
  count: (t) => t.count(),
  getBy: (t) => t.getBy("name", "ada"),
  by: (t) => t.by("age", 1).toArray(),
  byAny: (t) => t.byAny("age", [1, 2]).toArray(),
  listBy: (t) => t.listBy("age").toArray()
}
const writes = {
  put: (t) => t.put([1], row()),
  insert: (t) => t.insert([++serial], row()),
  update: (t) => t.update([1], () => row()),
  upsert: (t) => t.upsert([1], () => row()),
  patch: (t) => t.patch([1], { age: ++serial }),
  expire: (t) => t.expire([1], "1h"),
  delete: (t) => t.delete([1]),
  putMany: (t) => t.putMany([[[1], row()]]),
  insertMany: (t) => t.insertMany([[[++serial], row()]]),
  deleteMany: (t) => t.deleteMany([[1], [2]]),
  clear: (t) => t.clear()
}
const keyed = collection("keyed", { key: [Number], keyFields: ["id"], value: unchecked() })
const creations = {
  create: (db) => db.in(keyed).create({ id: ++serial }),
  createMany: (db) => db.in(keyed).createMany([{ id: ++serial }]),
  copyFrom: (db, { plain, rows }, source = db) => db.in(plain).copyFrom(source.in(rows), { overwrite: true })
}
const lists = {
  toArray: (list) => list.toArray(),
  first: (list) => list.first(),
  keys: (list) => list.keys(),
  values: (list) => list.values(),
  page: (list) => list.page({ total: true }),
  count: (list) => list.count(),
  sum: (list) => list.sum("age"),
  groupBy: (list) => list.groupBy(({ age }) => ({ age })),
  update: (list) => list.update(same),
  patch: (list) => list.patch({ age: 2 }),
  delete: (list) => list.delete()
}
const counterReads = {
  total: (db, { id }) => db.total([id]),
  expiresIn: (db, { id }) => db.expiresIn([id]),
  counters: (db, { id }) => db.counters({ prefix: [id] }).toArray()
}
const counters = {
  ...counterReads,
  add: (db, { id }) => db.add([id], 1n),
  deleteCounter: (db, { id }) => db.deleteCounter([id])
}
const sends = { send: (q) => q.send(1), cancel: (q) => q.cancel("id") }
const queues = {
  ...sends,
  ...Object.fromEntries(["waiting", "delayed", "running", "dead"].map((name) => [name, (q) => first(q[name]())])),
  ...Object.fromEntries(
    ["counts", "status", "pause", "resume", "purge", "resendAll", "discardAll", "repeating"].map((name) => [
      name,
      (q) => q[name]()
    ])
  ),
  ...Object.fromEntries(
    ["purgeGroup", "discardGroup", "deleteGroup", "runNow", "resend", "discard", "stopRepeating"].map((name) => [
      name,
      (q) => q[name]("id")
    ])
  ),
  repeat: (q) => q.repeat("daily", 1, { cron: "0 0 * * *" })
}
const byteReads = {
  get: (raw, { id }) => raw.get(id),
  getString: (raw, { id }) => raw.getString(id),
  getMany: (raw, { id }) => raw.getMany([id, `${id}/2`]),
  scan: (raw, { id }) => raw.scan({ prefix: id }).toArray()
}
const byteSnapshot = { ...byteReads, timestamp: (view) => view.timestamp() }
const byteTransaction = {
  ...byteSnapshot,
  put: (txn, { id }) => txn.put(id, "v"),
  insert: (txn, { id }) => txn.insert(`${id}/${++serial}`, "v"),
  delete: (txn, { id }) => txn.delete(id),
  getForUpdate: (txn, { id }) => txn.getForUpdate(id),
  lock: (txn, { id }) => txn.lock([id])
}
const bytes = {
  ...byteReads,
  put: (raw, { id }) => raw.put(id, "v"),
  putMany: (raw, { id }) => raw.putMany([[id, "v"]]),
  delete: (raw, { id }) => raw.delete(id),
  deleteMany: (raw, { id }) => raw.deleteMany([id]),
  deleteRange: (raw, { id }) => raw.deleteRange({ prefix: id }),
  compareAndSwap: (raw, { id }) => raw.compareAndSwap(id, undefined, "v"),
  getTtl: (raw, { id }) => raw.getTtl(id),
  checksum: (raw, { id }) => raw.checksum({ prefix: id }),
  transaction: (raw, { id }) => raw.transaction(async (txn) => txn.put(id, `${(await txn.get(id))?.length}`)),
  watch: (raw, { id }) => raw.watch({ prefix: id }).ready,
  collectGarbage: (raw) => raw.collectGarbage({ historyMs: 3_600_000 })
}

/** `within` calls its last argument with the object that has the methods. */
const group = (path: string, uses: object, within) =>
  Object.fromEntries(
    Object.entries(uses).map(([name, use]) => [
      `${path}.${name}`,
      (db, id: string) => within(db, placeOf(id), (target) => use(target, placeOf(id), db))
    ])
  )
const inTransaction = (db, _, use) => db.transaction(use)

export const calls: Record<string, (db, id: string) => Promise<unknown>> = {
  ...group(
    "db",
    {
      ...counters,
      transaction: (db, { rows }) => db.transaction((tx) => tx.in(rows).upsert([1], () => row())),
      live: (db, { rows }) => first(db.live((q) => q.in(rows).count())),
      lock: (db, { id }) => db.lock([id], { ttl: "1m" }, () => {}),
      deleteCounters: (db, { id }) => db.deleteCounters({ prefix: [id] }),
      deleteExpired: (db, { rows }) => db.deleteExpired(rows),
      indexed: (db, { rows }) => db.indexed(rows),
      checkIndexes: (db, { rows }) => db.checkIndexes(rows),
      checkReferences: (db, { rows }) => db.checkReferences(rows),
      dropIndex: (db, { rows }) => db.dropIndex(rows, "other"),
      dropReference: (db, { rows }) => db.dropReference(rows, "other"),
      upgrade: (db, { rows }) => db.upgrade(rows),
      downgrade: (db, { rows }) => db.downgrade(rows, { migrations: 0 })
    },
    (db, _, use) => use(db)
  ),
  ...group(
    "table",
    { ...reads, ...writes, load: (t) => t.load([[[++serial], row()]]), watch: (t) => t.watch().ready },
    (db, { rows }, use) => use(db.in(rows))
  ),
  ...group("table", creations, (db, _, use) => use(db)),
  ...group("table", { "put without indexes": writes.put }, (db, { plain }, use) => use(db.in(plain))),
  ...group("list", lists, (db, { rows }, use) => use(db.in(rows).list())),
  ...group("list", { explain: (t) => t.find({ age: 1 }).explain() }, (db, { rows }, use) => use(db.in(rows))),
  ...group("queue", queues, (db, { jobs }, use) => use(db.in(jobs))),
  ...group("snapshot", { ...counterReads, timestamp: (view) => view.timestamp() }, (db, _, use) => use(db.snapshot())),
  ...group("snapshotTable", reads, (db, { rows }, use) => use(db.snapshot().in(rows))),
  ...group("tx", { ...counters, timestamp: (tx) => tx.timestamp() }, inTransaction),
  ...group("txTable", { ...reads, ...writes }, (db, { rows }, use) => db.transaction((tx) => use(tx.in(rows)))),
  ...group("txTable", creations, inTransaction),
  ...group("txQueue", sends, (db, { jobs }, use) => db.transaction((tx) => use(tx.in(jobs)))),
  ...group("raw", bytes, (db, _, use) => use(db.raw)),
  ...group("rawSnapshot", { ...byteSnapshot, leadMs: (view) => view.leadMs() }, (db, _, use) => use(db.raw.snapshot())),
  ...group("rawTxn", byteTransaction, (db, _, use) => db.raw.transaction(use)),
  "queue.consume and stop": (db, id) =>
    db
      .in(placeOf(id).jobs)
      .consume(() => {})
      .stop(),
  "db.close after a write": async (db, id) => {
    const [, closed] = await Promise.allSettled([db.in(placeOf(id).plain).put([1], 1), db.close()])
    if (closed.status === "rejected") throw closed.reason
  },
  "raw.close": (db) => db.raw.close()
}

/** Methods that send no request. A simulated database also has no backups, which take as long as their data needs. */
export const withoutRequests = [
  ...["db.in", "db.snapshot", "snapshot.in", "tx.in", "raw.snapshot", "rawTxn.allowTimeFor", "rawTxn.limitCommit"],
  ...["rawSnapshot.hold", "list.toJSON"],
  // This method only throws, because a load needs several transactions.
  "txTable.load",
  // This method only calls its function.
  "db.outside",
  ...["db.backup", "db.restore", "db.backupStatus", "db.flushBackup"]
]

/** Finds the methods that the objects of a database really have. */
export const methodsOf = async (db): Promise<Array<string>> => {
  const { jobs, rows } = placeOf("any")
  const found = new Set<string>()
  const add = (objects: object): void => {
    for (const [path, object] of Object.entries(objects))
      for (let part = object; part !== null && part !== Object.prototype; part = Object.getPrototypeOf(part))
        for (const name of Object.getOwnPropertyNames(part))
          if (name !== "constructor" && typeof object[name] === "function") found.add(`${path}.${name}`)
  }
  const [table, snapshot, { raw }] = [db.in(rows), db.snapshot(), db]
  add({ db, table, list: table.list(), queue: db.in(jobs), snapshot, snapshotTable: snapshot.in(rows) })
  add({ list: table.find({ age: 1 }), raw, rawSnapshot: raw.snapshot() })
  await db.transaction((tx) => add({ tx, txTable: tx.in(rows), txQueue: tx.in(jobs) }))
  await raw.transaction((rawTxn) => add({ rawTxn }))
  return [...found]
}
