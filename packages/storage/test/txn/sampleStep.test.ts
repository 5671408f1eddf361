/** KvScan with `sampleStep` returns the first of every so many live keys, as TiKV does. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { kvScan } from "../../src/txn/scan.ts"
import { makeTxnWorld } from "../support/txns.ts"

const write = async (world, ts: number, keys: ReadonlyArray<string>, value: string | undefined) => {
  expect((await world.prewrite(ts - 1, Object.fromEntries(keys.map((key) => [key, value])))).errors).toEqual([])
  expect((await world.commit(ts - 1, ts, keys)).error).toBeUndefined()
}

test("a sample is the same in slices, from blocks, in both directions, without values and as a count", async () => {
  let summarized = 0
  const world = await makeTxnWorld({ scanSliceEntries: 50, onSummarized: () => summarized++ })
  const keys = Array.from({ length: 400 }, (_, i) => `k${1_000 + i}`)
  const isLive = (_: string, i: number) => i < 20 || i % 9 === 0
  const value = "v".repeat(300)
  await write(world, 10, keys, value)
  await write(
    world,
    20,
    keys.filter((key, i) => !isLive(key, i)),
    undefined
  )
  for (const sampleStep of [0, 1, 2, 7, 2 ** 32 - 1]) {
    for (const reverse of [false, true]) {
      const live = reverse ? keys.filter(isLive).reverse() : keys.filter(isLive)
      for (const limit of [3, 1_000]) {
        const sample = live.filter((_, i) => i % (sampleStep || 1) === 0).slice(0, limit)
        const part = { sampleStep, reverse, limit }
        expect(await world.scan(30, part)).toEqual(sample.map((key) => `${key}=${value}`))
        expect(await world.scan(30, { ...part, keyOnly: true })).toEqual(sample.map((key) => `${key}=`))
        const count = kvrpcpb.ScanRequest.create({ ...part, context: world.context(), version: 30n, countLimit: limit })
        expect((await world.call(kvScan, count)).counted.count).toBe(sample.length)
      }
    }
  }
  expect(summarized).toBeGreaterThan(0)
  await world.close()
})

test("every locked key is reported, and takes a place in the sample only if its commit is known", async () => {
  const world = await makeTxnWorld()
  await write(world, 10, ["a", "c", "d", "e"], "old")
  await world.prewrite(15, { b: "new" })
  expect(await world.scan(30, { sampleStep: 2 })).toEqual(["a=old", "error", "d=old"])
  const context = { ...world.context(), committedLocks: [15n] }
  expect(await world.scan(30, { sampleStep: 2, context })).toEqual(["a=old", "c=old", "e=old"])
  await world.prewrite(16, { c: undefined })
  const withDelete = { ...context, committedLocks: [15n, 16n] }
  expect(await world.scan(30, { sampleStep: 2, context: withDelete })).toEqual(["a=old", "d=old"])
  await world.close()
})
