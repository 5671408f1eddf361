/** The key `storage.memory`, and the keys whose defaults are derived from it. */
import { defaultStoreConfig, type StoreConfig } from "@reefkv/core"
import { batchSize, containerPlan, type MemoryPlan, memoryBytesMin, planFor, tooLittleText } from "@reefkv/wire"
import { parseSize } from "@reefkv/wire/parseSize"
import { Schema } from "effect"
import { type Given, type Key, missingUnitFor, readBy } from "./key.ts"

/** Defines the key. Its value is a number of bytes, or 0 for `auto`. */
export const memoryKey = (doc: string): Key<number> => ({
  ...readBy(`auto, or a size such as "256MiB" of ${tooLittleText}`, "auto", doc, Schema.Number, (written) => {
    if (written.toLowerCase() === "auto") return 0
    const bytes = parseSize(written, "B")
    return bytes !== undefined && bytes >= memoryBytesMin ? bytes : undefined
  }),
  missingUnit: missingUnitFor(memoryBytesMin)
})

/** Returns the memory plan for one process, when `processes` processes share `storage.memory`. */
export const planOfMemory = (memoryBytes: number, processes = 1): MemoryPlan =>
  memoryBytes === 0 ? containerPlan(processes) : planFor(memoryBytes / processes)

export const planOfKeys = (all: Readonly<Record<string, Given>>): MemoryPlan =>
  planOfMemory(Number(all.storage?.memory ?? 0), Math.max(1, Number(all.node?.stores ?? 1)))

const queues = ["openWritesMaxBytes", "maxUncommittedBytes", "maxCommittedBytesPerReady"] as const

/**
 * Lowers the queue limits that the user has not set, to fit the memory plan. Each queue keeps room for the largest Raft
 * entry.
 */
export const withinMemory = (config: StoreConfig, given: Partial<StoreConfig>, plan: MemoryPlan): StoreConfig => {
  const fitting = { ...config }
  for (const name of queues) {
    const usual = defaultStoreConfig[name]
    fitting[name] = given[name] ?? Math.min(usual, Math.max(batchSize(plan, usual), config.raftEntryMaxBytes))
  }
  return fitting
}
