/** `bench burst`: the peak memory and the longest hold of the event loop, while an embedded store works on many rows. */

import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { counted } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import { buildPackage } from "../embedded/buildPackage.ts"
import { nodeOnPath } from "../embedded/firstWrites.ts"
import { spawnChild } from "../process/child.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import type { BurstName, BurstRun } from "./oneBurst.ts"

export const burstNames: ReadonlyArray<BurstName> = [
  "callers",
  "putMany",
  "all",
  "transaction",
  "getMany",
  "list",
  "deleteMany",
  "clear"
]
export const burstDefaults = { bursts: burstNames.slice(0, 3), keys: 100_000, rounds: 1 } as const

export interface BurstOptions {
  readonly bursts: ReadonlyArray<BurstName>
  readonly keys: number
  readonly rounds: number
  /** The runtime of the measured processes. Default: the Node on PATH if it can run TypeScript, or else Bun. */
  readonly node: string | undefined
  /** The directory of another checkout, whose package is measured in the same rounds. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

interface Result {
  readonly burst: BurstName
  /** The runs of this version, and then those of the other one. */
  readonly versions: ReadonlyArray<Array<BurstRun>>
}

const program = fileURLToPath(new URL("./oneBurst.ts", import.meta.url))

export const benchBurst = async (options: BurstOptions): Promise<void> => {
  const env = environment(undefined)
  const runtime = options.node ?? nodeOnPath()[0] ?? process.execPath
  console.log(environmentLine(env))
  console.log(`measured on ${runtime} ${Bun.spawnSync([runtime, "--version"]).stdout.toString().trim()}`)
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-burst-"))
  try {
    const building = [buildPackage(join(directory, "package"))]
    if (options.against !== undefined) building.push(buildPackage(join(directory, "other"), resolve(options.against)))
    const modules = await Promise.all(building)
    const results: Array<Result> = options.bursts.map((burst) => ({ burst, versions: modules.map(() => []) }))
    const data = join(directory, "data")
    for (let round = 0; round < options.rounds; round++) {
      for (const { burst, versions } of results) {
        for (const [version, module] of modules.entries()) {
          const child = spawnChild(burst, [runtime, program, module, data, burst, String(options.keys)])
          const [line] = await child.line(/^\{.*\}$/)
          await child.stop()
          versions[version]?.push(JSON.parse(line) as BurstRun)
          await rm(data, { recursive: true })
        }
      }
    }
    print(results, options)
    await writeJson(options.json, { bench: "burst", environment: env, options, results })
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

const print = (results: ReadonlyArray<Result>, { keys, rounds }: BurstOptions): void => {
  const parts = ["idleMb", "peakMb", "holdMs", "ms", "cpuMs"] as const
  const medians = (runs: ReadonlyArray<BurstRun>) => parts.map((part) => median(runs.map((run) => run[part])))
  const rows = results.flatMap(({ burst, versions }) => {
    const [own = [], other] = versions.map(medians)
    if (other === undefined) return [[burst, ...own]]
    const ratios = own.map((figure, i) => figure / (other[i] ?? Number.NaN))
    return [
      [burst, ...own],
      ["  the other version", ...other],
      ["  this ÷ the other", ...ratios]
    ]
  })
  console.log(`\n${keys} rows, each burst in a new process; medians of ${counted(rounds, "round")}`)
  console.log(table(["burst", "idle MB", "peak MB", "longest hold, ms", "ms", "CPU ms"], rows))
}
