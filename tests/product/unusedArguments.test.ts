/** Every argument is used, or refused with its cause. surplusArguments.test.ts tries each method. */
import { afterAll, expect, setDefaultTimeout, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { layerClient } from "@reefkv/client"
import { layerEmbedded, open as openBytes } from "@reefkv/embedded"
import { Effect } from "effect"
import { checkBackup } from "../../packages/reefkv/src/backup/checkBackup.ts"
import { nodeFlags } from "../../packages/reefkv/src/cluster/nodeFlags.ts"
import { collection, connect, open, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { keyvStore } from "../../packages/reefkv/src/keyv.ts"
import { serveKvConnect } from "../../packages/reefkv/src/kvConnect.ts"
import driver from "../../packages/reefkv/src/unstorage.ts"

setDefaultTimeout(120_000)
const root = mkdtempSync(join(tmpdir(), "reefkv-arguments-"))
const db = await open()
const users = collection("users", { key: [Number], value: unchecked(), unique: ["name"] })
const mails = queue("mails", { value: unchecked() })
const [table, jobs, { raw }] = [db.in(users), db.in(mails), db]
const [ada, eve] = [{ name: "ada" }, { name: "eve" }]
await table.put([1], ada)
afterAll(async () => {
  await db.close()
  rmSync(root, { recursive: true })
})

const odd = { odd: 1 }
const nothing = () => {}
const closed = async (opening) => (await opening).close()
const node = (settings, ...rest) => nodeFlags(root, { host: "127.0.0.1", peers: "127.0.0.1", settings }, ...rest)
/** The endpoints are invalid, so no call gets as far as the network. */
const connectWith = (options) => connect(1, options)
const mount = (options) => driver({ collection: "items", ...options })
const bucket = (s3) => checkBackup({ to: "s3://bucket/a", s3 })
const rows = (cause, ...calls) => calls.map((call) => [String(call).replace(/\s+/g, " "), cause, call])

test.each([
  ...rows(
    "odd",
    () => open(odd),
    () => open({ backup: odd }),
    () => open({ cluster: odd }),
    () => connect(1, odd),
    () => connect(1, { tls: odd }),
    () => collection("c", odd),
    () => queue("q", odd),
    () => driver(odd),
    () => Effect.runPromise(Effect.provide(Effect.void, layerEmbedded(odd))),
    () => Effect.runPromise(Effect.provide(Effect.void, layerClient({ endpoints: 1, ...odd }))),
    () => serveKvConnect(db, odd),
    () => db.transaction(nothing, odd),
    () => db.snapshot(odd),
    () => db.live(nothing, odd),
    () => db.lock(["l"], odd, nothing),
    () => db.add(["c"], 1n, odd),
    () => db.backup(root, odd),
    () => db.restore(root, odd),
    () => db.downgrade(users, odd),
    () => table.put([1], eve, odd),
    () => table.insert([2], eve, odd),
    () => table.putMany([], odd),
    () => table.insertMany([], odd),
    () => table.list(odd),
    () => table.count(odd),
    () => table.clear(odd),
    () => table.watch(odd),
    () => table.by("name", "a", odd),
    () => table.listBy("name", odd),
    () => jobs.send(1, odd),
    () => jobs.consume(nothing, odd),
    () => jobs.repeat("r", 1, odd),
    () => raw.get("k", odd),
    () => raw.put("k", "v", odd),
    () => raw.delete("k", odd),
    () => raw.scan(odd),
    () => raw.deleteRange(odd),
    () => raw.compareAndSwap("k", "a", "b", odd)
  ),
  ...rows(
    "cannot set a TTL",
    () => raw.putMany([["k", "v", { ttlSeconds: 1 }]]),
    () => table.update([1], () => eve, { ttl: "1h" }),
    () => db.transaction((tx) => tx.in(users).update([1], () => eve, { expireIn: 5 })),
    () => raw.transaction((txn) => txn.put("k", "v", { ttlSeconds: 1 })),
    () => raw.transaction((txn) => txn.insert("k", "v", { ttlSeconds: 1 }))
  ),
  ...rows(
    "key",
    () => table.get([1], odd),
    () => table.delete([1], odd)
  ),
  ...rows(
    "empty",
    () => serveKvConnect(db, { port: 0, token: "" }),
    () => serveKvConnect(db, { port: 0, host: "" }),
    () => db.backup(join(root, "e"), { key: "" }),
    () => db.backup(root, { since: "" })
  ),
  ...rows("keepId needs an id", () => jobs.send(1, { keepId: "1h" })),
  ...rows(
    "argument 1 would be ignored",
    () => jobs.pause({ group: "a" }),
    () => jobs.pause("tenant-7"),
    () => jobs.pause("SIGNUPS"),
    () => jobs.pause(["a", "b"]),
    () => jobs.pause({ for: "1m" }),
    () => jobs.pause(60_000),
    () => jobs.resume("tenant-7"),
    () => jobs.counts({ group: "a" }),
    () => jobs.status({ group: "a" }),
    () =>
      db
        .in(queue("idle", { value: unchecked() }))
        .consume(nothing)
        .stop({ timeout: "1s" }),
    () => db.close({ force: true }),
    () => table.list().values(0, 2),
    () => table.list().toArray(1, 2),
    () => jobs.dead({ limit: 1 }),
    () => jobs.repeating("name"),
    () => table.list().toArray(10),
    () => table.list().count(nothing),
    () => raw.scan().toArray(10),
    () => unchecked(unchecked())
  ),
  ...rows(
    "argument 2 would be ignored",
    () => db.in(users, odd),
    () => db.total(["c"], odd),
    () => db.transaction((tx) => void tx.in(users, odd)),
    () => db.transaction((tx) => tx.total(["c"], odd)),
    () => db.transaction((tx) => tx.expiresIn(["c"], odd)),
    () => db.snapshot().expiresIn(["c"], odd),
    () => db.indexed(users, odd),
    () => db.checkReferences(users, odd),
    () => table.getMany([], odd),
    () => table.deleteMany([], odd),
    () => table.list({}, { limit: 1 }),
    () => table.clear({ from: [5] }, odd),
    () => jobs.resend("id", { delay: "1s" }),
    () => raw.scan({}, 10),
    () => table.list({}, 10),
    () => table.clear({}, 10),
    () => table.watch({}, odd),
    () => table.watch({}, { signal: AbortSignal.abort() }),
    () => jobs.cancel("id", { signal: AbortSignal.abort(), group: "a" }),
    () => table.list().patch(eve, 2),
    () => table.list().patch(eve, -1),
    () => table.list().patch(eve, 0, [1]),
    () => table.list().patch(eve, "a = ?", [1]),
    () => table.list().update(() => eve, 2),
    () => table.deleteMany([[1]], "a = ?", [1]),
    () => raw.transaction((txn) => txn.delete("a", "b")),
    () => raw.snapshot().get("k", odd),
    () => raw.transaction((txn) => txn.lock(["k"], odd)),
    () => closed(openBytes({}, odd))
  ),
  ...rows(
    "argument 3 would be ignored",
    () => raw.putMany([["r", "v", 60]]),
    () => table.update([1], () => ada, odd),
    () => table.patch([1], {}, odd),
    () => table.patch(1, { age: 9, role: "admin" }, ["age"]),
    () => table.patch(1, { age: 9, role: "admin" }, new Set(["age"])),
    () => table.list().patch(eve, {}, [1]),
    () => table.putMany([[[2], eve]], {}, ["name"]),
    () => table.expire([1], null, odd),
    () => table.load([], {}, odd),
    () => table.getBy("name", "a", odd),
    () => collection("c", { key: [Number], value: unchecked() }, { unique: ["name"] }),
    () => queue("q", { value: unchecked() }, { attempts: 3 }),
    () => closed(open(":memory:", {}, odd)),
    () => connect(1, {}, odd),
    () => db.checkIndexes(users, {}, odd),
    () => db.dropReference(users, "team", odd),
    () => table.putMany([], {}, odd),
    () => table.insertMany([], {}, odd),
    () => table.copyFrom(db.snapshot().in(users), {}, odd),
    () => raw.get("k", {}, odd),
    () => raw.transaction(nothing, {}, odd)
  ),
  ...rows(
    "argument 4 would be ignored",
    () => raw.put("r", "v", {}, odd),
    () => table.insert([3], eve, {}, odd),
    () => table.upsert([1], () => ada, {}, odd),
    () => db.transaction((tx) => tx.add(["t"], 1n, {}, odd))
  ),
  ...rows(
    "unknown option odd",
    () => keyvStore(db, odd),
    () => connectWith({ tracing: odd })
  ),
  ...rows(
    "the options must be an object",
    () => closed(open(":memory:", 60)),
    () => keyvStore(db, 60)
  ),
  ...rows("apiVersion must be", () => connectWith({ apiVersion: "v2" })),
  ...rows(
    "must be a boolean",
    () => table.list({ reverse: "false" }),
    () => raw.put("r", "v", { atomic: "false" })
  ),
  ...rows("must be a function", () => closed(open({ onEvent: console }))),
  ...rows("Remove atomic", () => raw.deleteRange({ prefix: "x" }, { atomic: true })),
  ...rows(
    'write key: "none"',
    () => db.backup(join(root, "b"), { key: undefined }),
    () => db.restore(root, { key: undefined }),
    () => open({ backup: { to: root, key: undefined } })
  ),
  ...rows(
    "would go to a folder",
    () => db.backup(join(root, "b"), { s3: { region: "r" } }),
    () => checkBackup({ to: root, s3: { region: "r" } })
  ),
  ...rows(
    /s3: \w+ is (empty|undefined)\. Give it a value, or/,
    () => bucket({ endpoint: "" }),
    () => bucket({ endpoint: undefined }),
    () => bucket({ accessKeyId: undefined, secretAccessKey: undefined }),
    () => bucket({ accessKeyId: "id", secretAccessKey: "" }),
    () => bucket({ kmsKeyId: undefined })
  ),
  ...rows(
    "in memory",
    () => mount({ endpoints: undefined }),
    () => mount({ endpoints: "" }),
    () => mount({ database: undefined }),
    () => closed(openBytes(undefined)),
    () => closed(openBytes({ directory: undefined })),
    () => Effect.runPromise(Effect.provide(Effect.void, layerEmbedded({ directory: undefined })))
  ),
  ...rows(
    /connect: (token|keyspace) is (empty|undefined)\. Give it a value, or leave it out/,
    () => connectWith({ token: undefined }),
    () => connectWith({ token: "" }),
    () => connectWith({ keyspace: undefined }),
    () => mount({ endpoints: 1, connect: { token: undefined } }).getInstance(),
    () => Effect.runPromise(Effect.provide(Effect.void, layerClient({ endpoints: 1, token: undefined })))
  ),
  ...rows("collection is undefined", () => keyvStore(db, { collection: undefined })),
  ...rows("connect needs endpoints", () => mount({ connect: {} })),
  ...rows("every token", () => closed(serveKvConnect(db, { port: 0, token: undefined }))),
  ...rows(
    "conflicts with",
    () => node({ "schedule.gc-life-time": "1h" }, 5),
    () => node({ "backup.keep": "1d" }, undefined, checkBackup({ to: root })),
    () => node({ "backup.key-file": "key" }, undefined, checkBackup({ to: root, key: "none" }))
  )
])("refused: %s", async (_, cause, call) => {
  await expect(Promise.try(call)).rejects.toThrow(cause)
  expect([await table.list().values(), await raw.snapshot().get("k")]).toEqual([[ada], undefined])
  expect([await raw.scan().toArray(), readdirSync(root)]).toEqual([[], []])
})

test("methods work as callbacks", async () => {
  expect(await Promise.all([1, [1], 2].map(table.get))).toEqual([ada, ada, undefined])
  expect(await Promise.all([[[1]]].map(table.getMany))).toEqual([[ada]])
  expect(await Promise.all(Array.from([["c"]], db.total))).toEqual([0n])
  expect(await Promise.all(["id"].map(jobs.cancel))).toEqual([false])
  expect(await Promise.all(["k"].map(raw.snapshot().get))).toEqual([undefined])
  await Promise.all([users].map(db.indexed))
  expect(await Promise.all([ada, ada].map(table.list().patch))).toEqual([1, 1])
  await raw.transaction((txn) => new Map([["v", "m"]]).forEach(txn.put))
  await table.update([1], () => ada, { ttl: undefined })
  await Promise.all([":memory:"].map(open).map(closed))
  expect(await [db].map(keyvStore)[0].has("k")).toBe(false)
})

test("a number that may be a limit is refused, whatever calls came before", async () => {
  const refusal = "If the method is a callback, wrap it in an arrow function"
  for (const limit of [0, 1, 2, 1, 0]) {
    expect(() => table.list({}, limit)).toThrow(refusal)
    await expect(table.clear({}, limit)).rejects.toThrow(refusal)
  }
  expect(() => Array.from([{}], table.list)).toThrow(refusal)
  expect(await table.list().values()).toEqual([ada])
})

test("an option without a value is accepted where it chooses nothing", async () => {
  await closed(open({ backup: undefined, engine: undefined, memory: undefined }))
  expect(checkBackup({ to: root, s3: { endpoint: undefined } }).location).toBe(root)
  expect(bucket({ region: undefined, sessionToken: undefined }).location).toBe("s3://bucket/a")
  // Nitro passes on the name of the module.
  expect(await mount({ database: db, directory: undefined, driver: "reefkv/unstorage" }).getInstance()).toBe(db)
})
