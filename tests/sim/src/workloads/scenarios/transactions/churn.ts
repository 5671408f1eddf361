/**
 * Checks that storage stays bounded when the live data has a constant size but keeps moving to new keys. Each simulated
 * "day" writes a new range, deletes an old range, and overwrites one key. A day lasts 1.5 virtual seconds. The GC life
 * time and the pause between a split and a merge are shorter than a day.
 */

import type { Transaction } from "@reefkv/client"
import { type ColumnFamily, columnFamilies, type ReadView } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import type { RunningStore } from "@reefkv/sim"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenario, Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting, textOfValue } from "./transacting.ts"

const dayMs = 1_500
const week = 7
const keptDays = 3
const transactionsPerDay = 4
const keysPerTransaction = 10
const value = "x".repeat(100)

const measures = ["regions", "dataBytes", "logEntries", "schedulerBytes", "recordBytes"] as const
type Sizes = Readonly<Record<(typeof measures)[number], number>>
/** The allowed ratio between the largest size in the last week and the largest size in the first week. */
const growthMax = 1.5
/** The allowed growth per merge, because a store keeps a tombstone for each region that has merged into another. */
const tombstoneBytesMax = 200
/**
 * The key prefix of the etcd revision history, which is excluded from the sizes. The history grows with each safe point
 * up to `historyRevisionsMax`, and a run never reaches that limit.
 */
const etcdHistory = "scheduler/etcd/revision/"

const keysOf = (day: number, part: number): ReadonlyArray<string> =>
  Array.from({ length: keysPerTransaction }, (_, i) => `day/${String(day).padStart(3, "0")}/${part}${i}`)

const bytesIn = (view: ReadView, counts: (cf: ColumnFamily, key: Uint8Array) => boolean): number => {
  let bytes = 0
  for (const cf of columnFamilies) {
    view.scan(cf, { start: EMPTY, end: EMPTY, limit: Number.MAX_SAFE_INTEGER }, (key, found) => {
      if (counts(cf, key)) bytes += key.length + found.length
    })
  }
  return bytes
}

const sizesOf = (s: Steps): Sizes => {
  const { cluster } = s
  const running = s.stores.flatMap((store) => store.running ?? [])
  s.assert(running.length === s.stores.length, "a store has ended")
  const largest = (size: (store: RunningStore) => number): number => Math.max(...running.map(size))
  const scheduler = makeMemoryEngine({ disk: cluster.scheduler.disk.disk.fork() })
  return {
    regions: cluster.knownRegions().length,
    dataBytes: largest(({ engine }) => bytesIn(engine.latest, (cf) => cf !== "raft")),
    logEntries: largest(({ raftLog }) => raftLog.stats().entries),
    schedulerBytes: bytesIn(scheduler.latest, (_, key) => !textOfValue(key).startsWith(etcdHistory)),
    recordBytes: largest(({ engine }) => bytesIn(engine.latest, (cf) => cf === "raft"))
  }
}

const churnFor = (days: number): Scenario => ({
  what: `after ${days} days of new and deleted ranges, the regions and bytes are those of the first week, besides tombstones`,
  options: {
    store: { regionMaxBytes: 6_000, regionSplitBytes: 4_000, logGcThreshold: 10 },
    // Set the threshold for hot regions out of reach, because a hot region is not merged.
    scheduler: { gcLifeTimeMs: 500, splitMergeIntervalMs: 1_000, hotRegionKeyRate: 100_000 }
  },
  plot: (s) => {
    s.haltScheduling(false)
    const t = new Transacting(s)
    const process = t.process()
    const dailySizes = Array.from({ length: days }, (_, day) => {
      const endMs = s.world.nowMs + dayMs
      for (let part = 0; part < transactionsPerDay; part++) {
        const write = (txn: Transaction) =>
          Effect.sync(() => {
            for (const key of keysOf(day, part)) txn.put(key, value)
            if (day >= keptDays) for (const key of keysOf(day - keptDays, part)) txn.delete(key)
            txn.put("today", String(day))
          })
        t.do(`the writes of day ${day}`, (client) => client.transaction(write), process)
      }
      s.forMs(Math.max(0, endMs - s.world.nowMs))
      return sizesOf(s)
    })
    const merges = s.cluster.merges.committed
    for (const name of measures) {
      const first = Math.max(...dailySizes.slice(0, week).map((sizes) => sizes[name]))
      const last = Math.max(...dailySizes.slice(-week).map((sizes) => sizes[name]))
      const sizes = `${name}: ${first} in the first week, ${last} in the last, after ${merges} merges`
      s.world.log(sizes)
      s.assert(last <= first * growthMax + (name === "recordBytes" ? merges * tombstoneBytesMax : 0), sizes)
    }
    s.assert(merges >= days / 2, `only ${merges} merges in ${days} days`)
    for (let day = days - keptDays - 1; day < days; day++) {
      const wanted = day < days - keptDays ? "" : value
      const keys = Array.from({ length: transactionsPerDay }, (_, part) => keysOf(day, part)).flat()
      s.assert(
        t.read(...keys).every((found) => found === wanted),
        `the keys of day ${day} are wrong`
      )
    }
  }
})

export const churn: Scenarios = { "gc/three-weeks-of-churn": churnFor(3 * week) }
/** A year of churn. It is listed separately because it is too slow to run for every change. */
export const longChurn: Scenarios = { year: churnFor(365) }
