/**
 * `bench memory --only container,node`: the peak memory and the rate of a shop with a backup, with the setting for a container of
 * 256 MB. Node runs the built package. No limit is enforced, so a peak above it shows as a figure.
 */
import { dirname, join } from "node:path"
import { freePort } from "@reefkv/node/testing"
import { buildPackage, buildProgram } from "../embedded/buildPackage.ts"
import { spawnChild } from "../process/child.ts"
import { memoryOf } from "../process/procfs.ts"
import { table } from "../report.ts"
import type { ApplicationTask, Phase } from "./application.ts"

export const containerParts = ["container", "node"] as const

const memory = "256MiB"
/** As in docs/guide/limits.md. */
const nodeFlags = [
  "--max-semi-space-size=4",
  "--max-old-space-size=64",
  "--no-concurrent-recompilation",
  "--no-allocation-site-pretenuring"
]

interface Run {
  readonly what: string
  readonly phases: ReadonlyArray<Phase>
}

export const measureContainer = async (
  parts: ReadonlyArray<string>,
  rows: number,
  directory: string
): Promise<ReadonlyArray<Run>> => {
  const reefkvModule = await buildPackage(join(directory, "package"))
  const program = await buildProgram("application", directory, import.meta.dir)
  const run = async (what: string, flags: ReadonlyArray<string>, database: ApplicationTask["database"]) => {
    const task: ApplicationTask = { reefkvModule, rows, database }
    const child = spawnChild(what, ["node", ...flags, program, JSON.stringify(task)])
    await child.finished()
    const phases: ReadonlyArray<Phase> = JSON.parse((await child.line(/^\[\{.*/))[0])
    console.log(
      `  ${what}: ${phases.map(({ ms, name, peakBytes }) => `${name} ${Math.round(ms / 1000)} s, ${Math.round(peakBytes / 1e6)} MB`).join("; ")}`
    )
    return { what, phases }
  }
  const files = (name: string, archive = name) => ({
    directory: join(directory, name),
    backup: { to: join(directory, `${archive}-archive`), restoreIfEmpty: archive !== name }
  })
  const runNode = async (): Promise<Run> => {
    const host = `127.0.0.1:${freePort()}`
    const own = files("node")
    const node = spawnChild("node", [
      ...["node", ...nodeFlags, join(dirname(reefkvModule), "reefkv.js"), "node", "--host", host],
      ...["--data", own.directory, "--backup.to", own.backup.to, "--memory", memory]
    ])
    try {
      await node.line(/node of cluster/)
      const { phases, what } = await run(`a node, ${memory}`, [], host)
      // The CPU time is that of the client, and the peak is the node's over all phases.
      return { what, phases: phases.map((phase) => ({ ...phase, peakBytes: memoryOf(node.pid).peakBytes })) }
    } finally {
      await node.stop()
    }
  }

  const runs: Array<Run> = []
  if (parts.includes("container")) {
    runs.push(await run(`embedded, ${memory}`, nodeFlags, { ...files("small"), memory }))
    runs.push(await run("embedded, usual", [], files("usual")))
    runs.push(await run(`restored, ${memory}`, nodeFlags, { ...files("restored", "small"), memory }))
  }
  if (parts.includes("node")) runs.push(await runNode())
  printRuns(runs)
  return runs
}

const printRuns = (runs: ReadonlyArray<Run>): void => {
  const lines = runs.flatMap(({ phases, what }) =>
    phases.map(({ count, cpuMs, ms, name, peakBytes }) => [
      what,
      name,
      (count * 1000) / ms,
      (cpuMs * 1000) / count,
      peakBytes / 1e6
    ])
  )
  console.log(table(["what", "phase", "rows or calls/s", "application's CPU µs each", "peak MB so far"], lines))
  const [small, usual] = runs
  if (usual === undefined || small === undefined) return
  for (const [i, { cpuMs, ms, name }] of usual.phases.entries()) {
    const own = small.phases[i]!
    console.log(`${name}: ${(ms / own.ms).toFixed(2)} of the usual rate, ${(cpuMs / own.cpuMs).toFixed(2)} by CPU time`)
  }
  console.log("goals: embedded below 200 MB at half of the usual rate or more, and a node below 256 MB")
}
