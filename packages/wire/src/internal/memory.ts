/** How the setting `memory` becomes the sizes of caches and batches. `bench memory --only container` measures the result. */
import { Context } from "effect"
import { groupMemoryLimit, readSystemFile } from "./controlGroups.ts"

const mib = 1024 * 1024
/** An open database without data takes most of this. */
export const memoryBytesMin = 128 * mib
export const tooLittleText = `at least ${memoryBytesMin / mib}MiB, which the runtime, the code and the smallest caches need`
/** For the runtime, its heap, the code and the calls under way. */
const baseBytes = 208 * mib
/** A byte of a cache or a memtable costs several: its objects, their garbage, and the batches that grow with it. */
const costOfCache = 6
const cacheBytesMin = 4 * mib
export const usualCacheBytes = 96 * mib
/** Three replies with the largest value fit into it. */
const replyBytesBase = 24 * mib
/** Smaller batches save little, and each costs a sync or a request. */
const batchShareMin = 1 / 8

export interface MemoryPlan {
  /** For the caches and memtables of one store. */
  readonly cacheBytes: number
  /** Batches and queues have this share of their usual size. At most 1. */
  readonly batchShare: number
}

export const usualPlan: MemoryPlan = { cacheBytes: usualCacheBytes, batchShare: 1 }

export const planFor = (memoryBytes: number): MemoryPlan => {
  const cacheBytes = Math.max(cacheBytesMin, Math.floor((memoryBytes - baseBytes) / costOfCache / mib) * mib)
  return { cacheBytes, batchShare: Math.min(1, Math.max(batchShareMin, cacheBytes / usualCacheBytes)) }
}

/**
 * Node's `constrainedMemory` reads only the process's own control group, but a systemd slice or a task of several
 * containers has its limit on a parent. Without a limit, it is 2^64, 0 or undefined in Node, and the machine's memory in Bun.
 */
const memoryLimit = (): number => {
  // Deno could prompt for the permission to read the files.
  const ofGroups =
    process.versions?.["deno"] === undefined ? groupMemoryLimit(readSystemFile) : Number.POSITIVE_INFINITY
  return Math.min(process.constrainedMemory?.() || Number.POSITIVE_INFINITY, ofGroups)
}

/**
 * The plan without a setting. A limit only lowers the usual sizes, because the rest of a large container is its application's.
 * It is never refused: it may be a soft one.
 */
export const containerPlan = (processes = 1, limitBytes = memoryLimit()): MemoryPlan => {
  const plan = limitBytes ? planFor(limitBytes / processes) : usualPlan
  return plan.cacheBytes < usualCacheBytes ? plan : usualPlan
}

/** The plan of this process. Whatever reads the setting provides it. */
export const Memory = Context.Reference<MemoryPlan>("@reefkv/wire/Memory", { defaultValue: () => usualPlan })

/** The budget for replies: 32 MiB at a setting of 256 MiB, and 120 MiB without a setting. See ReplyMemory.ts. */
export const replyBytesOf = ({ cacheBytes }: MemoryPlan): number => replyBytesBase + cacheBytes

export const batchSize = ({ batchShare }: MemoryPlan, usualSize: number): number => Math.ceil(usualSize * batchShare)
