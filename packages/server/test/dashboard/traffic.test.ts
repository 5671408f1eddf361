/** The header's rates and the heat map, in virtual time. Heartbeats arrive when a store with default settings sends them. */
import { describe, expect, test } from "bun:test"
import type { RegionStatus } from "@reefkv/scheduler"
import { idleMetersMax, recentRegionsMax, Traffic } from "../../src/dashboard/Traffic.ts"
import { regionStatus } from "./rows.ts"

const startMs = 15_000_000
const sum = (values: ReadonlyArray<number>): number => Math.round(values.reduce((a, b) => a + b, 0))
const times = (count: number, value: number): Array<number> => new Array(count).fill(value)

/** Region 1 has all keys, and has reported at second 0. */
const start = () => {
  let second = 0
  const traffic = new Traffic(() => startMs + second * 1_000)
  const regions = new Map<number, { status: RegionStatus; second: number }>()
  const at = (time: number) => {
    second = time
  }
  const beat = (time: number, keysWritten: number, more = {}) => {
    const { id = 1, from = "", to = "", replaced = [], hasSameLeader = false, ...part } = more
    at(time)
    const intervalSeconds = Math.floor(time) - Math.floor(regions.get(id)?.second ?? 0)
    const status = regionStatus(id, from, to, { keysWritten, intervalSeconds, ...part })
    const before = regions.get(id)?.status.region
    const isSameRange = `${before?.startKey} ${before?.endKey}` === `${status.region.startKey} ${status.region.endKey}`
    status.region.regionEpoch.version = (before?.regionEpoch.version ?? 1) + (isSameRange ? 0 : 1)
    for (const old of replaced) if (old !== 1) regions.delete(old)
    regions.set(id, { status, second })
    traffic.onRegion(status, replaced, hasSameLeader)
  }
  beat(0, 0)
  return {
    traffic,
    at,
    beat,
    header: () => sum([...regions.values()].map(({ status }) => traffic.withRates(status).writeKeysRate)),
    /** The writes in each second since the first one. */
    columns: () => traffic.heat("writes", 5).values.map(sum)
  }
}

