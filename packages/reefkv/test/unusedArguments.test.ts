/** Every argument is used, refused with its cause, or reported in a warning. */
import { afterAll, beforeEach, expect, setDefaultTimeout, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open as openBytes } from "@reefkv/client"
import { checkBackup } from "../src/backup/checkBackup.ts"
import { nodeFlags } from "../src/cluster/nodeFlags.ts"
import { collection, connect, open, queue, unchecked } from "../src/index.ts"
import { keyvStore } from "../src/keyv.ts"
import { serveKvConnect } from "../src/kvConnect.ts"
import driver from "../src/unstorage.ts"

setDefaultTimeout(120_000)
const root = mkdtempSync(join(tmpdir(), "reefkv-arguments-"))
const db = await open()
const users = collection("users", { key: [Number], value: unchecked(), unique: ["name"] })
const mails = queue("mails", { value: unchecked() })
const [table, jobs, { raw }] = [db.in(users), db.in(mails), db]
const [ada, eve] = [{ name: "ada" }, { name: "eve" }]
await table.put([1], ada)
const warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
beforeEach(() => void warnings.mockClear())
afterAll(async () => {
  warnings.mockRestore()
  await db.close()
  rmSync(root, { recursive: true })
})

const odd = { odd: 1 }
const nothing = () => {}
const closed = async (opening) => (await opening).close()
const node = (settings, ...rest) => nodeFlags(root, { host: "127.0.0.1", peers: "127.0.0.1", settings }, ...rest)
/** The endpoints are invalid, so the call ends after the check of its options. */
const connectWith = (options) => expect(connect(1, options)).rejects.toThrow("endpoints")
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
  ...rows("keepId needs an id", () => jobs.send(1, { keepId: "1h" }))
])("refused: %s", async (_, cause, call) => {
  await expect(Promise.try(call)).rejects.toThrow(cause)
  expect([await table.get(1), await raw.snapshot().get("k")]).toEqual([ada, undefined])
})

// This comes before the warnings, because each of them is printed only once.
test("methods work as callbacks, without a warning", async () => {
  expect(await Promise.all([[[1]]].map(table.getMany))).toEqual([[ada]])
  expect(await Promise.all(Array.from([["c"]], db.total))).toEqual([0n])
  expect(await Promise.all(["id"].map(jobs.cancel))).toEqual([false])
  expect(await Promise.all(["k"].map(raw.snapshot().get))).toEqual([undefined])
  await Promise.all([users].map(db.indexed))
  await raw.transaction((txn) => new Map([["v", "m"]]).forEach(txn.put))
  await table.update([1], () => ada, { ttl: undefined })
  await Promise.all([":memory:"].map(open).map(closed))
  await (await open()).close("SIGTERM", 15)
  expect(warnings.mock.calls).toEqual([])
})

test.each([
  ...rows(
    "argument 1 is not used",
    () => jobs.counts(odd),
    () => jobs.dead({ limit: 1 }),
    () => jobs.repeating("name"),
    () => table.list().toArray(10),
    () => table.list().count(nothing),
    () => raw.scan().toArray(10),
    () => unchecked(unchecked()),
    () => jobs.consume(nothing).stop({ timeout: 5 }),
    async () => (await open()).close(odd)
  ),
  ...rows(
    "argument 2 is not used",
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
    () => table.watch({}, odd),
    () => raw.transaction((txn) => txn.delete("a", "b")),
    () => raw.snapshot().get("k", odd),
    () => raw.transaction((txn) => txn.lock(["k"], odd)),
    () => closed(openBytes({}, odd))
  ),
  ...rows(
    "argument 3 is not used",
    () => raw.putMany([["r", "v", 60]]),
    () => table.update([1], () => ada, odd),
    () => table.patch([1], {}, odd),
    () => table.expire([1], null, odd),
    () => table.load([], {}, odd),
    () => table.getBy("name", "a", odd),
    () => collection("c", { key: [Number], value: unchecked() }, { unique: ["name"] }),
    () => queue("q", { value: unchecked() }, { attempts: 3 }),
    () => closed(open(":memory:", {}, odd)),
    () => expect(connect(1, {}, odd)).rejects.toThrow("endpoints"),
    () => db.checkIndexes(users, {}, odd),
    () => db.dropReference(users, "team", odd),
    () => table.putMany([], {}, odd),
    () => table.insertMany([], {}, odd),
    () => table.copyFrom(db.snapshot().in(users), {}, odd),
    () => raw.get("k", {}, odd),
    () => raw.transaction(nothing, {}, odd)
  ),
  ...rows(
    "argument 4 is not used",
    () => raw.put("r", "v", {}, odd),
    () => table.insert([3], eve, {}, odd),
    () => table.upsert([1], () => ada, {}, odd),
    () => db.transaction((tx) => tx.add(["t"], 1n, {}, odd))
  ),
  ...rows(
    "odd is not used",
    () => keyvStore(db, odd),
    () => connectWith({ tracing: odd })
  ),
  ...rows("a number in place of the options", () => closed(open(":memory:", 60))),
  ...rows("apiVersion is not used", () => connectWith({ apiVersion: "v2" })),
  ...rows(
    "must be a boolean",
    () => table.list({ reverse: "false" }),
    () => raw.put("r", "v", { atomic: "false" })
  ),
  ...rows("must be a function", () => closed(open({ onEvent: console }))),
  ...rows("atomic is not used", () => raw.deleteRange({ prefix: "x" }, { atomic: true })),
  ...rows(
    "not encrypted",
    () => db.backup(join(root, "b"), { key: undefined }),
    () => checkBackup({ to: root, key: undefined })
  ),
  ...rows("s3 is not used", () => checkBackup({ to: root, s3: { region: "r" } })),
  ...rows("goes to Amazon", () => checkBackup({ to: "s3://bucket/a", s3: { endpoint: "" } })),
  ...rows(
    "in memory",
    () => driver({ endpoints: undefined }).dispose(),
    () => closed(openBytes({ directory: undefined }))
  ),
  ...rows("without endpoints", () => driver({ connect: {} }).dispose()),
  ...rows("every token", () => closed(serveKvConnect(db, { port: 0, token: undefined }))),
  ...rows(
    "not used beside",
    () => node({ "schedule.gc-life-time": "1h" }, 5),
    () => node({ "backup.keep": "1d" }, undefined, checkBackup({ to: root }))
  )
])("warned of: %s", async (_, cause, call) => {
  await call()
  expect(warnings.mock.calls).toEqual([[expect.stringContaining(cause)]])
})
