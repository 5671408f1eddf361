/** Scans seek past versions and jump over deleted keys, and return the same as if they had read them. */

import { expect, spyOn, test } from "bun:test"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { ReplyPairs } from "../../src/mvcc/ReplyPairs.ts"
import { readOf } from "../../src/mvcc/read.ts"
import { ScanWalk } from "../../src/mvcc/ScanWalk.ts"
import { BlockSummary } from "../../src/mvcc/summary/BlockSummary.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const keyOf = (i: number) => `k${1000 + i}`
const keysOf = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => keyOf(from + i))

/** Commits at `ts`. Undefined deletes. */
const write = async (world: TxnWorld, ts: number, keys: ReadonlyArray<string>, value: string | undefined) => {
  expect((await world.prewrite(ts - 1, Object.fromEntries(keys.map((key) => [key, value])))).errors).toEqual([])
  expect((await world.commit(ts - 1, ts, keys)).error).toBeUndefined()
}

const rowsRead = async (world: TxnWorld, scan: () => Promise<unknown>): Promise<number> => {
  const spy = spyOn(world.router, "onKeysRead")
  await scan()
  const rows = spy.mock.calls.reduce((sum, [, keys]) => sum + keys, 0)
  spy.mockRestore()
  return rows
}

/** What a scan at 600 asks of the engine. */
const walkAll = (world: TxnWorld, reverse: boolean) => {
  const asked = { calls: 0, rows: 0 }
  const { latest } = world.engine
  const view = {
    get: latest.get.bind(latest),
    getMany: latest.getMany.bind(latest),
    scan: (cf, options, visit) => {
      asked.calls++
      asked.rows += Math.min(options.limit, 128)
      latest.scan(cf, options, visit)
    }
  }
  const reply = new ReplyPairs(new ReplyBudget(1e6))
  const all = { start: bytes(""), end: bytes("") }
  const options = { reverse, keyOnly: false, limit: 1_000 }
  const walk = new ScanWalk(readOf(undefined, 600n), all, options, reply, new BlockSummary().forScan(1))
  while (!walk.over) walk.step(view, 512)
  return { ...asked, pairs: reply.pairs.length }
}

