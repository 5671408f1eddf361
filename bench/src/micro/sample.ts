/** Times the calls of one row with tinybench, and records how much of that time was work. */
import { Bench, type Statistics } from "tinybench"
import { runnableMs } from "../process/procfs.ts"
import { sized } from "../tiny.ts"
import type { Micro } from "./Suite.ts"

/** An uninterrupted series of calls. */
export interface Trial {
  /** The duration of each call. */
  readonly samplesMs: ReadonlyArray<number>
  readonly wallMs: number
  /** Of all threads. */
  readonly cpuMs: number
  /** The time in which the calling thread neither ran nor waited for a core. Only Linux reports it. */
  readonly blockedMs: number | undefined
}

const readClocks = () => {
  const { system, user } = process.cpuUsage()
  return { wallMs: performance.now(), cpuMs: (system + user) / 1000, runnableMs: runnableMs() }
}

const settleMsMax = sized(5_000, 0)
const settleWindowMs = 25
/** A process that works for less than this share of a window is idle. It is low, because a busy machine grants little more. */
const idleShare = 0.05

/** Waits until the process is idle, so that a row does not pay for the flushes that earlier writes have left to do. */
export const settle = async (): Promise<void> => {
  for (const endMs = performance.now() + settleMsMax; performance.now() < endMs;) {
    const start = readClocks()
    await Bun.sleep(settleWindowMs)
    const end = readClocks()
    if (end.cpuMs - start.cpuMs < idleShare * settleWindowMs) return
  }
}

/** Calls `run` until it has both taken `timeMs` and been called `samplesMin` times. */
export const sample = async (run: Micro["run"], timeMs: number, samplesMin: number): Promise<Trial> => {
  let start = readClocks()
  let end = start
  const bench = new Bench({
    time: timeMs,
    iterations: samplesMin,
    warmup: false,
    retainSamples: true,
    throws: true,
    setup: () => {
      start = readClocks()
    },
    teardown: () => {
      end = readClocks()
    }
  })
  // tinybench would decide this by the first call, but an engine returns a promise only when it has to wait.
  bench.add("row", run, { async: true })
  await bench.run()
  const wallMs = end.wallMs - start.wallMs
  return {
    samplesMs: latencyOf(bench).samples ?? [],
    wallMs,
    cpuMs: end.cpuMs - start.cpuMs,
    blockedMs:
      start.runnableMs === undefined || end.runnableMs === undefined
        ? undefined
        : Math.max(0, wallMs - (end.runnableMs - start.runnableMs))
  }
}

/** tinybench's statistics of the samples of several trials. It does not export that function, so a task replays the durations. */
export const statisticsOf = (trials: ReadonlyArray<Trial>): Statistics => {
  const samplesMs = trials.flatMap((trial) => trial.samplesMs)
  const bench = new Bench({ time: 0, iterations: samplesMs.length, warmup: false, throws: true })
  let next = 0
  bench.add("replay", () => ({ overriddenDuration: samplesMs[next++] }), { async: false })
  bench.runSync()
  return latencyOf(bench)
}

const latencyOf = ({ results: [result] }: Bench): Statistics => {
  if (result === undefined || !("latency" in result)) throw new Error("tinybench returned no result")
  return result.latency
}
