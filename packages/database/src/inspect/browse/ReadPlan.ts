/**
 * A read plan is a generator that yields the reads it needs, and lets its caller execute them. The tools run a plan
 * with Effect, and the package `reefkv` runs it with promises, so both get the same result from the same code.
 */
import type { KvError } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import type { Reads } from "./ranges.ts"

type PlannedRead =
  | {
      readonly scan: Parameters<Reads["scan"]>[0]
      /** The scan ends when this returns false. */
      readonly visit: (key: Uint8Array, value: Uint8Array) => boolean
    }
  | {
      readonly keys: ReadonlyArray<Uint8Array>
      readonly receive: (values: ReadonlyArray<Uint8Array | undefined>) => void
    }

export type ReadPlan<A> = Generator<PlannedRead, A, void>

/** The number of keys that are read at once. A search can exceed its byte limit by at most this many values. */
const keysAtOnce = 16

/** Visits the keys that exist, until their values reach `bytesMax`. Returns how many of the keys it has read. */
export function* visitKeys(
  keys: ReadonlyArray<Uint8Array>,
  bytesMax: number,
  visit: (key: Uint8Array, value: Uint8Array) => void
): ReadPlan<number> {
  let [read, bytes] = [0, 0]
  while (read < keys.length && bytes < bytesMax) {
    const batch = keys.slice(read, read + keysAtOnce)
    read += batch.length
    yield {
      keys: batch,
      receive: (values) => {
        for (const [at, key] of batch.entries()) {
          const value = values[at]
          if (value === undefined) continue
          bytes += value.length
          visit(key, value)
        }
      }
    }
  }
  return read
}

export const runPlan = Effect.fnUntraced(function* <A>(reads: Reads, plan: ReadPlan<A>): Effect.fn.Return<A, KvError> {
  for (let step = plan.next(); ; step = plan.next()) {
    if (step.done) return step.value
    const read = step.value
    if ("keys" in read) {
      read.receive(yield* Effect.forEach(read.keys, (key) => reads.get(key), { concurrency: keysAtOnce }))
    } else {
      yield* Stream.runForEachWhile(reads.scan(read.scan), ([key, value]) => Effect.succeed(read.visit(key, value)))
    }
  }
})
