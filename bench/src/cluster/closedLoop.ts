/** A closed loop on one system: a fixed number of operations runs at any time, and each answer starts the next operation. */
import { cpuSeconds } from "../process/procfs.ts"
import type { Done } from "./Target.ts"

export interface LoopShape {
  /** Number of operations that run at the same time. */
  readonly callers: number
  readonly seconds: number
  readonly keysPerCall: number
}

/** Latencies are measured by the client, for a whole operation; a batch is one operation. */
export interface LoadResult {
  /** Keys written or read per second. */
  readonly keysPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly errors: number
  /** CPU time of the servers per key. */
  readonly serverCpuMicros: number
  /** CPU time of this process per key. */
  readonly clientCpuMicros: number
}

export const closedLoop = (
  pids: ReadonlyArray<number>,
  { callers, keysPerCall, seconds }: LoopShape,
  issue: (done: Done) => void
): Promise<LoadResult> => {
  const latencies: Array<number> = []
  let errors = 0
  let running = callers
  const serverBefore = cpuSeconds(pids)
  const clientBefore = process.cpuUsage()
  const startedMs = performance.now()
  const endMs = startedMs + seconds * 1000
  return new Promise((resolve) => {
    const finish = (): void => {
      const elapsed = (performance.now() - startedMs) / 1000
      const keys = latencies.length * keysPerCall
      const client = process.cpuUsage(clientBefore)
      latencies.sort((a, b) => a - b)
      resolve({
        keysPerSecond: keys / elapsed,
        p50Ms: quantile(latencies, 0.5),
        p99Ms: quantile(latencies, 0.99),
        errors,
        serverCpuMicros: ((cpuSeconds(pids) - serverBefore) * 1e6) / Math.max(1, keys),
        clientCpuMicros: (client.user + client.system) / Math.max(1, keys)
      })
    }
    const next = (): void => {
      const sentMs = performance.now()
      // Even the shortest round has a result.
      if (sentMs >= endMs && latencies.length + errors > 0) {
        running--
        if (running === 0) finish()
        return
      }
      issue((ok) => {
        if (ok) latencies.push(performance.now() - sentMs)
        else errors++
        next()
      })
    }
    for (let i = 0; i < callers; i++) next()
  })
}

const quantile = (sorted: ReadonlyArray<number>, q: number): number =>
  sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * q))] ?? Number.NaN

export const median = (values: ReadonlyArray<number>): number => {
  const sorted = [...values].sort((a, b) => a - b)
  const middle = Math.floor(sorted.length / 2)
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2
}
