/**
 * The CPU time and the memory of a first backup and of a restore, for some data and for ten times as much. Each runs in a process of
 * its own (sizesProgram.ts). A fifth of the data is written again after the base, so the restore also replays a log.
 */
import { closeSync, cpSync, fsyncSync, openSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import type { Cell } from "../report.ts"
import { filesIn } from "./lags.ts"

const program = fileURLToPath(new URL("sizesProgram.ts", import.meta.url))
/** The project's goals. */
const cpuGoal = 12
const memoryGoal = 2

export type Step = "fill" | "backup" | "change" | "restore"

export interface Cost {
  readonly seconds: number
  readonly cpuSeconds: number
  readonly peakMegabytes: number
}

const run = async (step: Step, directory: string, archive: string, megabytes: number): Promise<Cost> => {
  const child = Bun.spawn([process.execPath, program, step, directory, archive, String(megabytes)], { stdout: "pipe" })
  const [text, code] = await Promise.all([new Response(child.stdout).text(), child.exited])
  if (code !== 0) throw new Error(`the step ${step} ended with ${code}`)
  return JSON.parse(text)
}

/** Returns the seconds of a copy that is as durable as a restore. */
const copy = (from: string, to: string): number => {
  const startMs = performance.now()
  cpSync(from, to, { recursive: true })
  for (const path of filesIn(to)) {
    const file = openSync(path, "r+")
    fsyncSync(file)
    closeSync(file)
  }
  return (performance.now() - startMs) / 1_000
}

const measure = async (parent: string, megabytes: number) => {
  const at = (name: string) => join(parent, `${name}-${megabytes}`)
  await run("fill", at("data"), at("archive"), megabytes)
  const backup = await run("backup", at("data"), at("archive"), megabytes)
  await run("change", at("data"), at("archive"), megabytes)
  const restore = await run("restore", at("restored"), at("archive"), megabytes)
  return { backup, restore, copySeconds: copy(at("restored"), at("copy")) }
}

export const measureSizes = async (parent: string, megabytes: number): Promise<Array<ReadonlyArray<Cell>>> => {
  const small = await measure(parent, megabytes / 10)
  const large = await measure(parent, megabytes)
  const rows = (["backup", "restore"] as const).flatMap((step) => {
    const row = (what: string, part: keyof Cost, goal: number) => [
      `${step} of ${megabytes} MB: ${what}; ratio to a tenth of the data`,
      large[step][part],
      large[step][part] / small[step][part],
      `at most ${goal}`
    ]
    return [row("CPU seconds", "cpuSeconds", cpuGoal), row("peak memory in MB", "peakMegabytes", memoryGoal)]
  })
  const { seconds } = large.restore
  return [...rows, ["restore in MB/s; ratio to copying the files", megabytes / seconds, large.copySeconds / seconds]]
}
