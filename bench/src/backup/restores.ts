/**
 * The CPU time and the memory of a restore of rows with two indexes, beside another checkout. Each checkout writes its own archive.
 * Each step runs in a process of its own (restoresProgram.ts), and the CPU time of a cluster includes its three nodes.
 */
import { join, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { startDefaultNodes } from "../cluster/defaultNodes.ts"
import { ownRoot } from "../cluster/reefkv.ts"
import { cpuSeconds } from "../process/procfs.ts"
import type { Cell } from "../report.ts"
import type { BackupOptions } from "./backup.ts"
import type { Cost } from "./sizes.ts"

const program = fileURLToPath(new URL("restoresProgram.ts", import.meta.url))

/** The goals are the project's, beside 8d504068. The directory is last, because its database continues the archive. */
const targets = [
  { part: "restore-open", step: "open", name: "an open database", cpuGoal: "", memoryGoal: "" },
  { part: "restore-cluster", step: "cluster", name: "three nodes", cpuGoal: "aim 0.33", memoryGoal: "" },
  {
    part: "restore",
    step: "directory",
    name: "a new directory",
    cpuGoal: "at most 0.2, aim 0.067",
    memoryGoal: "at most 1"
  }
] as const
type Target = (typeof targets)[number]

export const restoreParts = targets.map(({ part }) => part)

const measure = async (
  root: string,
  parent: string,
  chosen: ReadonlyArray<Target>,
  { engine, megabytes }: BackupOptions
) => {
  const run = async (step: Target["step"] | "fill", target = join(parent, step)): Promise<Cost> => {
    const args = [root, step, target, join(parent, "archive"), String(megabytes)]
    const child = Bun.spawn([process.execPath, program, ...args], { stdout: "pipe" })
    const [text, code] = await Promise.all([new Response(child.stdout).text(), child.exited])
    if (code !== 0) throw new Error(`the step ${step} of ${root} ended with ${code}`)
    return JSON.parse(text)
  }
  const onNodes = async (): Promise<Cost> => {
    const cluster = await startDefaultNodes({ engine, root, directory: join(parent, "nodes") })
    try {
      const pids = cluster.stores.map(({ child }) => child.pid)
      const before = cpuSeconds(pids)
      const cost = await run("cluster", cluster.schedulerAddress)
      return { ...cost, cpuSeconds: cost.cpuSeconds + cpuSeconds(pids) - before }
    } finally {
      await cluster.stop()
    }
  }
  await run("fill")
  const costs: Array<Cost> = []
  for (const { step } of chosen) costs.push(await (step === "cluster" ? onNodes() : run(step)))
  return costs
}

export const measureRestores = async (
  parent: string,
  parts: ReadonlyArray<string>,
  options: BackupOptions
): Promise<Array<ReadonlyArray<Cell>>> => {
  const { against, megabytes } = options
  const chosen = targets.filter(({ part }) => parts.includes(part))
  if (chosen.length === 0) return []
  const own = await measure(ownRoot, join(parent, "own"), chosen, options)
  const other = against === undefined ? [] : await measure(resolve(against), join(parent, "other"), chosen, options)
  return chosen.flatMap(({ cpuGoal, memoryGoal, name }, i) => {
    const rowsOf = (what: string, part: keyof Cost, goal: string) => {
      const [value, before] = [own[i]![part], other[i]?.[part]]
      const row = [`restore of ${megabytes} MB of rows into ${name}: ${what}`, value]
      return before === undefined
        ? [row]
        : [
            [...row, value / before, goal],
            ["  the other checkout", before]
          ]
    }
    return [
      ...rowsOf("CPU seconds", "cpuSeconds", cpuGoal),
      ...rowsOf("peak MB of the program", "peakMegabytes", memoryGoal)
    ]
  })
}
