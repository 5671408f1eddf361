/** The header's rates and the heat map, in virtual time. Heartbeats arrive when a store with default settings sends them. */
import { describe, expect, test } from "bun:test"
import type { RegionStatus } from "@reefkv/scheduler"
import { Traffic } from "../../src/dashboard/Traffic.ts"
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
    const { id = 1, from = "", to = "", replaced = [], ...part } = more
    at(time)
    const intervalSeconds = Math.floor(time) - Math.floor(regions.get(id)?.second ?? 0)
    const status = regionStatus(id, from, to, { keysWritten, intervalSeconds, ...part })
    for (const old of replaced) if (old !== 1) regions.delete(old)
    regions.set(id, { status, second })
    traffic.onRegion(status, replaced)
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

  test("heartbeats in quick succession are measured together", () => {
    const { beat, header } = start()
    beat(0.25, 1_000)
    expect(header()).toBe(0)
    beat(1, 0)
    expect(header()).toBe(1_000)
  })
})
