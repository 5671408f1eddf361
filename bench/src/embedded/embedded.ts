/**
 * `bench embedded`: the package `reefkv` in this process, in memory and with files, beside Deno KV and lmdb. The rounds of the stores
 * alternate. Every write waits until it is on the disk, except in memory.
 *
 * With lmdb the benchmark waits for `flushed`. Rows are objects in each library's default encoding, or in the runtime's
 * serializer for Deno KV on Bun. ReefKV runs as the built package, because importing the sources is several times
 * slower.
 */

import { mkdir, mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { counted } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import { otherName } from "../cluster/systems.ts"
import { versionTable } from "../cluster/versions.ts"
import { seedDefault, seededRandom } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { buildPackage } from "./buildPackage.ts"
import { measureFirstWrites, nodeOnPath, printFirstWrites } from "./firstWrites.ts"
import { measureIdleStores, printIdleStores } from "./idleStores.ts"
import { type EmbeddedStore, type LibraryName, libraries, libraryNames } from "./libraries.ts"
import { fill, rowsInStore, tasks } from "./tasks.ts"

export const embeddedParts = ["start", "idle", "tasks"] as const
type EmbeddedPart = (typeof embeddedParts)[number]

export interface EmbeddedOptions {
  readonly parts: ReadonlyArray<EmbeddedPart>
  readonly rounds: number
  /** New processes for each library, to measure its first write. */
  readonly starts: number
  /** The Node for the start and the idle store. Default: the one on PATH. */
  readonly node: string | undefined
  /** The directory of another checkout, whose package is measured in the same rounds. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const embeddedDefaults = { rounds: 5, starts: 20 } as const

interface Result {
  readonly task: string
  readonly library: string
  readonly ms: number
  readonly roundsMs: ReadonlyArray<number>
  readonly cpuMs: number
}

export const benchEmbedded = async (options: EmbeddedOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-embedded-"))
  try {
    const reefkvModule = await buildPackage(join(directory, "package"))
    const otherModule = options.against && (await buildPackage(join(directory, "other"), resolve(options.against)))
    const runtimes = options.node === undefined ? nodeOnPath() : [options.node]
    const processes = { directory, reefkvModule, otherModule, runtimes }
    const has = (part: EmbeddedPart): boolean => options.parts.includes(part)
    const firstWrites = has("start") && options.starts > 0 ? await measureFirstWrites(processes, options.starts) : []
    if (firstWrites.length > 0) printFirstWrites(firstWrites)
    const idle = has("idle") ? await measureIdleStores(processes) : []
    if (idle.length > 0) printIdleStores(idle)
    const results = has("tasks") ? await runTasks(directory, reefkvModule, otherModule, options.rounds) : []
    if (results.length > 0) print(results, options.rounds)
    await writeJson(options.json, { bench: "embedded", environment: env, options, firstWrites, idle, results })
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

const cpuMsNow = (): number => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1000
}

const runTasks = async (
  directory: string,
  reefkvModule: string,
  otherModule: string | undefined,
  rounds: number
): Promise<ReadonlyArray<Result>> => {
  const stores = new Map<string, EmbeddedStore>()
  try {
    for (const name of libraryNames) {
      const open = await libraries[name](reefkvModule)
      const store = await open(directory)
      stores.set(name, store)
      await fill(store)
      if (otherModule === undefined || !name.startsWith("reefkv")) continue
      const otherDirectory = join(directory, "of-the-other")
      await mkdir(otherDirectory, { recursive: true })
      const other = await (await libraries[name](otherModule))(otherDirectory)
      stores.set(otherName(name), other)
      await fill(other)
    }
    const results: Array<Result> = []
    for (const task of tasks) {
      const times = new Map(
        [...stores.keys()].map((name) => [name, { ms: [] as Array<number>, cpuMs: [] as Array<number> }])
      )
      for (let round = 0; round <= rounds; round++) {
        // The store that runs first pays for compiling the task and for the garbage of the one before, so the order alternates.
        for (const [name, store] of round % 2 === 0 ? stores : [...stores].reverse()) {
          const random = seededRandom(seedDefault + round)
          const [startedMs, startedCpuMs] = [performance.now(), cpuMsNow()]
          await task.run(store, () => Math.floor(random() * rowsInStore))
          // The first round warms up.
          if (round === 0) continue
          times.get(name)?.ms.push(performance.now() - startedMs)
          times.get(name)?.cpuMs.push(cpuMsNow() - startedCpuMs)
        }
      }
      for (const [library, { cpuMs, ms }] of times) {
        results.push({ task: task.name, library, ms: median(ms), roundsMs: ms, cpuMs: median(cpuMs) })
      }
      process.stderr.write(`  measured ${task.name}\n`)
    }
    return results
  } finally {
    for (const store of stores.values()) await store.close()
  }
}

const print = (results: ReadonlyArray<Result>, rounds: number): void => {
  const rows = (part: "ms" | "cpuMs") =>
    [...new Set(results.map(({ task }) => task))].map((task) => {
      const of = (library: LibraryName): number =>
        results.find((one) => one.task === task && one.library === library)?.[part] ?? Number.NaN
      const files = of("reefkv, files")
      return [task, ...libraryNames.map(of), of("Deno KV") / files, of("lmdb") / files]
    })
  const header = ["task", ...libraryNames, "× Deno KV", "× lmdb"]
  console.log(
    `\nmilliseconds, medians of ${counted(rounds, "round")}; then how many times as fast as the others "reefkv, files" is`
  )
  console.log(table(header, rows("ms")))
  console.log("\nthe same in CPU time of all threads, which other programs on the machine change less")
  console.log(table(header, rows("cpuMs")))
  console.log(
    "\ngoals: beside Deno KV gets 10 times as fast, read-modify-writes 3 times, puts in a row 1; beside lmdb gets 0.5"
  )
  const versions = versionTable(
    results.map(({ library, roundsMs, task }) => ({
      system: library,
      operation: task,
      concurrency: 1,
      rounds: roundsMs.map((ms) => ({ keysPerSecond: 1 / ms }))
    }))
  )
  if (versions !== undefined) console.log(`\nRate of this version, divided by the other's:\n${versions}`)
}
