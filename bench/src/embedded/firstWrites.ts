/** How long a new process needs until its first write, on Bun and on Node. */
import { mkdir, rm } from "node:fs/promises"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { median } from "../cluster/closedLoop.ts"
import { spawnChild } from "../process/child.ts"
import { table } from "../report.ts"
import type { FirstWriteTimes } from "./firstWrite.ts"
import { type LibraryName, libraryNames } from "./libraries.ts"

export interface FirstWriteOptions {
  readonly runs: number
  readonly directory: string
  readonly reefkvModule: string
  /** Paths of runtimes besides Bun. */
  readonly runtimes: ReadonlyArray<string>
}

export interface FirstWriteResult {
  readonly runtime: string
  readonly library: LibraryName
  readonly runs: ReadonlyArray<FirstWriteTimes>
}

/** The first Node that runs TypeScript by itself, as the measured program is. */
const oldestNode = [22, 18] as const

const versionOf = (path: string): string => Bun.spawnSync([path, "--version"]).stdout.toString().trim()

/** The Node on PATH, if it can run the program. */
export const nodeOnPath = (): ReadonlyArray<string> => {
  const path = Bun.which("node")
  if (path === null) return []
  const [major = 0, minor = 0] = versionOf(path).slice(1).split(".").map(Number)
  return major > oldestNode[0] || (major === oldestNode[0] && minor >= oldestNode[1]) ? [path] : []
}

const program = fileURLToPath(new URL("./firstWrite.ts", import.meta.url))

export const measureFirstWrites = async (options: FirstWriteOptions): Promise<ReadonlyArray<FirstWriteResult>> => {
  const { directory, reefkvModule, runs } = options
  const runtimes = [process.execPath, ...options.runtimes]
  const results = runtimes.flatMap((path) =>
    libraryNames.map((library) => ({ path, runtime: nameOf(path), library, runs: [] as Array<FirstWriteTimes> }))
  )
  const parent = join(directory, "first")
  for (let run = 0; run < runs; run++) {
    for (const result of results) {
      await mkdir(parent)
      const child = spawnChild(result.library, [result.path, program, result.library, parent, reefkvModule])
      const [line] = await child.line(/^\{.*\}$/)
      await child.stop()
      result.runs.push(JSON.parse(line) as FirstWriteTimes)
      await rm(parent, { recursive: true })
    }
  }
  return results.map(({ library, runs, runtime }) => ({ runtime, library, runs }))
}

const nameOf = (path: string): string =>
  path === process.execPath ? `Bun ${Bun.version}` : `Node ${versionOf(path).slice(1)}`

export const printFirstWrites = (results: ReadonlyArray<FirstWriteResult>): void => {
  const cells = (runs: ReadonlyArray<FirstWriteTimes>, part: keyof FirstWriteTimes): string => {
    const all = runs.map((run) => run[part])
    return `${Math.min(...all).toFixed(0)} / ${median(all).toFixed(0)}`
  }
  console.log(`\na new process: milliseconds, minimum / median of ${results[0]?.runs.length} runs`)
  console.log(
    table(
      ["runtime, library", "import", "its CPU time", "open and first write", "their CPU time", "another store"],
      results.map(({ library, runs, runtime }) => [
        `${runtime}, ${library}`,
        cells(runs, "importMs"),
        cells(runs, "importCpuMs"),
        cells(runs, "writeMs"),
        cells(runs, "writeCpuMs"),
        cells(runs, "againMs")
      ])
    )
  )
}
