/** How much memory and CPU time the machine has left for tests. */
import { availableParallelism, cpus, freemem, totalmem } from "node:os"
import { setTimeout } from "node:timers/promises"

/** macOS counts its file cache as used, so it reports almost no free memory. A container can have a limit of its own. */
export const freeBytes = (limitBytes = process.constrainedMemory()): number =>
  Math.min(process.platform === "darwin" ? totalmem() / 2 : freemem(), limitBytes || totalmem())

export interface MemoryNeed {
  readonly workerBytes: number
  /** For the processes that run beside the workers. */
  readonly otherBytes: number
}

/** One worker for each core, as far as the free memory allows, and at least one. */
export const workerCount = (need: MemoryNeed, free = freeBytes(), cores = availableParallelism()): number =>
  Math.max(1, Math.min(cores, Math.floor((free - need.otherBytes) / need.workerBytes)))

const idleSampleMs = 5_000
const idleCoresMin = 0.7

const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0)

/** Watches the cores for some seconds. Always false in a container that may use only some of them. */
export const hasIdleCore = async (): Promise<boolean> => {
  const before = idleMs()
  await setTimeout(idleSampleMs)
  return cpus().length === availableParallelism() && idleMs() - before >= idleCoresMin * idleSampleMs
}
