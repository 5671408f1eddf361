/** What an open store without calls costs its process. All runtimes and versions are idle at the same time. */
import { mkdtemp } from "node:fs/promises"
import { join } from "node:path"
import { spawnChild } from "../process/child.ts"
import { table } from "../report.ts"
import { sized } from "../tiny.ts"
import { buildProgram } from "./buildPackage.ts"
import { type ProcessOptions, runtimeName } from "./firstWrites.ts"
import type { IdleRun } from "./idleStore.ts"

/** A store counts as idle 15 s after its last write. */
const settleMs = sized(20_000, 0)
const measureMs = sized(60_000, 50)

export interface IdleResult {
  readonly runtime: string
  readonly own: IdleRun
  readonly other: IdleRun | undefined
}

export const measureIdleStores = async (options: ProcessOptions): Promise<ReadonlyArray<IdleResult>> => {
  const { directory, otherModule, reefkvModule, runtimes } = options
  const program = await buildProgram("idleStore", directory)
  const measure = async (path: string, module: string): Promise<IdleRun> => {
    const data = await mkdtemp(join(directory, "idle-"))
    const child = spawnChild("an idle store", [path, program, module, data, String(settleMs), String(measureMs)])
    const [line] = await child.line(/^\{.*\}$/)
    await child.stop()
    return JSON.parse(line) as IdleRun
  }
  return Promise.all(
    [process.execPath, ...runtimes].map(async (path) => {
      const otherRun = otherModule === undefined ? undefined : measure(path, otherModule)
      const [own, other] = await Promise.all([measure(path, reefkvModule), otherRun])
      return { runtime: runtimeName(path), own, other }
    })
  )
}

export const printIdleStores = (results: ReadonlyArray<IdleResult>): void => {
  const cells = ({ changedFiles, cpuMs, writtenBytes }: IdleRun) => [cpuMs, `${writtenBytes}`, `${changedFiles}`]
  const rows = results.flatMap(({ other, own, runtime }) => {
    const row = [runtime, ...cells(own)]
    if (other === undefined) return [row]
    return [row, ["  the other version", ...cells(other)], ["  this ÷ the other", own.cpuMs / other.cpuMs, "", ""]]
  })
  console.log(`\nan idle store with files, for ${measureMs / 1000} s, from ${settleMs / 1000} s after its write`)
  console.log(table(["runtime", "CPU ms", "bytes written", "files changed"], rows))
}
