/** Lets the tools, which use Effect, run the counts and searches of a queue. */
import { type Snapshot, snapshotOf } from "@reefkv/client"
import { KvError } from "@reefkv/wire"
import { Effect } from "effect"
import { QueueReader } from "./QueueReader.ts"

/** An interruption ends `search` before its next read. */
export const readQueue = <A>(
  snapshot: Snapshot,
  name: string,
  nowMs: number,
  search: (queue: QueueReader) => Promise<A>
): Effect.Effect<A, KvError> =>
  Effect.callback((resume, signal) => {
    search(new QueueReader(snapshotOf(snapshot), name, nowMs, signal)).then(
      (found) => resume(Effect.succeed(found)),
      (error: unknown) => resume(error instanceof KvError ? Effect.fail(error) : Effect.die(error))
    )
  })
