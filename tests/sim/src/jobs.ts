/**
 * Runs seeds in several processes. Each process takes every Nth seed and prints its results as lines of JSON. The
 * parent process reads the results in seed order, so that the totals, the hash and the first failure are the same as
 * with one process.
 */
import { writeSync } from "node:fs"
import { join } from "node:path"
import { Schema } from "effect"
import type { Result, Runner } from "./runners.ts"
import { linkToRun } from "./tabLink.ts"

const Ran = Schema.Struct({
  workload: Schema.String,
  seed: Schema.Number,
  hash: Schema.String,
  virtualMs: Schema.Number,
  counts: Schema.Record(Schema.String, Schema.Number),
  /** The text of `reportOf`; undefined if the run passed. */
  report: Schema.UndefinedOr(Schema.String).pipe(Schema.optionalKey)
})
/** The result of one run that is passed between processes. */
export type Ran = typeof Ran.Type
const readRan = Schema.decodeUnknownSync(Schema.fromJsonString(Ran))

/**
 * Describes a failed run. `how` contains the flags that are needed to repeat the run, besides the seed and the
 * workload.
 */
export const reportOf = (result: Result, traceLines: number, how: string, { isInTab }: Runner): string => {
  const which = result.workload === "mix" ? "" : ` --workload ${result.workload}`
  return [
    `\n${result.workload} seed ${result.seed} FAILED: ${result.failure}\n`,
    result.dump,
    `\nthe last ${traceLines} lines of the trace:`,
    ...result.trace.slice(-traceLines).map((line) => `  ${line}`),
    `\nrepeat it with: bun run sim --seed ${result.seed}${which}${how}`,
    // Offer the browser link only for runs without extra flags, because the page supports neither mutants nor `--engine
    // mirror`.
    how === "" && isInTab ? `see it in a browser: bun run tab, then ${linkToRun(result.workload, result.seed)}\n` : ""
  ].join("\n")
}

/**
 * Parses the "K/N" of `--share`. This process then runs the seeds at the offsets K, K + N, K + 2 N, … from the first
 * seed.
 */
export const shareOf = (text: string | undefined): { readonly share: number; readonly of: number } => {
  const [share = 0, of = 1] = text?.split("/").map(Number) ?? []
  return { share, of }
}

/** Sends a run to the parent process, which reads it in `runsOfJobs`. */
export const tell = (ran: Ran): void => {
  const bytes = new TextEncoder().encode(`${JSON.stringify(ran)}\n`)
  for (let at = 0; at < bytes.length;) at += writeSync(1, bytes, at)
}

/**
 * Starts `jobs` processes with `args`, and yields their results in seed order. The processes are killed when the caller
 * stops iterating.
 */
export async function* runsOfJobs(jobs: number, args: ReadonlyArray<string>, firstSeed: number): AsyncGenerator<Ran> {
  const seeds = args.some((arg) => arg.startsWith("--seed")) ? [] : ["--seeds", `${firstSeed}..`]
  const processes = Array.from({ length: jobs }, (_, k) =>
    Bun.spawn([process.execPath, join(import.meta.dir, "main.ts"), ...args, ...seeds, "--share", `${k}/${jobs}`], {
      stdout: "pipe",
      stderr: "inherit"
    })
  )
  try {
    let streams = processes.map(({ stdout }) => runsOfSeeds(stdout))
    while (streams.length > 0) {
      const ended = new Set<(typeof streams)[number]>()
      for (const stream of streams) {
        const next = await stream.next()
        if (next.done === true) ended.add(stream)
        else yield* next.value
      }
      streams = streams.filter((stream) => !ended.has(stream))
    }
    for (const one of processes) {
      if ((await one.exited) !== 0) throw new Error(`a process of --jobs ended with exit code ${one.exitCode}`)
    }
  } finally {
    for (const one of processes) one.kill()
  }
}

/** Yields all runs of one seed together: one for each workload. */
async function* runsOfSeeds(stdout: ReadableStream<Uint8Array>): AsyncGenerator<Array<Ran>> {
  let ofSeed: Array<Ran> = []
  for await (const line of linesOf(stdout)) {
    const ran = readRan(line)
    if (ofSeed.length > 0 && ofSeed[0]!.seed !== ran.seed) {
      yield ofSeed
      ofSeed = []
    }
    ofSeed.push(ran)
  }
  if (ofSeed.length > 0) yield ofSeed
}

async function* linesOf(stdout: ReadableStream<Uint8Array>): AsyncGenerator<string> {
  const text = new TextDecoder()
  let rest = ""
  for await (const chunk of stdout) {
    const lines = (rest + text.decode(chunk, { stream: true })).split("\n")
    rest = lines.pop() ?? ""
    yield* lines
  }
}
