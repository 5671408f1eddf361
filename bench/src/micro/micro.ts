/**
 * `bench micro`: benchmarks of single components, one after the other in one process. Shows the time per item (a put, an
 * entry, a lookup). The engines stand side by side, and a wrong answer ends the run.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { loadEngine } from "@reefkv/process"
import { Effect } from "effect"
import { Bench } from "tinybench"
import { seedDefault } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { codecSuite } from "./codecs.ts"
import { engineSuite, splitCheckSuite } from "./engines.ts"
import { lookupSuite } from "./lookups.ts"
import { raftSuite } from "./raft.ts"
import { type Micro, type Suite, sink } from "./Suite.ts"

export interface MicroOptions {
  /** Names, paths of modules or packages. */
  readonly engines: ReadonlyArray<string>
  readonly only: string | undefined
  readonly timeMs: number
  readonly directory: string | undefined
  readonly json: string | undefined
}

interface MicroResult {
  readonly name: string
  /** The engine as it was given, or empty if the operation uses none. */
  readonly variant: string
  readonly unit: string
  readonly itemsPerSecond: number
  /** Median time per item. */
  readonly p50Micros: number
  /** 99th percentile of the time per call, which may have many items. */
  readonly callP99Micros: number
  readonly calls: number
}

interface Part {
  readonly variant: string
  readonly open: (directory: string) => Suite | Promise<Suite>
}

export const benchMicro = async (options: MicroOptions): Promise<void> => {
  const parts: Array<Part> = []
  for (const variant of new Set(options.engines)) {
    const factory = await Effect.runPromise(loadEngine(variant))
    for (const suite of [engineSuite, splitCheckSuite]) parts.push({ variant, open: (at) => suite(factory, at) })
  }
  for (const open of [raftSuite, codecSuite, lookupSuite]) parts.push({ variant: "", open })
  const env = environment(undefined)
  console.log(environmentLine(env))
  const results: Array<MicroResult> = []
  for (const [i, part] of parts.entries()) results.push(...(await runPart(part, `${i + 1}/${parts.length}`, options)))
  if (results.length === 0) throw new Error(`--only: no benchmark has "${options.only}" in its name`)
  print(results)
  await writeJson(options.json, { bench: "micro", environment: env, seed: seedDefault, results })
}

/** One engine is open at a time, so that its background work does not count for another. */
const runPart = async (
  { open, variant }: Part,
  position: string,
  options: MicroOptions
): Promise<Array<MicroResult>> => {
  await using stack = new AsyncDisposableStack()
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-micro-"))
  stack.defer(() => rm(directory, { recursive: true, force: true }))
  const suite = await open(directory)
  stack.defer(suite.close)
  const results: Array<MicroResult> = []
  for (const micro of suite.benches.filter(({ name }) => name.includes(options.only ?? ""))) {
    const title = variant === "" ? micro.name : `${variant}: ${micro.name}`
    process.stderr.write(`  ${position} ${title}\n`)
    try {
      if (results.length === 0) await suite.prepare?.()
      await micro.prepare?.()
      results.push(await measure(micro, variant, options.timeMs))
      micro.check(sink)
    } catch (cause) {
      throw new Error(`${title}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause })
    }
  }
  return results
}

/** A benchmark ends after its time, or after this many calls if they take longer. */
const iterationsMin = 3

const measure = async (micro: Micro, variant: string, timeMs: number): Promise<MicroResult> => {
  const bench = new Bench({
    time: timeMs,
    iterations: iterationsMin,
    warmupTime: timeMs / 4,
    warmupIterations: 1,
    throws: true
  })
  // tinybench would decide this by the first call, but an engine returns a promise only when it has to wait.
  bench.add(micro.name, micro.run, { async: true })
  const [task] = await bench.run()
  const result = task?.result
  if (result === undefined || !("latency" in result)) throw new Error(`${micro.name}: no result`)
  const { latency, period } = result
  return {
    name: micro.name,
    variant,
    unit: micro.unit,
    itemsPerSecond: (micro.items * 1000) / period,
    p50Micros: ((latency.p50 ?? latency.mean) * 1000) / micro.items,
    callP99Micros: (latency.p99 ?? latency.max) * 1000,
    calls: latency.samplesCount
  }
}

const print = (results: ReadonlyArray<MicroResult>): void => {
  for (const some of Map.groupBy(results, ({ variant }) => variant === "").values()) {
    const variants = [...new Set(some.map(({ variant }) => variant))]
    const header = variants.flatMap((variant) => [`${variant} µs`.trim(), "per second"])
    const rows = Array.from(
      Map.groupBy(some, ({ name }) => name),
      ([name, row]) => [
        name,
        row[0]?.unit,
        ...variants.flatMap((variant) => {
          const result = row.find((one) => one.variant === variant)
          return [result?.p50Micros, result?.itemsPerSecond]
        })
      ]
    )
    console.log(`\n${table(["benchmark", "item", ...header], rows)}`)
  }
  console.log("\nµs is the median time of one item. The rate includes the calls that stall.")
}
