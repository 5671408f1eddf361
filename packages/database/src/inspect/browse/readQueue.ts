/** Lets the tools, which use Effect, run the counts and searches of a queue. */
import type { Snapshot, ViewReader } from "@reefkv/client"
import { KvError } from "@reefkv/wire"
import { Effect } from "effect"
import { QueueReader } from "./QueueReader.ts"

/** An interruption cancels the reads in flight, and `search` can start no further read. */
export const readQueue = <A>(
  snapshot: Snapshot,
  name: string,
  nowMs: number,
  search: (queue: QueueReader) => Promise<A>
): Effect.Effect<A, KvError> =>
  Effect.callback((resume, signal) => {
    search(new QueueReader({ reader: cancelledBy(signal, snapshot.reader) }, name, nowMs)).then(
      (found) => resume(Effect.succeed(found)),
      (error: unknown) => resume(error instanceof KvError ? Effect.fail(error) : Effect.die(error))
    )
  })

const cancelledBy = (signal: AbortSignal, reader: ViewReader): ViewReader => ({
  timestampNow: () => reader.timestampNow(),
  mayHaveLocked: (range) => reader.mayHaveLocked(range),
  relyOn: (name, absence) => reader.relyOn(name, absence),
  read: (request, done) => {
    signal.throwIfAborted()
    const onAbort = (): void => {
      cancel?.()
      // Fail the read, so that a scan releases its protection from garbage collection.
      done(signal.reason)
    }
    const cancel = reader.read(request, (outcome) => {
      signal.removeEventListener("abort", onAbort)
      done(outcome)
    })
    if (cancel === undefined) return undefined
    signal.addEventListener("abort", onAbort)
    return () => {
      signal.removeEventListener("abort", onAbort)
      cancel()
    }
  }
})
