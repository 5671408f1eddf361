/**
 * `bench steady`: the CPU time of an embedded database under five reads and five writes a second, at several sizes.
 * Background work should follow the writes, so a larger database should cost little more. All sizes run at the same
 * time, each in its own process, so that other work on the machine affects them equally.
 */
import { join } from "node:path"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { costOf } from "./runProgram.ts"

export interface SteadyLoadOptions {
  readonly engine: string
  /** Numbers of rows. */
  readonly sizes: ReadonlyArray<number>
  readonly seconds: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
/** GC begins to delete versions after ten minutes, so a shorter run would miss most of its cost. */
export const steadyLoadDefaults = { engine: "sqlite", sizes: [20_000, 200_000], seconds: 900 } as const

const rowBytes = 300

export const benchSteadyLoad = async (options: SteadyLoadOptions): Promise<void> => {
  const { engine, seconds, sizes } = options
  const env = environment(undefined)
  console.log(environmentLine(env))
  using parent = temporaryDirectory(options.directory)
  const databases = sizes.map((rows, at) => ({ directory: join(parent.path, `${at}`), engine, rowBytes, rows }))
  for (const data of databases) await costOf({ ...data, role: "load" })
  const results = await Promise.all(
    databases.map(async (data) => {
      const cost = await costOf({ ...data, role: "steady", seconds })
      return { rows: data.rows, cpuSeconds: cost.cpuSeconds, percentOfCore: (100 * cost.cpuSeconds) / cost.seconds }
    })
  )
  const rows = results.map((one) => [
    one.rows,
    one.cpuSeconds,
    one.percentOfCore,
    one.cpuSeconds / results[0]!.cpuSeconds
  ])
  console.log(`\nten calls a second on ${engine}, for ${seconds} s\n`)
  console.log(table(["rows", "CPU s", "% of a core", "÷ first size"], rows))
  await writeJson(options.json, { environment: env, results })
}
