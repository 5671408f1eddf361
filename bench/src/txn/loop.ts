/** Calls an operation from several callers for some seconds, and counts the CPU time of the servers. */
import { cpuSeconds } from "../process/procfs.ts"

export interface Round {
  /** Operations per second. */
  readonly keysPerSecond: number
  readonly serverMicros: number
  readonly clientMicros: number
}

/** Each caller begins its next call when the one before has ended. A failed call ends the benchmark. */
export const loop = async (
  call: () => Promise<unknown>,
  callers: number,
  seconds: number,
  pids: ReadonlyArray<number>
): Promise<Round> => {
  const servers = cpuSeconds(pids)
  const client = process.cpuUsage()
  const startedMs = performance.now()
  const endMs = startedMs + seconds * 1_000
  let done = 0
  await Promise.all(
    Array.from({ length: callers }, async () => {
      do {
        await call()
        done++
      } while (performance.now() < endMs)
    })
  )
  const used = process.cpuUsage(client)
  return {
    keysPerSecond: (done * 1_000) / (performance.now() - startedMs),
    serverMicros: ((cpuSeconds(pids) - servers) * 1e6) / done,
    clientMicros: (used.user + used.system) / done
  }
}
