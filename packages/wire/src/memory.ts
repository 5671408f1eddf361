/**
 * Derives the sizes of caches and batches from the setting `memory`. `bench memory --only container` measures the
 * result.
 */
import { Context } from "effect"
import { groupMemoryLimit, readSystemFile } from "./controlGroups.ts"

const mib = 1024 * 1024
/** The smallest allowed value of the setting. An open database without data already takes most of this. */
export const memoryBytesMin = 128 * mib
export const tooLittleText = `at least ${memoryBytesMin / mib}MiB, which the runtime, the code and the smallest caches need`
/** The memory set aside for the runtime, its heap, the code and the calls in progress. */
const baseBytes = 208 * mib
/**
 * The total memory that each byte of a cache or memtable costs. It includes their objects and garbage, and the batches,
 * which are sized in proportion.
 */
const costOfCache = 6
const cacheBytesMin = 4 * mib
export const usualCacheBytes = 96 * mib
/** The fixed part of the memory budget for replies. It holds three replies with the largest value. */
const replyBytesBase = 24 * mib
/**
 * The lower limit of `batchShare`. Smaller batches would save little memory, and each batch costs a sync or a request.
 */
const batchShareMin = 1 / 8

export interface MemoryPlan {
  /** The memory for the caches and memtables of one store. */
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
 * Returns the memory limit of this process. It also reads the parent control groups, where a systemd slice or a task of
 * several containers has its limit, because Node's `constrainedMemory` reads only the process's own group. Without a
 * limit, `constrainedMemory` is 2^64, 0 or undefined in Node, and the machine's memory in Bun.
 */
const memoryLimit = (): number => {
  // Do not read the files in Deno, which could prompt for permission.
  const ofGroups =
    process.versions?.["deno"] === undefined ? groupMemoryLimit(readSystemFile) : Number.POSITIVE_INFINITY
  return Math.min(process.constrainedMemory?.() || Number.POSITIVE_INFINITY, ofGroups)
}

/**
 * Returns the plan for when `memory` is not set, based on the container's limit. The limit can only lower the usual
 * sizes, because the rest of a large container belongs to the application. A very low limit is not an error, because it
 * may be a soft limit.
 */
export const containerPlan = (processes = 1, limitBytes = memoryLimit()): MemoryPlan => {
  const plan = limitBytes ? planFor(limitBytes / processes) : usualPlan
  return plan.cacheBytes < usualCacheBytes ? plan : usualPlan
}

/** The memory plan of this process. The code that reads the setting `memory` provides it. */
export const Memory = Context.Reference<MemoryPlan>("@reefkv/wire/Memory", { defaultValue: () => usualPlan })

/** The budget for replies: 32 MiB at a setting of 256 MiB, and 120 MiB without a setting. See ReplyMemory.ts. */
export const replyBytesOf = ({ cacheBytes }: MemoryPlan): number => replyBytesBase + cacheBytes

export const batchSize = ({ batchShare }: MemoryPlan, usualSize: number): number => Math.ceil(usualSize * batchShare)
