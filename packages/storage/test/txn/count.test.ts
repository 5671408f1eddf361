/** KvScan with `countLimit`: the store counts what the scan would return. */
import { expect, spyOn, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { countRowsMax, rowsPerLock } from "../../src/mvcc/KeyCount.ts"
import { kvScan } from "../../src/txn/scan.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const keyOf = (i: number) => `k${100_000 + i}`
const keysOf = (count: number) => Array.from({ length: count }, (_, i) => keyOf(i))

/** Commits at `ts`. Undefined deletes. */
const write = async (world: TxnWorld, ts: number, keys: ReadonlyArray<string>, value: string | undefined) => {
  expect((await world.prewrite(ts - 1, Object.fromEntries(keys.map((key) => [key, value])))).errors).toEqual([])
  expect((await world.commit(ts - 1, ts, keys)).error).toBeUndefined()
}

const count = async (world: TxnWorld, ts: number, part: Partial<kvrpcpb.ScanRequest> = {}, isShown = undefined) => {
  const request = kvrpcpb.ScanRequest.create({
    context: world.context(),
    version: BigInt(ts),
    countLimit: 1e6,
    ...part
  })
  if (isShown !== undefined) kvScan.needs(request).showOnly((key) => isShown(text(key)))
  const { counted, pairs } = await world.call(kvScan, request)
  const locked = pairs.map(({ error }) => text(error.locked.key))
  return { count: counted.count, last: counted.isCut ? text(counted.lastKey) : undefined, locked }
}

test("a count agrees with a scan at each timestamp, in both directions and with a limit", async () => {
  const keys = fc.uniqueArray(fc.nat(12).map(keyOf), { minLength: 1 })
  const step = fc.record({ keys, kind: fc.constantFrom("put", "put", "delete", "rollback") })
  const property = fc.property(fc.array(step, { maxLength: 40, size: "max" }), fc.nat(13), async (steps, less) => {
    const world = await makeTxnWorld({ scanSliceEntries: 7 })
    for (const [i, { keys, kind }] of steps.entries()) {
      if (kind === "rollback") await world.rollback(10 * i + 9, keys)
      else await write(world, 10 * i + 10, keys, kind === "put" ? "v" : undefined)
    }
    for (const ts of [9, 10, 105, 200, 999]) {
      for (const reverse of [false, true]) {
        const found = (await world.scan(ts, { reverse })).map((pair) => pair.split("=")[0])
        const countLimit = 14 - less
        const expected = { count: Math.min(found.length, countLimit), last: found[countLimit - 1], locked: [] }
        expect(await count(world, ts, { countLimit, reverse })).toEqual(expected)
      }
    }
  })
  await fc.assert(property, { numRuns: ciOrHunt(8, 30) })
})

test("a count reads no long value, and a scan reads many with one call", async () => {
  const world = await makeTxnWorld()
  await write(world, 10, keysOf(300), "v".repeat(300))
  const spies = ["get", "getMany", "scan"].map((method) => spyOn(world.engine.latest, method))
  const calls = () => spies.map(({ mock }) => mock.calls.filter(([cf]) => cf === "default").length)
  expect((await count(world, 20)).count).toBe(300)
  expect(calls()).toEqual([0, 0, 0])
  expect(await world.scan(20)).toHaveLength(300)
  expect(calls()).toEqual([0, 1, 3])
})

test("a scan finds its long values among older and newer ones", async () => {
  const world = await makeTxnWorld()
  const keys = keysOf(600)
  const rounds = [() => true, (i) => i % 7 === 0, (i) => i > 200 && i < 400, (i) => i > 250 && i < 400]
  const valueOf = (i: number, round: number) => `${i} ${round} `.repeat(i % 5 === 0 ? 1 : 100)
  for (const [round, isWritten] of rounds.entries()) {
    const changes = Object.fromEntries(keys.flatMap((key, i) => (isWritten(i) ? [[key, valueOf(i, round)]] : [])))
    await world.prewrite(10 * round + 9, changes)
    await world.commit(10 * round + 9, 10 * round + 10, Object.keys(changes))
  }
  for (const last of rounds.keys()) {
    const roundOf = (i: number) => rounds.findLastIndex((isWritten, round) => round <= last && isWritten(i))
    const expected = keys.map((key, i) => `${key}=${valueOf(i, roundOf(i))}`)
    expect(await world.scan(10 * last + 10)).toEqual(expected)
    expect(await world.scan(10 * last + 10, { reverse: true })).toEqual(expected.toReversed())
  }
})

test("a count ends before a lock and names the next ones, unless their transaction is known", async () => {
  const world = await makeTxnWorld()
  await write(world, 10, ["a", "b", "d", "f"], "v")
  await world.prewrite(15, { c: "v", d: undefined, e: "v" })
  expect(await count(world, 20)).toEqual({ count: 2, last: "b", locked: ["c", "d", "e"] })
  expect(await count(world, 20, { reverse: true })).toEqual({ count: 1, last: "f", locked: ["e", "d", "c"] })
  expect(await count(world, 20, { startKey: bytes("c") })).toEqual({
    count: 0,
    last: undefined,
    locked: ["c", "d", "e"]
  })
  const knowing = (part) => count(world, 20, { context: { ...world.context(), ...part } })
  expect(await knowing({ resolvedLocks: [15n] })).toEqual({ count: 4, last: undefined, locked: [] })
  expect(await knowing({ committedLocks: [15n] })).toEqual({ count: 5, last: undefined, locked: [] })
  const isShown = (key: string) => !"bcde".includes(key)
  expect(await count(world, 20, {}, isShown)).toEqual({ count: 2, last: undefined, locked: [] })
})

test("the locks of a large committed transaction are counted in several requests", async () => {
  const world = await makeTxnWorld()
  const locksMax = countRowsMax / rowsPerLock
  await world.prewrite(15, Object.fromEntries(keysOf(locksMax + 10).map((key) => [key, "v"])))
  const context = { ...world.context(), committedLocks: [15n] }
  const first = await count(world, 20, { context })
  expect(first).toEqual({ count: locksMax, last: keyOf(locksMax - 1), locked: [] })
  expect((await count(world, 20, { context, startKey: bytes(`${first.last}\0`) })).count).toBe(10)
})

test("the work of a request is bounded, also among deleted keys, and its last key is never a hidden one", async () => {
  const world = await makeTxnWorld()
  const keys = keysOf(countRowsMax / 2 + 100)
  await write(world, 10, keys, "v")
  await write(world, 20, keys.slice(0, -1), undefined)
  const isShown = (key: string) => key >= keys.at(-2)
  expect(await count(world, 15, {}, isShown)).toEqual({ count: 1, last: keys.at(-2), locked: [] })
  for (const [ts, all] of [
    [15, keys.length],
    [30, 1]
  ]) {
    const first = await count(world, ts)
    expect(first.last).toBe(keyOf(countRowsMax / 2 - 1))
    const second = await count(world, ts, { startKey: bytes(`${first.last}\0`) })
    expect([first.count + second.count, second.last]).toEqual([all, undefined])
  }
}, 120_000)
