/** Runs a load on a system whose live data stays the same, and measures each tenth of it. */
import { scattered, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { diskMb, inParallel, median, memoryMb, type Subject } from "./Subject.ts"

export const loadNames = ["overwrites", "queue"] as const
export type LoadName = (typeof loadNames)[number]

export interface Sizes {
  readonly keys: number
  readonly overwrites: number
  readonly messages: number
}

export interface Tenth {
  /** Overwrites or messages so far. */
  readonly done: number
  readonly seconds: number
  readonly perSecond: number
  /** Means over the tenth: they rise and fall with each round of cleaning. */
  readonly diskMb: number
  readonly memoryMb: number
  readonly scanMs: number
  /** The median over the tenth. For a queue it is that of one message, from its sending to its processing. */
  readonly latencyMs: number
  readonly regions: number | undefined
}

const tenths = 10
const keysPerWrite = 10
const writers = 16
const valueBytes = 100
const latencyProbes = 2

const timed = async (run: () => Promise<void>): Promise<number> => {
  const startMs = performance.now()
  await run()
  return performance.now() - startMs
}

interface Load {
  readonly total: number
  /** A tenth is measured after each of so many parts. */
  readonly samples: number
  /** Returns latencies. */
  run(count: number): Promise<ReadonlyArray<number>>
  scan(): Promise<void>
}

const overwrites = async (subject: Subject, { keys, overwrites: total }: Sizes): Promise<Load> => {
  const value = valuesOf(seededRandom(seedDefault), valueBytes)
  const groups = Math.ceil(keys / keysPerWrite)
  // Groups that are written at the same time differ, so transactions do not conflict.
  const order = Array.from({ length: groups }, (_, i) => i).sort((a, b) => scattered(a) - scattered(b))
  let next = 0
  const write = (): Promise<void> => {
    const first = (order[next++ % groups] as number) * keysPerWrite
    return subject.write(
      Array.from({ length: Math.min(keysPerWrite, keys - first) }, (_, i) => first + i),
      value()
    )
  }
  await inParallel(groups, writers, write)
  return {
    total,
    samples: 5,
    run: async (count) => {
      const latencies: Array<number> = []
      await inParallel(Math.ceil(count / keysPerWrite), writers, async () => void latencies.push(await timed(write)))
      return latencies
    },
    scan: () => subject.scan(keys)
  }
}

const messages = ({ queue }: Subject, { messages: total }: Sizes): Load => {
  if (queue === undefined) throw new Error("this system has no queues")
  return {
    total,
    // A scan of the empty queue takes 1 ms after a round of cleaning, and 40 ms before it.
    samples: 40,
    run: async (count) => {
      await queue.pass(count)
      const latencies: Array<number> = []
      for (let i = 0; i < latencyProbes; i++) latencies.push(await timed(() => queue.pass(1)))
      return latencies
    },
    scan: queue.scan
  }
}

export const measureTenths = async (
  subject: Subject,
  name: LoadName,
  sizes: Sizes,
  directory: string
): Promise<ReadonlyArray<Tenth>> => {
  const load = name === "overwrites" ? await overwrites(subject, sizes) : messages(subject, sizes)
  const { samples } = load
  const part = Math.max(1, Math.round(load.total / tenths / samples))
  const beganMs = performance.now()
  const all: Array<Tenth> = []
  for (let tenth = 1; tenth <= tenths; tenth++) {
    const latencies: Array<ReadonlyArray<number>> = []
    const sums = { runMs: 0, scanMs: 0, diskMb: 0, memoryMb: 0 }
    for (let i = 0; i < samples; i++) {
      sums.runMs += await timed(async () => void latencies.push(await load.run(part)))
      sums.scanMs += await timed(load.scan)
      sums.diskMb += diskMb(directory)
      sums.memoryMb += memoryMb(subject.pids)
    }
    all.push({
      done: tenth * samples * part,
      seconds: (performance.now() - beganMs) / 1_000,
      perSecond: (samples * part * 1_000) / sums.runMs,
      diskMb: sums.diskMb / samples,
      memoryMb: sums.memoryMb / samples,
      scanMs: sums.scanMs / samples,
      latencyMs: median(latencies.flat()),
      regions: await subject.regions()
    })
    process.stderr.write(
      `  ${name}: ${tenth} of ${tenths} after ${((performance.now() - beganMs) / 1_000).toFixed(0)} s\n`
    )
  }
  return all
}