describe("traffic", () => {
  test("a load is shown when it ran, although the heartbeats before and after it cover quiet seconds", () => {
    const { at, beat, columns, header, traffic } = start()
    beat(8, 2_000)
    expect(header()).toBe(1_000)
    expect(traffic.heat("writes", 5).times[0]).toBe(startMs + 6_000)
    beat(10, 2_000)
    at(11)
    expect([header(), columns()]).toEqual([1_000, times(5, 1_000)])
    expect(traffic.takeExpired()).toEqual([])

    // The load has ended at second 11. The region is quiet, so its next heartbeat is the regular one.
    at(14)
    expect([header(), columns().at(-1)]).toEqual([0, 0])
    expect([traffic.takeExpired(), traffic.takeExpired()]).toEqual([[1], []])
    beat(20, 1_000)
    expect([header(), columns()]).toEqual([0, [...times(4, 1_000), 500, 500, ...times(8, 0)]])
    expect(sum(traffic.heat("writes", 60).values.map(([rate], i) => rate * [15, 5][i]))).toBeCloseTo(5_000, -1)
  })

  test("the writes that a new leader applied as a follower are not counted again", () => {
    const { beat, columns, header } = start()
    beat(2, 100_000)
    beat(4, 0)
    const next = { term: 7, leader: { id: 11, storeId: 2 } }
    beat(14, 100_000, { ...next, intervalSeconds: 14 })
    expect([header(), columns()]).toEqual([0, [50_000, 50_000, ...times(12, 0)]])
    beat(16, 4, next)
    expect([header(), columns().at(-1)]).toEqual([2, 2])
  })

  test("a load that continues under a new leader keeps its rate", () => {
    const { beat, header } = start()
    beat(2, 2_000)
    beat(3, 90_000, { term: 7 })
    expect(header()).toBe(1_000)
    beat(5, 2_000, { term: 7 })
    expect(header()).toBe(1_000)
  })

  test("the first heartbeat that a scheduler receives is not counted, because its leader may be new", () => {
    const { beat, columns, header } = start()
    beat(5, 90_000, { id: 2 })
    expect([header(), columns()]).toEqual([0, []])
  })

  test("the writes before a split belong to the whole range", () => {
    const { beat, header, traffic } = start()
    beat(2, 0, { id: 2, to: "m", replaced: [1] })
    beat(2, 4_000, { from: "m" })
    beat(4, 0, { id: 2, to: "m" })
    beat(4, 600, { from: "m" })
    const { bounds, values } = traffic.heat("writes", 5)
    expect(bounds).toEqual(["", "m", ""])
    expect(values).toEqual([
      [1_000, 1_000],
      [1_000, 1_000],
      [0, 300],
      [0, 300]
    ])
    expect(header()).toBe(300)
  })

  test("a split within a second does not squeeze the earlier writes into the first piece", () => {
    const { beat, traffic } = start()
    beat(1.5, 0, { id: 2, to: "m", replaced: [1] })
    beat(1.5, 3_000, { from: "m" })
    beat(3, 150, { from: "m" })
    expect(traffic.heat("writes", 5).values[1]).toEqual([500, 550])
  })

  test("a merged region's rate ends with the merge", () => {
    const { at, beat, columns, header } = start()
    beat(0, 0, { id: 2, to: "m", replaced: [1] })
    beat(0, 0, { from: "m" })
    beat(2, 100, { id: 2, to: "m" })
    beat(2, 20, { replaced: [2] })
    at(4)
    expect([header(), columns()]).toEqual([10, [60, 60, 10, 10]])
  })

  test("a quiet region keeps its rate between heartbeats, and loses it when its store dies", () => {
    const { at, beat, columns, header } = start()
    beat(10, 50)
    at(20)
    expect([header(), columns()]).toEqual([5, times(20, 5)])
    at(22)
    expect([header(), columns()]).toEqual([0, [...times(10, 5), ...times(12, 0)]])
  })

  test.each([6, 60])("a steady load is steady if its store reports only every %d seconds", (seconds) => {
    const { at, beat, columns, header } = start()
    for (const i of [1, 2, 3]) beat(i * seconds, 1_000 * seconds)
    at(4 * seconds)
    expect([header(), columns().slice(-3 * seconds)]).toEqual([1_000, times(3 * seconds, 1_000)])
  })

  /** The header at each second, while the heartbeats arrive. They are given as the keys written, by second. */
  const headers = (keys: Record<number, number>, seconds: number, more = (_second: number) => ({})) => {
    const { at, beat, columns, header, traffic } = start()
    const rates = Array.from({ length: seconds + 1 }, (_, second) => {
      at(second)
      if (second in keys) beat(second, keys[second], more(second))
      const before = header()
      traffic.takeExpired()
      expect(header()).toBe(before)
      return before
    })
    return { rates, columns: columns() }
  }

  test("a small load remains in the header and in the heat map when a big one has ended", () => {
    const { columns, rates } = headers({ 10: 50, 18: 2_040, 20: 2_010, 30: 1_050, 40: 50 }, 40)
    expect(rates.slice(10)).toEqual([...times(8, 5), ...times(6, 1_005), ...times(17, 5)])
    expect(columns).toEqual([...times(16, 5), ...times(4, 1_005), 505, 505, ...times(18, 5)])
  })

  test("a small load that began during a big one is shown from its first heartbeat", () => {
    expect(headers({ 2: 2_000, 12: 50 }, 21).rates.slice(12)).toEqual(times(10, 5))
  })

  test("a small load that has ended does not return after a big one", () => {
    const { rates } = headers({ 10: 50, 12: 0, 14: 2_000 }, 22)
    expect(rates.slice(12)).toEqual([0, 0, ...times(4, 1_000), ...times(5, 0)])
  })

  test("a load near the rate from which a store reports often never shows as 0", () => {
    const { rates } = headers({ 10: 950, 16: 630, 18: 210, 28: 950 }, 37)
    expect(rates.slice(10)).toEqual([...times(6, 95), ...times(12, 105), ...times(10, 95)])
  })

  test("a small load does not drop to 0 at a heartbeat between two writes, but when it has ended", () => {
    const { rates } = headers({ 2: 1, 4: 0, 6: 2, 8: 0, 10: 0, 12: 0, 14: 0, 16: 0 }, 16)
    expect(rates.slice(2)).toEqual([...times(14, 1), 0])
  })

  test("a small load lasts until the second heartbeat of a new leader, and an expired load does not return", () => {
    const newTerm = (second: number) => (second > 10 ? { term: 7 } : {})
    expect(headers({ 10: 50, 19: 95, 29: 50 }, 29, newTerm).rates.slice(10)).toEqual(times(20, 5))
    expect(headers({ 10: 50, 30: 95 }, 35, newTerm).rates.slice(22)).toEqual(times(14, 0))
  })

  test("with many active regions the last five minutes have coarse columns, until those have passed", () => {
    const { at, beat, traffic } = start()
    const columnSeconds = () => {
      const [first, second] = traffic.heat("writes", 5).times
      return (second - first) / 1_000
    }
    const beatAll = (second: number, count: number, keys: number) => {
      for (let id = 2; id < 2 + count; id++)
        beat(second, keys, { id, from: `${id}`, to: `${id}!`, hasSameLeader: true })
    }
    beatAll(10, recentRegionsMax, 10)
    beatAll(20, recentRegionsMax, 10)
    expect(columnSeconds()).toBe(1)
    beatAll(30, 2 * recentRegionsMax, 10)
    expect(columnSeconds()).toBe(15)
    beatAll(40, 2 * recentRegionsMax, 0)
    beatAll(320, 1, 10)
    expect(columnSeconds()).toBe(15)
    at(331)
    expect(columnSeconds()).toBe(1)
  })

  test("with thousands of active regions the newest column agrees with the header", () => {
    const { at, beat, columns, header } = start()
    for (let id = 2; id < 2_002; id++)
      beat(10, id === 700 ? 900 : 10, { id, from: `${id}`, to: `${id}!`, hasSameLeader: true })
    at(19)
    expect(header()).toBe(2_089)
    expect(Math.abs(columns().at(-1) - 2_089)).toBeLessThan(20)
  })

  test("among many idle regions a single heartbeat with writes is counted, unless its leader is new", () => {
    const { beat, header, traffic } = start()
    for (let id = 2; id < 2 * idleMetersMax; id++) beat(0, 0, { id })
    expect(traffic.meters.size).toBeLessThanOrEqual(idleMetersMax)
    beat(10, 50, { id: 2_000, hasSameLeader: true })
    beat(10, 900, { id: 2_001 })
    expect(header()).toBe(5)
  })

  test("a burst before a quick heartbeat is not shown as the rate of the following seconds", () => {
    const { beat, columns, header } = start()
    beat(0.5, 400)
    beat(3, 5)
    expect([header(), columns()]).toEqual([2, [401, 2, 2]])
  })

  test("an expired rate does not return with a new leader, although no page has called takeExpired", () => {
    const { beat, header } = start()
    beat(10, 50)
    beat(30, 95, { term: 7 })
    expect(header()).toBe(0)
  })

  test("a single write is shown until a quiet interval has passed without one", () => {
    const { beat, traffic } = start()
    const rate = () => traffic.withRates(regionStatus(1, "", "")).writeKeysRate
    beat(10, 1)
    expect(rate()).toBe(0.1)
    beat(20, 0)
    expect(rate()).toBe(0)
  })

  test("the meters of many regions are dropped when their traffic has ended", () => {
    const { beat, traffic } = start()
    for (const second of [10, 20, 30])
      for (let id = 2; id < 2 * idleMetersMax; id++) beat(second, second === 10 ? 5 : 0, { id, hasSameLeader: true })
    expect(traffic.meters.size).toBeLessThanOrEqual(idleMetersMax)
  })

  test("heartbeats in quick succession are measured together", () => {
    const { beat, header } = start()
    beat(0.25, 1_000)
    expect(header()).toBe(0)
    beat(1, 0)
    expect(header()).toBe(1_000)
  })
})
