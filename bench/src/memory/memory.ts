/**
 * `bench memory`: resident memory of a store with many keys, and of the playground with its data set. Each is measured when it is
 * loaded, after a time without traffic, and after reads of scattered keys. container.ts has the other parts.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { settleTimeoutMs } from "../cluster/control.ts"
import { type Engine, keepsFiles, ownRoot, startReef } from "../cluster/reefkv.ts"
import { reefTarget } from "../cluster/reefTarget.ts"
import { versionsOf } from "../cluster/systems.ts"
import type { Target } from "../cluster/Target.ts"
import { writeAll } from "../cluster/writeAll.ts"
import { spawnChild, until } from "../process/child.ts"
import { memoryOf } from "../process/procfs.ts"
import { keyOf, scattered, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"
import { containerParts, measureContainer } from "./container.ts"

export interface MemoryOptions {
  readonly engine: Engine
  /** Keys of the store; 0 skips it. */
  readonly keys: number
  readonly parts: ReadonlyArray<(typeof memoryParts)[number]>
  /** Of the application in a container. */
  readonly rows: number
  /** The directory of another checkout, which is measured afterwards. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const memoryDefaults = { engine: "sqlite" as Engine, keys: 2_000_000, rows: 200_000 } as const
export const memoryParts = ["store", "playground", ...containerParts] as const

const valueBytes = 256
const batchSize = 64
const callers = 16
const reads = sized(200_000, 1_000)
/** Without traffic the runtime returns free memory to the system after some time. */
const settleSeconds = sized(30, 0)

interface Row {
  readonly what: string
  readonly when: string
  readonly residentBytes: number
  readonly anonymousBytes: number
  readonly peakBytes: number
}

export const benchMemory = async (options: MemoryOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const has = (part: (typeof memoryParts)[number]): boolean => options.parts.includes(part)
  const results = has("store") || has("playground") ? await measureVersions(options) : []
  const container = containerParts.some(has)
    ? await inDirectory(options, (directory) => measureContainer(options.parts, options.rows, directory))
    : []
  await writeJson(options.json, { bench: "memory", environment: env, options, results, container })
}

const inDirectory = async <A>(options: MemoryOptions, work: (directory: string) => Promise<A>): Promise<A> => {
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-memory-"))
  return work(directory).finally(() => rm(directory, { recursive: true, force: true }))
}

const measureVersions = async (options: MemoryOptions) => {
  const results: Array<Row & { readonly system: string }> = []
  for (const { name, root } of await versionsOf(options.engine, options.against)) {
    const rows = await inDirectory(options, async (directory) => [
      ...(options.parts.includes("store") && options.keys > 0 ? await measureStore(options, root, directory) : []),
      ...(options.parts.includes("playground") ? await measurePlayground(options, root, directory) : [])
    ])
    results.push(...rows.map((row) => ({ system: name, ...row })))
  }
  console.log(
    table(
      ["system", "what", "when", "resident MB", "anonymous MB", "highest MB"],
      results.map(({ anonymousBytes, peakBytes, residentBytes, system, what, when }) => [
        system,
        what,
        when,
        residentBytes / 1e6,
        anonymousBytes / 1e6,
        peakBytes / 1e6
      ])
    )
  )
  console.log("goals: a store with 2 million keys, and the playground with its data set, below 300 MB resident")
  return results
}

const measureStore = async (options: MemoryOptions, root: string | undefined, directory: string) => {
  const { engine, keys } = options
  const target = await reefTarget(await startReef({ engine, directory, stores: 1, root }), engine)
  try {
    const [pid] = target.pids
    const what = `store with ${keys.toLocaleString("en-US")} keys`
    const rowOf = (when: string): Row => ({ what, when, ...memoryOf(pid!) })
    const startedMs = performance.now()
    const value = valuesOf(seededRandom(seedDefault), valueBytes)
    await writeAll(target, { keys, batchSize, callers, keyAt: (i) => keyOf(scattered(i)), value })
    const rows = [rowOf("after the load")]
    console.log(`  ${what}: written in ${Math.round((performance.now() - startedMs) / 1000)} s`)
    await Bun.sleep(settleSeconds * 1000)
    rows.push(rowOf(`${settleSeconds} s later`))
    await readScattered(target, keys)
    rows.push(rowOf(`after ${reads.toLocaleString("en-US")} reads`))
    return rows
  } finally {
    await target.close()
  }
}

const readScattered = async (target: Target, keys: number): Promise<void> => {
  const random = seededRandom(seedDefault)
  const caller = async (): Promise<void> => {
    for (let read = 0; read < reads / callers; read += batchSize) {
      const batch = Array.from({ length: batchSize }, () => keyOf(scattered(Math.floor(random() * keys))))
      // A region may have a new leader, or may have been split.
      const attempt = async () => (await new Promise<boolean>((done) => target.batchGet(batch, done))) || undefined
      await until("a batch of keys", settleTimeoutMs, attempt)
    }
  }
  await Promise.all(Array.from({ length: callers }, caller))
}

const measurePlayground = async ({ engine }: MemoryOptions, root: string | undefined, directory: string) => {
  const main = join(root ?? ownRoot, "apps/playground/src/main.ts")
  const data = join(directory, "playground")
  const child = spawnChild("playground", [
    ...[process.execPath, main, "--quiet", "--port", "0"],
    ...["--engine", engine, ...((await keepsFiles(engine)) ? ["--data", data] : [])]
  ])
  try {
    await child.line(/Ctrl-C stops it/)
    const rowOf = (when: string): Row => ({ what: "playground", when, ...memoryOf(child.pid) })
    const rows = [rowOf("after load and reads")]
    await Bun.sleep(settleSeconds * 1000)
    return [...rows, rowOf(`${settleSeconds} s later`)]
  } finally {
    await child.stop()
  }
}
