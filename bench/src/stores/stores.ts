/**
 * `bench stores`: one node with one store and with two, and one replica of each region. The client needs a part of a core too, so a
 * small machine shows less than the CPU time of a key allows. That time gives the rate of a larger machine.
 */

import { mkdtemp, readFile, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { counted } from "@reefkv/wire"
import { closedLoop, type LoadResult, median } from "../cluster/closedLoop.ts"
import { openControl, settleTimeoutMs } from "../cluster/control.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { ownRoot } from "../cluster/reefkv.ts"
import { reefTarget } from "../cluster/reefTarget.ts"
import type { Done, Target } from "../cluster/Target.ts"
import { writeAll } from "../cluster/writeAll.ts"
import { freePort, spawnChild, until } from "../process/child.ts"
import { keyOf, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"

export interface StoresOptions {
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const storesDefaults = { concurrency: 256, rounds: 5, seconds: 2 } as const

const keys = sized(20_000, 160)
const valueBytes = 256
const regions = sized(8, 4)
const cores = 16

const startNode = async (stores: number, directory: string): Promise<Target> => {
  const schedulerAddress = `127.0.0.1:${await freePort()}`
  const node = spawnChild(`node of ${stores}`, [
    ...[process.execPath, join(ownRoot, "packages/reefkv/src/cli/reefkv.ts"), "node"],
    ...["--data", directory, "--host", schedulerAddress, "--stores", String(stores), "--schedule.max-replicas", "1"]
  ])
  await node.line(/node of cluster/)
  await keepRegions({ schedulerAddress })
  const control = await openControl(schedulerAddress)
  await until("the first region", settleTimeoutMs, async () => (await control.regions()).length > 0 || undefined)
  await control.split(Array.from({ length: regions - 1 }, (_, i) => keyOf(((i + 1) * keys) / regions)))
  await until("as many regions on each store", settleTimeoutMs, async () => {
    const led = Map.groupBy(await control.regions(), ({ address }) => address)
    return (led.size === stores && [...led.values()].every(({ length }) => length === regions / stores)) || undefined
  })
  const children =
    process.platform === "linux" ? await readFile(`/proc/${node.pid}/task/${node.pid}/children`, "utf8") : ""
  const pids = [node.pid, ...(children.match(/\d+/g) ?? []).map(Number)]
  const stop = async (): Promise<void> => {
    await control.close()
    await node.stop()
  }
  return { ...(await reefTarget({ control, stores: [], stop }, String(stores))), pids }
}

export const benchStores = async (options: StoresOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  await using stack = new AsyncDisposableStack()
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-stores-"))
  stack.defer(() => rm(directory, { recursive: true, force: true }))
  const random = seededRandom(seedDefault)
  const value = valuesOf(random, valueBytes)
  const someKey = (): Uint8Array => keyOf(Math.floor(random() * keys))
  const targets: Array<Target> = []
  for (const stores of [1, 2]) {
    const target = await startNode(stores, join(directory, String(stores)))
    stack.defer(target.close)
    await writeAll(target, { keys, batchSize: 64, callers: 16, keyAt: keyOf, value })
    targets.push(target)
  }
  const operations = {
    put: (target: Target, done: Done) => target.put(someKey(), value(), done),
    get: (target: Target, done: Done) => target.get(someKey(), done)
  }
  const shape = { callers: options.concurrency, seconds: options.seconds, keysPerCall: 1 }
  const results = []
  for (const [operation, issue] of Object.entries(operations)) {
    const rounds = targets.map((): Array<LoadResult> => [])
    for (let round = 0; round <= options.rounds; round++) {
      for (const [i, target] of targets.entries()) {
        const result = await closedLoop(target.pids, shape, (done) => issue(target, done))
        // The first round warms up.
        if (round > 0) rounds[i]?.push(result)
      }
    }
    for (const [i, { name: stores }] of targets.entries()) {
      const of = (part: keyof LoadResult): number => median((rounds[i] ?? []).map((one) => one[part]))
      results.push({
        operation,
        stores,
        perSecond: of("keysPerSecond"),
        server: of("serverCpuMicros"),
        client: of("clientCpuMicros")
      })
    }
  }
  const header = [
    "operation",
    "stores",
    "keys/s",
    "server µs",
    "client µs",
    `keys/s of ${cores} such cores, calculated`
  ]
  const rows = results.map((one) => [
    one.operation,
    one.stores,
    one.perSecond,
    one.server,
    one.client,
    (cores * 1e6) / one.server
  ])
  console.log(
    `\n${counted(options.concurrency, "caller")}, ${counted(regions, "region")}, medians of ${counted(options.rounds, "round")}\n${table(header, rows)}`
  )
  await writeJson(options.json, { bench: "stores", environment: env, options, results })
}
