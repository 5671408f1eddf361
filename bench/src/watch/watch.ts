/**
 * `bench watch`: what many watches and live queries cost (manyWatches.ts), and what an open dashboard costs. For the
 * dashboard, two clusters get the same load in alternating rounds, and one of them is watched the whole time.
 */

import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect, type Kv } from "@reefkv/client"
import { readEventStream } from "@reefkv/server"
import { counted } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { median } from "../cluster/closedLoop.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { type Engine, startReef } from "../cluster/reefkv.ts"
import { keyOf, randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { loop, type Round } from "../txn/loop.ts"
import { benchManyWatches } from "./manyWatches.ts"

export interface WatchOptions {
  readonly engine: Engine
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const watchDefaults = { engine: "memory", concurrency: 64, rounds: 9, seconds: 2 } as const

const keys = 20_000
const valueBytes = 256
/** The project's goal: watching costs less than 3 % of the throughput. */
const ratioGoal = 0.97

const operations = {
  "raw put": (kv: Kv, key: Uint8Array, value: Uint8Array) => kv.put(key, value),
  "put in a transaction": (kv: Kv, key: Uint8Array, value: Uint8Array) => kv.transaction((tx) => tx.put(key, value))
}

export const benchWatch = async (options: WatchOptions): Promise<void> => {
  console.log(environmentLine(environment(undefined)))
  const manyWatches = await benchManyWatches(options.rounds)
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-watch-"))
  const open = async (name: string) => {
    const storeFlags = { "storage.api-version": "v2" }
    const cluster = await startReef({ engine: options.engine, directory: join(directory, name), stores: 3, storeFlags })
    await keepRegions(cluster)
    const kv = await connect(cluster.schedulerAddress, { apiVersion: "V2" })
    const pids = [cluster.scheduler, ...cluster.stores.map(({ child }) => child)].map(({ pid }) => pid)
    return { name, cluster, kv, pids }
  }
  const clusters = [await open("not watched"), await open("watched")]
  let messages = 0
  const page = { address: clusters[1]!.cluster.schedulerAddress, path: "/dashboard/api/live", after: "" }
  const watching = Effect.runFork(readEventStream(page, () => messages++))
  try {
    const random = seededRandom(seedDefault)
    const value = randomBytes(random, valueBytes)
    const rows = []
    for (const [operation, run] of Object.entries(operations)) {
      const rounds = clusters.map((): Array<Round> => [])
      for (let round = 0; round <= options.rounds; round++) {
        for (const [i, { kv, pids }] of clusters.entries()) {
          const call = () => run(kv, keyOf(Math.floor(random() * keys)), value)
          const result = await loop(call, options.concurrency, options.seconds, pids)
          // The first round warms up.
          if (round > 0) rounds[i]!.push(result)
        }
      }
      const rates = rounds.map((all) => median(all.map(({ keysPerSecond }) => keysPerSecond)))
      const ratio = median(rounds[1]!.map((one, i) => one.keysPerSecond / rounds[0]![i]!.keysPerSecond))
      const cpu = rounds.map((all) => median(all.map(({ serverMicros }) => serverMicros)))
      rows.push([operation, rates[0], rates[1], ratio, ratioGoal, cpu[0], cpu[1]])
    }
    console.log(
      `\n${options.engine}, ${counted(options.concurrency, "caller")}; the page received ${messages} messages`
    )
    const head = ["operation", "per second", "watched", "ratio", "goal", "server µs", "watched"]
    console.log(table(head, rows))
    await writeJson(options.json, {
      bench: "watch",
      environment: environment(undefined),
      options,
      messages,
      rows,
      manyWatches
    })
  } finally {
    await Effect.runPromise(Fiber.interrupt(watching))
    for (const { cluster, kv } of clusters) {
      await kv.close()
      await cluster.stop()
    }
    await rm(directory, { recursive: true, force: true })
  }
}
