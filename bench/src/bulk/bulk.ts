/**
 * `bench bulk`: the cost of work on many rows of an embedded database, on Node. Each measurement is a new process on a
 * copy of a prepared directory (bulkProgram.ts), and the versions take turns. The run fails if they leave different rows.
 */
import { cpSync, existsSync, rmSync } from "node:fs"
import { join } from "node:path"
import { ownVersion, versionIn } from "../app/versions.ts"
import { median } from "../cluster/closedLoop.ts"
import { buildProgram } from "../embedded/buildPackage.ts"
import { killAtExit } from "../process/child.ts"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { type Cell, environment, environmentLine, table, writeJson } from "../report.ts"
import { isTiny, sized } from "../tiny.ts"
import { type BulkCase, type BulkCost, type BulkTask, type Template, templates } from "./cases.ts"

export interface BulkOptions {
  readonly cases: ReadonlyArray<BulkCase>
  readonly rows: number
  readonly rounds: number
  /** The other calls a second that the program makes meanwhile. */
  readonly rate: number
  readonly against: string | undefined
  readonly package: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

export const bulkDefaults = { rows: 50_000, rounds: 3, rate: 0 } as const

const header = ["case", "version", "CPU ms", "times as fast", "wall ms", "longest hold ms", "others: p50 ms", "p99 ms"]

/** `other` has the costs of the other version, round by round. */
const cellsOf = (costs: ReadonlyArray<BulkCost>, other: ReadonlyArray<BulkCost> | undefined): Array<Cell> => [
  median(costs.map(({ cpuMs }) => cpuMs)),
  other && median(costs.map(({ cpuMs }, round) => other[round]!.cpuMs / cpuMs)),
  median(costs.map(({ wallMs }) => wallMs)),
  median(costs.map(({ longestHoldMs }) => longestHoldMs)),
  ...[0, 1].map((at) => costs[0]?.otherMs && median(costs.map(({ otherMs }) => otherMs![at]!)))
]

export const benchBulk = async (options: BulkOptions): Promise<void> => {
  const { against, rate, rounds, rows } = options
  const env = environment(undefined)
  console.log(environmentLine(env))
  using parent = temporaryDirectory(options.directory)
  const own = options.package === undefined ? ownVersion : versionIn("package", options.package)
  const versions = against === undefined ? [own] : [own, versionIn("against", against)]
  const modules: Array<string> = []
  for (const [at, { build }] of versions.entries()) modules.push(await build(join(parent.path, `package-${at}`)))
  const program = await buildProgram("bulkProgram", parent.path, import.meta.dir)
  const backup = join(parent.path, "backup")
  const run = async (module: string, step: BulkTask["step"], directory: string): Promise<string> => {
    const task: BulkTask = { module, directory, backup, step, rows, rate, settleMs: sized(1_000, 0) }
    // A tiny run uses the package's sources, which only Bun can load.
    const runtime = isTiny ? process.execPath : "node"
    const child = Bun.spawn([runtime, program, JSON.stringify(task)], { stdout: "pipe" })
    killAtExit(child)
    const [text, code] = await Promise.all([new Response(child.stdout).text(), child.exited])
    if (code !== 0) throw new Error(`the step ${step} of ${module} ended with ${code}`)
    return text
  }
  /** The other version writes the templates, because it is usually the older one. */
  const prepared = async (template: Template): Promise<string> => {
    const directory = join(parent.path, template)
    if (!existsSync(directory)) await run(modules.at(-1)!, template, directory)
    return directory
  }
  const measure = async (module: string, name: BulkCase): Promise<BulkCost> => {
    const directory = join(parent.path, "data")
    if (name === "restore") await prepared("full")
    rmSync(directory, { recursive: true, force: true })
    cpSync(await prepared(templates[name]), directory, { recursive: true })
    return JSON.parse(await run(module, name, directory))
  }
  const results: Array<{ readonly name: BulkCase; readonly costs: ReadonlyArray<ReadonlyArray<BulkCost>> }> = []
  const lines: Array<ReadonlyArray<Cell>> = []
  for (const name of options.cases) {
    const costs = modules.map((): Array<BulkCost> => [])
    for (let round = 0; round < rounds; round++) {
      const order = round % 2 === 0 ? [...modules.keys()] : [...modules.keys()].reverse()
      for (const at of order) costs[at]!.push(await measure(modules[at]!, name))
    }
    if (new Set(costs.flat().map(({ digest }) => digest)).size > 1) throw new Error(`${name} has left different rows`)
    results.push({ name, costs })
    for (const [at, { folder }] of versions.entries()) lines.push([name, folder, ...cellsOf(costs[at]!, costs[at + 1])])
    // Write after each case, so that an interrupted run keeps its results.
    await writeJson(options.json, { environment: env, results })
  }
  console.log(`\n${rows} orders with three indexes, ${rate} other calls a second, medians of ${rounds} rounds\n`)
  console.log(table(header, lines))
}
