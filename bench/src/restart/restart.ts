/**
 * `bench restart`: the time from the start of a store's process until a client reads the key that was written last. The store is
 * stopped directly after writes, so after `kill -9` its journals are in use.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { settleTimeoutMs } from "../cluster/control.ts"
import { type Engine, startReef } from "../cluster/reefkv.ts"
import { reefTarget } from "../cluster/reefTarget.ts"
import { writeAll } from "../cluster/writeAll.ts"
import { until } from "../process/child.ts"
import { keyOf, scattered, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"

export interface RestartOptions {
  readonly engines: ReadonlyArray<Engine>
  readonly keys: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const restartDefaults = { engines: ["sqlite", "rocksdb"], keys: 2_000_000 } as const

const valueBytes = 256
/** Written between two restarts. */
const moreKeys = sized(100_000, 100)

interface Restart {
  readonly engine: Engine
  readonly signal: string
  readonly stopMs: number
  readonly listeningMs: number
  readonly firstReadMs: number
}

export const benchRestart = async (options: RestartOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const results: Array<Restart> = []
  for (const engine of options.engines) {
    const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-restart-"))
    try {
      results.push(...(await measure(engine, options.keys, directory)))
    } finally {
      await rm(directory, { recursive: true, force: true })
    }
  }
  console.log(`\none store with ${options.keys} keys; milliseconds; goal for the first read: 2,000`)
  console.log(
    table(
      ["engine", "stopped by", "stop", "listening", "first read"],
      results.map((row) => [row.engine, row.signal, row.stopMs, row.listeningMs, row.firstReadMs])
    )
  )
  await writeJson(options.json, { bench: "restart", environment: env, options, results })
}

const measure = async (engine: Engine, keys: number, directory: string): Promise<ReadonlyArray<Restart>> => {
  const cluster = await startReef({ engine, directory, stores: 1 })
  const value = valuesOf(seededRandom(seedDefault), valueBytes)
  let target = await reefTarget(cluster, engine)
  try {
    const results: Array<Restart> = []
    let written = 0
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      const count = written === 0 ? keys : moreKeys
      await writeAll(target, {
        keys: count,
        batchSize: 64,
        callers: 16,
        keyAt: (i) => keyOf(scattered(written + i)),
        value
      })
      written += count
      const stoppingMs = performance.now()
      await cluster.stores[0]!.child.stop(signal)
      const startMs = performance.now()
      await cluster.startAgain(0)
      const listeningMs = performance.now() - startMs
      // The connections of the old target have ended with the process.
      target = await reefTarget(cluster, engine)
      const read = () => new Promise<boolean>((done) => target.get(keyOf(scattered(written - 1)), done))
      await until("the last key", settleTimeoutMs, async () => (await read()) || undefined)
      results.push({
        engine,
        signal,
        stopMs: startMs - stoppingMs,
        listeningMs,
        firstReadMs: performance.now() - startMs
      })
    }
    return results
  } finally {
    await target.close()
  }
}
