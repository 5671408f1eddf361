/** An embedded store without calls, on virtual time: its timers and its files. */
import { afterEach, beforeEach, expect, mock, setDefaultTimeout, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { physicalMsOf } from "@reefkv/wire"
import { Peer } from "../../../packages/core/src/raftstore/state/Peer.ts"
import { RegionSize } from "../../../packages/core/src/raftstore/state/regionSize.ts"
import { FileWorker } from "../../../packages/engine-sqlite/src/worker/FileWorker.ts"
import { collection, type Database, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { holdingTime, type VirtualStore, virtualStore } from "../virtualStore.ts"

setDefaultTimeout(120_000)
const rows = collection("rows", { key: [Number], value: unchecked() })
const minute = 60_000

const hour = 60 * minute

let root: string
let directory: string
let world: VirtualStore
let db: Database
let reports: Array<string>
const start = async (path, wallMs = 0) => {
  const report = (message) => reports.push(message)
  directory = path
  world = await virtualStore({ directory, onDamage: report, onClockWarning: report }, wallMs)
  db = world.process({ peekTime: world.peekTime, onEvent: (event) => report(`${event.type}: ${event.error}`) })
}
beforeEach(async () => {
  // Other threads sync a slow disk and write large memtables. A call that waits for them must not pass its deadline meanwhile.
  const [{ fdatasync }, { request }] = [fs, FileWorker.prototype]
  spyOn(fs, "fdatasync").mockImplementation((fd, done) => fdatasync(fd, holdingTime(done)))
  spyOn(FileWorker.prototype, "request").mockImplementation(function (work, done) {
    request.call(this, work, holdingTime(done))
  })
  root = mkdtempSync(join(tmpdir(), "reefkv-idle-"))
  reports = []
  await start(join(root, "db"))
  await db.in(rows).put([1], "first")
})
afterEach(async () => {
  await world.close()
  mock.restore()
  rmSync(root, { recursive: true })
  expect(reports).toEqual([])
})

const contents = () =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith("-shm"))
    .map(({ name, parentPath }) => [name, Bun.hash(readFileSync(join(parentPath, name)))])

test("an idle store changes no file, also while its safe point moves, and has few timers", async () => {
  await world.clock.pause(20_000)
  const [before, rings] = [contents(), world.rings()]
  await world.clock.pause(13 * minute)
  expect(contents()).toEqual(before)
  expect((world.rings() - rings) / 13).toBeLessThan(150)
  expect(await world.run(world.parts[0].pd.gcSafePoint())).toBeGreaterThan(0n)
})

test("an idle store deletes old versions and expired rows", async () => {
  await db.in(rows).put([1], "second")
  await world.clock.pause(13 * minute)
  const { storage } = world.parts[0]
  expect(storage.cleaned().versions).toBe(1)
  await db.in(rows).put([2], "short", { ttl: "1m" })
  const stored = async () => (await world.store.snapshot().scan({}).toArray()).length
  const before = await stored()
  await world.clock.pause(2 * minute)
  expect(await stored()).toBe(before - 2)
})

test("the peers hibernate and release their memory before the ticks of the store slow down", async () => {
  const rest = spyOn(Peer.prototype, "rest")
  await world.clock.pause(15_000)
  expect(rest).toHaveBeenCalled()
})

test("an idle store scans a region within a minute, if its size is mostly an estimate", async () => {
  await world.run(world.raw.splitRegions(["a"]))
  await world.clock.pause(20_000)
  await db.in(rows).putMany(Array.from({ length: 50 }, (_, id) => [[id], "row"]))
  const measured = spyOn(RegionSize.prototype, "onMeasured")
  await world.clock.pause(minute)
  expect(measured.mock.calls.map(([{ keys }]) => keys >= 50)).toEqual([true])
})

test("the files of an idle store shrink after large deletes", async () => {
  const folder = join(directory, "store")
  const sizeOf = (name) => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0
  const total = () => readdirSync(folder).reduce((sum, name) => sum + sizeOf(name), 0)
  const ids = Array.from({ length: 12 }, (_, id) => [id + 2])
  for (const id of ids) await db.in(rows).put(id, new Uint8Array(1_000_000))
  await world.clock.pause(6 * minute)
  expect(sizeOf("data.db")).toBeGreaterThan(12_000_000)
  await db.in(rows).deleteMany(ids)
  // The old versions are kept for ten minutes.
  await world.clock.pause(13 * minute)
  expect(total()).toBeLessThan(1_000_000)
  expect(await db.in(rows).count()).toBe(1)
  expect(await db.in(rows).get(1)).toBe("first")
})

test("the first write after idleness waits for no timer, and has a timestamp of the present", async () => {
  const first = await db.snapshot().timestamp()
  await world.clock.pause(2 * minute)
  const peeked = world.peekTime().timestamp
  const startedMs = world.clock.nowMs()
  await db.in(rows).put([1], "second")
  expect(world.clock.nowMs() - startedMs).toBeLessThan(50)
  expect(peeked).toBeGreaterThan(first)
  // The limit on disk is at most a second after the last call, and no timestamp may pass it.
  expect(physicalMsOf(peeked) - physicalMsOf(first)).toBeLessThan(2_000)
  expect(physicalMsOf(await db.snapshot().timestamp()) - physicalMsOf(first)).toBeGreaterThanOrEqual(2 * minute)
})

test("an idle store deletes expired raw keys and counters, and the last version of a deleted row", async () => {
  await world.clock.pause(minute)
  await db.in(rows).delete(1)
  await db.raw.put("key", "value", { ttlSeconds: 60 })
  const stored = async () => (await world.store.snapshot().scan({}).toArray()).length
  const before = await stored()
  await db.add(["visits"], 1n, { ttl: "1m" })
  const added = (await stored()) - before
  await world.clock.pause(13 * minute)
  expect(await stored()).toBe(before)
  // The row and each key of the counter leave a value and a deletion.
  expect(world.parts[0].storage.cleaned()).toMatchObject({ versions: 2 * (1 + added), expiredKeys: 1 })
})

test.each(sampleOf([0, -hour, hour], (ms) => ms < 0))(
  "timestamps rise across a kill of an idle store, if the clock is then set by %d ms",
  async (byMs) => {
    await db.in(rows).put([1], "second")
    await world.clock.pause(13 * minute)
    const peeked = world.peekTime().timestamp
    expect(world.parts[0].storage.cleaned().versions).toBe(1)
    // The copy has what a kill would leave.
    cpSync(directory, join(root, "killed"), { recursive: true })
    await world.close()
    await start(join(root, "killed"), 13 * minute + byMs)
    expect(await db.snapshot().timestamp()).toBeGreaterThan(peeked)
    expect(await db.in(rows).get(1)).toBe("second")
    await db.in(rows).put([1], "third")
    expect(await db.in(rows).get(1)).toBe("third")
    expect(reports.splice(0).some((text) => text.includes("clock"))).toBe(byMs < 0)
  }
)

test.each([hour, -hour])(
  "an idle store notices a clock that is set by %d ms, and follows only forward",
  async (byMs) => {
    await db.in(rows).put([2], "long", { ttl: "30m" })
    await world.clock.pause(minute)
    const before = world.peekTime()
    world.setWallClock(byMs)
    await world.clock.pause(8_000)
    expect(reports.splice(0)).toEqual([expect.stringContaining("60 min")])
    expect(world.peekTime().timestamp).toBeGreaterThan(before.timestamp)
    expect(physicalMsOf(await db.snapshot().timestamp()) - before.nowMs - Math.max(0, byMs)).toBeWithin(7_800, 8_200)
    expect(await db.in(rows).get(2)).toBe(byMs < 0 ? "long" : undefined)
  }
)

test("delayed and repeating jobs of an idle store run on time", async () => {
  const jobs = db.in(queue("jobs", { value: unchecked() }))
  const startedMs = world.clock.nowMs()
  const runs = []
  await jobs.send("delayed", { delay: "90s" })
  await jobs.repeat("often", "repeated", { cron: "* * * * *" })
  const consumer = jobs.consume(({ value }) =>
    runs.push([value, Math.round((world.clock.nowMs() - startedMs) / 2_000) * 2])
  )
  await world.clock.pause(130_000)
  await consumer.stop()
  expect(runs).toEqual([
    ["repeated", 60],
    ["delayed", 90],
    ["repeated", 120]
  ])
})

test("the lease of a lock lasts while its holder only waits", async () => {
  const order = []
  const first = db.lock(["report"], { ttl: "30s" }, async () => {
    await world.clock.pause(minute)
    order.push("first")
  })
  await world.clock.pause(50_000)
  await Promise.all([first, world.process().lock(["report"], { ttl: "30s" }, () => order.push("second"))])
  expect(order).toEqual(["first", "second"])
})

test("a watch and a live query get a write after idleness at once, and then the expiry of its row", async () => {
  const watch = db.in(rows).watch()[Symbol.asyncIterator]()
  const counts = db.live((q) => q.in(rows).count())[Symbol.asyncIterator]()
  expect((await counts.next()).value).toBe(1)
  const [change, count] = [watch.next(), counts.next()]
  await world.clock.pause(minute)
  const writtenMs = world.clock.nowMs()
  await db.in(rows).put([2], "short", { ttl: "40s" })
  expect([(await change).value.key, (await count).value]).toEqual([[2], 2])
  expect(world.clock.nowMs() - writtenMs).toBeLessThan(200)
  expect((await counts.next()).value).toBe(1)
  expect(world.clock.nowMs() - writtenMs).toBeWithin(39_900, 42_000)
  expect((await watch.next()).value).toMatchObject({ type: "delete", key: [2] })
  await Promise.all([watch.return(), counts.return()])
})

test.each([
  ["without a call", 8_000, async () => {}],
  ["a second after the next write", 1_050, () => db.in(rows).put([2], "lost")]
])("a deleted file of an idle store is noticed %s", async (_, ms, call) => {
  await world.clock.pause(minute)
  rmSync(join(directory, "store/data.db"))
  await call()
  await world.clock.pause(ms)
  const message = expect.stringContaining("was deleted, moved or replaced")
  // The deletion of expired rows can report the same cause.
  expect(reports.splice(0).filter((text) => !text.startsWith("failed: "))).toEqual([message])
  await expect(db.in(rows).put([3], "refused")).rejects.toMatchObject({ message })
})
