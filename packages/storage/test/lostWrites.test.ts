/** The reads of a backup in a store whose rows differ from their digests. */
import { expect, test } from "bun:test"
import {
  type ColumnFamily,
  type Digests,
  damagedFile,
  damagedGroup,
  damagedRange,
  damagedRow,
  EngineError,
  unreadableRange,
  WriteBatch
} from "@reefkv/engine"
import {
  appendTimestamp,
  backuppb,
  cdcpb,
  EMPTY,
  encodeMemcomparable,
  type KeyRange,
  kvrpcpb,
  rangesOverlap
} from "@reefkv/wire"
import { Effect } from "effect"
import { readBlock } from "../src/backup/readBlock.ts"
import { CommitTally, chunkBytes, RecentCommits } from "../src/feed/RecentCommits.ts"
import { rawDeleteRange } from "../src/raw/deleteRange.ts"
import { makeTxnWorld } from "./support/txns.ts"
import { bytes, putAll, text } from "./support/world.ts"

const stored = (key: string) => encodeMemcomparable(bytes(key))
const all: KeyRange = { start: EMPTY, end: EMPTY }
const long = "long ".repeat(100)

/** `hidden` has the damage that no check has found yet. */
const makeDamaged = async ({ isOnlyCopy = true } = {}) => {
  const hidden: Array<EngineError> = []
  const known: Array<EngineError> = []
  const ofLog: Array<EngineError> = []
  const hooks = { beforeCheck: async (_: ColumnFamily) => {} }
  const digests: Digests = {
    verify: (cf, { end, start }) =>
      Effect.promise(async () => {
        await hooks.beforeCheck(cf)
        const found = hidden.filter(
          (one) =>
            one.cf === cf && (one.range === undefined || rangesOverlap(one.range.start, one.range.end, start, end))
        )
        known.push(...found.filter(({ range }) => range !== undefined))
        return { found, next: undefined }
      }),
    mismatches: () => known,
    setBoundaries: () => {}
  }
  const world = await makeTxnWorld({}, { digests, raftLog: { mismatches: () => ofLog } })
  Object.assign(world.router, { isOnlyCopy: () => isOnlyCopy })
  const write = async (ts: number, changes: Record<string, string>) => {
    await world.prewrite(ts, changes)
    await world.commit(ts, ts + 1, Object.keys(changes))
  }
  /** The number of items, or the error. */
  const block = async (part: Partial<backuppb.ReadBlockRequest> = {}) => {
    const request = backuppb.ReadBlockRequest.create({ context: world.context(), ts: 100n, ...part })
    const { count, regionError } = await world.call(readBlock, request)
    return regionError?.regionNotFound ? "regionNotFound" : (regionError?.message.split(":")[0] ?? count)
  }
  /** The keys that a backup's writer gets since a timestamp, or the error. */
  const catchUp = (since: number, { isOnDemand = true } = {}) =>
    new Promise<string>((resolve) => {
      const keys: Array<string> = []
      const end = (result: string) => {
        input.close()
        resolve(result)
      }
      const input = world.storage.openFeed({
        fail: end,
        write: ({ events }) => {
          for (const { event } of events) {
            if (event?.case === "error") end(event.value.serverIsBusy?.reason.split(":")[0] ?? "regionNotFound")
            for (const { key, type } of event?.case === "entries" ? event.value.entries : []) {
              if (type === cdcpb.Event_LogType.INITIALIZED) end(keys.join())
              else keys.push(text(key))
            }
          }
          return true
        }
      })
      const txnStatus = [cdcpb.TxnStatus.create({ isRolledBack: isOnDemand })]
      input.request(cdcpb.ChangeDataRequest.create({ request: { case: "notifyTxnStatus", value: { txnStatus } } }))
      const { regionEpoch } = world.router.regionOf(1)
      input.request(cdcpb.ChangeDataRequest.create({ regionId: 1, regionEpoch, checkpointTs: BigInt(since) }))
    })
  const damage = (cf: ColumnFamily, range = all) => void hidden.push(damagedRange(cf, range, "a test"))
  return { world, write, block, catchUp, damage, hidden, hooks, ofLog, [Symbol.asyncDispose]: world.close }
}

const refused = "the data is damaged"

test.each(["write", "default", "lock", "raft"] as const)("a block is refused for a mismatch in %s", async (cf) => {
  await using store = await makeDamaged()
  await store.write(10, { a: long })
  store.damage(cf)
  expect(await store.block()).toBe(refused)
  expect(store.world.router.damages[0]?.cf).toBe(cf)
})

test("a block is refused if its check fails", async () => {
  await using store = await makeDamaged()
  await store.write(10, { a: "1" })
  const { digests } = store.world.engine
  const failure = new EngineError({ reason: "io", message: "a test" })
  Object.assign(digests!, { verify: () => Effect.fail(failure) })
  expect(await store.block()).toBe("the store cannot read")
})

test("a block is checked also if it looks empty, and only in its own range", async () => {
  await using store = await makeDamaged()
  await store.write(10, { a: "1" })
  store.damage("write", { start: stored("m"), end: stored("n") })
  expect(await store.block({ endKey: bytes("m") })).toBe(1)
  expect(await store.block({ startKey: bytes("b") })).toBe(refused)
  // Once it is known, the region gives no copy. A comparison depends only on the rows that it reads.
  expect(await store.block({ endKey: bytes("m") })).toBe(refused)
  expect(await store.block({ endKey: bytes("m"), isRaw: true, ts: 0n })).toBe(0)
})

