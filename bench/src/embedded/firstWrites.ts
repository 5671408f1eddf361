/** How long a new process needs from its import to its first write, on Bun and on Node. */
import { mkdir, rm } from "node:fs/promises"
import { join } from "node:path"
import { median } from "../cluster/closedLoop.ts"
import { otherName } from "../cluster/systems.ts"
import { table } from "../report.ts"
import { isTiny, sized } from "../tiny.ts"
import { buildProgram } from "./buildPackage.ts"
import type { FirstWriteTimes } from "./firstWrite.ts"
import { type LibraryName, libraryNames } from "./libraries.ts"

/** What the benchmarks with new processes have in common. */
export interface ProcessOptions {
  readonly directory: string
  readonly reefkvModule: string
  /** The package of another checkout. */
  readonly otherModule: string | undefined
  /** Paths of runtimes besides Bun. */
  readonly runtimes: ReadonlyArray<string>
}

export interface FirstWriteResult {
  readonly runtime: string
  readonly name: string
  readonly runs: ReadonlyArray<FirstWriteTimes>
}

interface Subject {
  readonly name: string
  readonly library: LibraryName
  readonly module: string
  readonly cache?: string
}

const versionOf = (path: string): string => Bun.spawnSync([path, "--version"]).stdout.toString().trim()

/** The Node on PATH, if it can run the program. */
export const nodeOnPath = (): ReadonlyArray<string> => {
  const path = Bun.which("node")
  // A tiny run imports the sources, on Bun.
  if (path === null || isTiny) return []
  return Bun.semver.satisfies(versionOf(path), ">=26") ? [path] : []
}

export const runtimeName = (path: string): string =>
  path === process.execPath ? `Bun ${Bun.version}` : `Node ${versionOf(path).slice(1)}`

const subjectsOn = (path: string, { directory, otherModule, reefkvModule }: ProcessOptions): ReadonlyArray<Subject> =>
  libraryNames.flatMap((library) => {
    const own = { name: library, library, module: reefkvModule }
    if (!library.startsWith("reefkv")) return own
    const other = otherModule === undefined ? [] : [{ name: otherName(library), library, module: otherModule }]
    const hasCache = path !== process.execPath && library === "reefkv, files"
    const cached = hasCache ? [{ ...own, name: `${library}, NODE_COMPILE_CACHE`, cache: join(directory, "cache") }] : []
    return [own, ...other, ...cached]
  })

export const measureFirstWrites = async (
  options: ProcessOptions,
  runs: number
): Promise<ReadonlyArray<FirstWriteResult>> => {
  const program = await buildProgram("firstWrite", options.directory)
  const results = [process.execPath, ...options.runtimes].flatMap((path) =>
    subjectsOn(path, options).map((subject) => ({ ...subject, path, runs: [] as Array<FirstWriteTimes> }))
  )
  const parent = join(options.directory, "first")
  for (let run = sized(0, 1); run <= runs; run++) {
    for (const { cache, library, module, name, path, runs: times } of results) {
      await mkdir(parent)
      const env = { ...process.env, NODE_COMPILE_CACHE: cache }
      const { stderr, stdout, success } = Bun.spawnSync([path, program, library, parent, module], { env })
      if (!success) throw new Error(`${name} has failed:\n${stderr}`)
      // The first run fills the caches.
      if (run > 0) times.push(JSON.parse(stdout.toString()) as FirstWriteTimes)
      await rm(parent, { recursive: true })
    }
  }
  return results.map(({ name, path, runs }) => ({ runtime: runtimeName(path), name, runs }))
}

export const printFirstWrites = (results: ReadonlyArray<FirstWriteResult>): void => {
  const parts = ["ms", "cpuMs", "importMs", "againMs"] as const
  const medians = ({ runs }: FirstWriteResult) => parts.map((part) => median(runs.map((run) => run[part])))
  const rows = results.flatMap((result) => {
    const row = [`${result.runtime}, ${result.name}`, ...medians(result)]
    const own = results.find(({ name, runtime }) => runtime === result.runtime && otherName(name) === result.name)
    if (own === undefined) return [row]
    const others = medians(result)
    return [row, ["  this ÷ the other", ...medians(own).map((figure, i) => figure / (others[i] ?? Number.NaN))]]
  })
  console.log(`\na new process: milliseconds, medians of ${results[0]?.runs.length} interleaved runs`)
  console.log(
    table(["runtime, library", "import to first write", "its CPU time", "import alone", "another store"], rows)
  )
}
