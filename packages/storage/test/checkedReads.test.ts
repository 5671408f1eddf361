/** KvPrewrite with `reads`. The transaction has read at 20, and writes the key `w`. */
import { describe, expect, test } from "bun:test"
import { CHECKED_KEYS_MAX, CHECKED_RANGES_MAX, kvrpcpb } from "@reefkv/wire"
import { makeTxnWorld } from "./support/txns.ts"
import { bytes } from "./support/world.ts"

const range = { startKey: bytes("a"), endKey: bytes("m") }
const keysOf = (length: number) => Array.from({ length }, (_, i) => `c${i}`)

const start = async (read) => {
  const world = await makeTxnWorld()
  const write = async (ts, changes) => {
    await world.prewrite(ts - 1, changes)
    await world.commit(ts - 1, ts, Object.keys(changes))
  }
  await write(10, { b: "1" })
  // The leader needs a timestamp before it calculates any.
  while (world.storage.stats().leadersWithoutTimestamp > 0) await new Promise(setImmediate)
  const commit = async () => {
    const reads = kvrpcpb.CheckedReads.create({ ...read, readTs: 20n, checkTs: 30n })
    const { errors, onePcCommitTs, regionError } = await world.prewrite(20, { w: "1" }, { reads })
    expect([errors, regionError]).toEqual([[], undefined])
    return onePcCommitTs
  }
  return { commit, world, write }
}

describe.each([
  ["keys", { keys: [bytes("b"), bytes("c50")] }],
  ["a range", { ranges: [range] }]
])("%s", (_, read) => {
  test("rollbacks, pessimistic locks and other keys change nothing, and no later write commits earlier", async () => {
    const { commit, world, write } = await start(read)
    await world.rollback(22, ["b"])
    await world.lock(23, "c50")
    await write(25, { m: "1" })
    expect(await commit()).toBe(31n)
    expect((await world.prewrite(26, { b: "2" }, { tryOnePc: true })).onePcCommitTs).toBe(31n)
  })

  test.each([{ b: "2" }, { b: undefined }, { c50: "1" }])(
    "after a commit or a lock of change %# it only locks",
    async (changes) => {
      for (const isCommitted of [true, false]) {
        const { commit, world, write } = await start(read)
        await (isCommitted ? write(25, changes) : world.prewrite(25, changes))
        expect(await commit()).toBe(0n)
        expect(await world.scan(40, { startKey: bytes("w") })).toEqual(["error"])
      }
    }
  )

  test("a newer delete is found among many deleted keys that scans have learned to pass over", async () => {
    const { commit, world, write } = await start(read)
    await write(12, Object.fromEntries(keysOf(1_500).map((key) => [key, key === "c50" ? "1" : undefined])))
    await world.scan(20, range)
    await write(25, { c50: undefined })
    for (const ts of [26, 27]) expect(await world.scan(ts, range)).toEqual(["b=1"])
    expect(await commit()).toBe(0n)
  })

  test("a repeated request learns of its commit, although the reads have changed since", async () => {
    const { commit, write } = await start(read)
    expect(await commit()).toBe(31n)
    await write(40, { b: "2", w: "2" })
    expect(await commit()).toBe(31n)
  })

  test("a repeated request does not commit what the first one has locked", async () => {
    const { commit, world } = await start(read)
    await world.prewrite(25, { b: "2" })
    expect(await commit()).toBe(0n)
    await world.rollback(25, ["b"])
    expect(await commit()).toBe(0n)
  })

  describe("with noLocksInDoubt", () => {
    const prewrite = (world, readTs = 20n) => {
      const reads = kvrpcpb.CheckedReads.create({ ...read, readTs, checkTs: 30n, noLocksInDoubt: true })
      return world.prewrite(20, { w: "1".repeat(500) }, { reads })
    }

    test.each(["commit", "lock"])("a %s of a read key is answered with a doubt, and nothing is locked", async (how) => {
      const { world, write } = await start(read)
      await (how === "commit" ? write(25, { b: "2" }) : world.prewrite(25, { b: "2" }))
      const { doubtsReads, errors, onePcCommitTs } = await prewrite(world)
      expect([doubtsReads, errors.length, onePcCommitTs]).toEqual([true, 1, 0n])
      expect(await world.scan(40, { startKey: bytes("w") })).toEqual([])
    })

    test("reads that were repeated after the change commit, and a late copy learns of that commit", async () => {
      const { world, write } = await start(read)
      await write(25, { b: "1" })
      expect(await prewrite(world, 26n)).toMatchObject({ doubtsReads: false, onePcCommitTs: 31n })
      expect(await prewrite(world)).toMatchObject({ doubtsReads: false, onePcCommitTs: 31n })
    })

    test("a request that finds its own locks reports no doubt", async () => {
      const { commit, world, write } = await start(read)
      await write(25, { b: "2" })
      await commit()
      expect(await prewrite(world)).toMatchObject({ doubtsReads: false, errors: [], onePcCommitTs: 0n })
    })
  })
})

test.each([
  ["too many keys", { keys: keysOf(CHECKED_KEYS_MAX + 1).map(bytes) }],
  ["too many ranges", { ranges: Array(CHECKED_RANGES_MAX + 1).fill({ startKey: bytes("x"), endKey: bytes("y") }) }],
  ["too many keys in a range", { ranges: [range] }],
  ["too long a key", { keys: [new Uint8Array(100_000)] }]
])("with %s it only locks", async (_, read) => {
  const { commit, write } = await start(read)
  await write(12, Object.fromEntries(keysOf(CHECKED_KEYS_MAX).map((key) => [key, "1"])))
  expect(await commit()).toBe(0n)
})

test("a range that ends before its start is empty", async () => {
  const { commit } = await start({ ranges: [{ startKey: range.endKey, endKey: range.startKey }] })
  expect(await commit()).toBe(31n)
})

test("a check that gives up among deleted keys only locks, because a change can lie behind them", async () => {
  const { commit, write } = await start({ ranges: [range] })
  await write(12, Object.fromEntries(keysOf(4 * CHECKED_KEYS_MAX + 10).map((key) => [key, undefined])))
  await write(25, { d: "1" })
  expect(await commit()).toBe(0n)
})