test("a replica with a mismatch sends the backup to another one", async () => {
  await using store = await makeDamaged({ isOnlyCopy: false })
  await store.write(10, { a: "1" })
  store.damage("write")
  expect([await store.block(), await store.catchUp(11)]).toEqual(["regionNotFound", "regionNotFound"])
})

test.each([
  ["an only copy", "a corrupt page", true, damagedFile("a page"), undefined],
  ["an only copy", "a failed check of pages", true, new EngineError({ reason: "io", message: "a test" }), "write"],
  ["a spare replica", "a corrupt page", false, damagedFile("a page"), "write"]
])("%s with a known mismatch and %s reports the right one of them", async (_, __, isOnlyCopy, ofPages, cf) => {
  await using store = await makeDamaged({ isOnlyCopy })
  await store.write(10, { a: "1" })
  store.damage("write")
  await store.block()
  Object.assign(store.world.engine, { checkPages: Effect.fail(ofPages) })
  const { damages } = store.world.router
  const before = damages.length
  expect(await store.block({ ts: 101n })).toBe(isOnlyCopy ? refused : "regionNotFound")
  expect(damages.slice(before).map((error) => error.cf)).toEqual([cf])
})

test("a lost write in the region's log stops blocks and catching up, and one in another log does not", async () => {
  await using store = await makeDamaged()
  await store.write(10, { a: "1" })
  store.ofLog.push(damagedGroup(2, "the state"))
  expect([await store.block(), await store.catchUp(0)]).toEqual([1, "a"])
  store.ofLog.push(damagedGroup(1, "the state"))
  expect([await store.block(), await store.catchUp(11)]).toEqual([refused, refused])
})

test("a corrupt value that the block does not need is only reported", async () => {
  await using store = await makeDamaged()
  await store.write(10, { a: "1" })
  store.hidden.push(damagedRow("default", stored("old")))
  expect([await store.block(), store.world.router.damages.length]).toEqual([1, 1])
})

test("a block is read again if a range deletion may have cleared its mismatch", async () => {
  await using store = await makeDamaged()
  const { hooks, world } = store
  await putAll(world, [["outdated", "1"]])
  hooks.beforeCheck = async () => {
    const range = { startKey: bytes("a"), endKey: bytes("z") }
    await world.call(rawDeleteRange, kvrpcpb.RawDeleteRangeRequest.create({ context: world.context(), ...range }))
  }
  expect(await store.block({ isRaw: true })).toBe(0)
})

test("a writer catches up from damaged rows only if the store remembers exactly the same commits", async () => {
  await using store = await makeDamaged()
  await store.write(10, { a: "1" })
  await store.write(20, { b: long })
  await store.write(30, { c: "3" })
  store.damage("write")
  expect([await store.catchUp(31), await store.catchUp(11)]).toEqual(["", "b,c"])
  // The store cannot know what it had before its first commit.
  expect(await store.catchUp(5)).toBe(refused)
  const lost = new WriteBatch().delete("write", appendTimestamp(stored("b"), 21n))
  await Effect.runPromise(store.world.engine.write(lost, { sync: false }))
  expect([await store.catchUp(21), await store.catchUp(11)]).toEqual(["c", refused])
  // A watch is a read like any other.
  expect(await store.catchUp(11, { isOnDemand: false })).toBe("c")
})

test.each(["default", "lock"] as const)("catching up is refused for a mismatch in %s", async (cf) => {
  await using store = await makeDamaged()
  await store.write(10, { a: long })
  store.damage(cf)
  expect(await store.catchUp(0)).toBe(refused)
})

test("the store knows no commits from before a restart, from a snapshot, or beyond its memory", async () => {
  await using store = await makeDamaged()
  const { engine, router } = store.world
  const batch = new WriteBatch()
  const commit = (recent: RecentCommits, ts: bigint, key = "a") =>
    recent.onApply(1, [{ type: "put", cf: "write", key: appendTimestamp(stored(key), ts), value: bytes("P") }], batch)
  commit(new RecentCommits(engine, 1), 10n)
  await Effect.runPromise(engine.write(batch, { sync: false }))

  const recent = new RecentCommits(engine, 1)
  const knows = (ts: bigint) => recent.capture()(ts, all) !== undefined
  expect([knows(9n), recent.capture()(10n, all)?.equals(new CommitTally())]).toEqual([false, true])
  const large = appendTimestamp(new Uint8Array(chunkBytes / 2), 0n)
  for (const ts of [20n, 30n, 40n]) {
    const key = appendTimestamp(large, ts)
    recent.onApply(1, [{ type: "put", cf: "write", key, value: bytes("D") }])
  }
  expect([knows(19n), knows(20n)]).toEqual([false, true])
  recent.onChange({ type: "created", regionId: 1, region: router.regionOf(1) })
  expect(knows(40n)).toBe(true)
  recent.onChange({ type: "replaced", regionId: 1, region: router.regionOf(1) })
  expect(knows(40n)).toBe(false)
})

test.each(["write", "raft"] as const)("a block is refused only while a range of %s is unreadable", async (cf) => {
  await using store = await makeDamaged()
  await store.write(10, { a: "1" })
  store.hidden.push(unreadableRange(cf, all, "a test"))
  expect([await store.block(), await store.block()]).toEqual([refused, refused])
  store.hidden.length = 0
  expect(await store.block()).toBe(1)
})