for (const reverse of [false, true]) {
  const direction = reverse ? "backwards" : "forwards"

  test(`${direction}, the engine is asked for a few rows of each key with many versions, and for many of the other keys`, async () => {
    const world = await makeTxnWorld()
    for (let round = 1; round <= 40; round++) await write(world, round * 10, keysOf(200, 300), `${round}`)
    await write(world, 500, [...keysOf(0, 200), ...keysOf(300, 500)], "once")
    const asked = walkAll(world, reverse)
    expect(asked.pairs).toBe(500)
    expect(asked.rows).toBeLessThan(1_200)
    expect(asked.calls).toBeLessThan(230)
    expect((await world.scan(205, { reverse }))[50]).toEndWith("=20")
    await world.close()
  })

  test(`${direction}, a key with many versions among keys with a few does not make the scan seek each of them`, async () => {
    const world = await makeTxnWorld()
    const hot = [50, 150, 250].map(keyOf)
    for (let round = 1; round <= 40; round++) await write(world, round * 10, round <= 3 ? keysOf(0, 300) : hot, "v")
    const asked = walkAll(world, reverse)
    expect(asked.pairs).toBe(300)
    expect(asked.calls).toBeLessThan(20)
    await world.close()
  })

  test(`${direction}, a page reads only its own part of the locks that it ignores`, async () => {
    const world = await makeTxnWorld()
    await write(world, 10, keysOf(0, 3_000), "old")
    await world.prewrite(700, Object.fromEntries(keysOf(0, 3_000).map((key) => [key, "later"])))
    // The lock that blocks is beyond those that the first step reads.
    const blocking = keyOf(reverse ? 1_900 : 1_100)
    await world.prewrite(20, { [`${blocking}+`]: "earlier" })
    const spy = spyOn(world.engine.latest, "scan")
    expect(walkAll(world, reverse).pairs).toBe(1_000)
    expect(spy.mock.calls.filter(([cf]) => cf === "lock").length).toBe(16)
    spy.mockRestore()
    const found = await world.scan(600, { reverse, limit: 1_200 })
    expect(found.findIndex((pair) => !pair.endsWith("=old"))).toBe(reverse ? 1_099 : 1_101)
    await world.close()
  })

  test(`${direction}, deleted keys are read once, also when keys among them come and go`, async () => {
    const world = await makeTxnWorld()
    await write(world, 10, keysOf(0, 1_000), "v")
    await write(world, 20, keysOf(0, 1_000), undefined)
    expect(await rowsRead(world, () => world.scan(30, { reverse }))).toBeGreaterThan(1_000)
    for (let i = 1; i <= 100; i++) {
      const key = `${keyOf(i * 7)}+`
      await write(world, i * 100, [key], "new")
      const scan = async () => expect(await world.scan(i * 100 + 1, { reverse })).toEqual([`${key}=new`])
      // Each jump counts as a row.
      expect(await rowsRead(world, scan)).toBeLessThan(80)
      await write(world, i * 100 + 10, [key], undefined)
    }
    expect(await world.scan(15, { reverse })).toHaveLength(1_000)
    await world.prewrite(20_000, { [keyOf(500)]: "locked" })
    expect(await world.scan(20_001, { reverse })).toEqual(["error"])
    await world.close()
  })

  test(`${direction}, a key that is written while a scan passes its old state is not hidden from later scans`, async () => {
    const world = await makeTxnWorld({ scanSliceEntries: 40 })
    await write(world, 10, keysOf(0, 300), "v")
    await write(world, 20, keysOf(0, 300), undefined)
    const slow = world.scan(30, { reverse })
    await write(world, 40, [keyOf(150)], "new")
    expect(world.storage.stats().slicedReads).toBe(1)
    expect(await slow).toEqual([])
    expect(await world.scan(50, { reverse })).toEqual([`${keyOf(150)}=new`])
    await world.close()
  })
}

for (const [at, seed] of seedRange(3).entries()) {
  test(`scans of any range, direction and timestamp agree with a model, while writes go on (seed ${seed})`, async () => {
    let state = seed * 7919
    const below = (n: number) => {
      state = (state * 48271) % 2147483647
      return state % n
    }
    const world = await makeTxnWorld({ scanSliceEntries: [3, 50, 512][at]! })
    const states = [new Map<string, string>()]
    const running: Array<Promise<void>> = []
    for (let round = 1; round <= 150; round++) {
      const from = below(120)
      const isDelete = below(2) === 0
      const keys = keysOf(from, Math.min(120, from + 1 + below(isDelete ? 90 : below(5) === 0 ? 60 : 2)))
      await write(world, round * 10, keys, isDelete ? undefined : `${round}`)
      const next = new Map(states.at(-1))
      for (const key of keys) isDelete ? next.delete(key) : next.set(key, `${round}`)
      states.push(next)
      for (let i = 0; i < 2; i++) {
        const at = below(3) === 0 ? below(round + 1) : round
        const [low, high] = below(2) === 0 ? ["", ""] : [keyOf(below(60)), keyOf(60 + below(60))]
        const [reverse, limit] = [below(2) === 0, below(2) === 0 ? 1_000 : 1 + below(3)]
        const rows = [...states[at]!]
          .filter(([key]) => key >= low && (high === "" || key < high))
          .map((row) => row.join("="))
          .sort()
        const [startKey, endKey] = (reverse ? [high, low] : [low, high]).map(bytes)
        const scan = world.scan(at * 10 + 1, { startKey, endKey, reverse, limit })
        running.push(scan.then((found) => expect(found).toEqual((reverse ? rows.reverse() : rows).slice(0, limit))))
      }
      if (below(3) === 0) await Promise.all(running.splice(0))
    }
    await Promise.all(running)
    await world.close()
  })
}
