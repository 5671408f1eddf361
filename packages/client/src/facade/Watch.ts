/** Watches as async iterables. */

import { Effect, Stream } from "effect"
import type { TxnClientService } from "../clients/TxnClient.ts"
import { sinceOf } from "../contract/arguments.ts"
import type { SnapshotOptions, WatchOptions } from "../contract/options.ts"
import { ofThisMoment } from "../txn/reads/ReadTimestamp.ts"
import { withoutYield } from "../txn/requests/Timestamps.ts"
import { hasOwnSince } from "../watch/makeWatch.ts"
import { checkSignal, endedBy, type SignalOptions } from "./endedBy.ts"
import { run } from "./idle.ts"
import { iterateChanges } from "./iterateChanges.ts"
import { localProcess } from "./localProcess.ts"
import type { StoreWatch } from "./Store.ts"

const untilAborted = (signal: AbortSignal): Effect.Effect<undefined> =>
  Effect.callback((resume) => {
    const onAbort = (): void => resume(Effect.undefined)
    if (signal.aborted) return onAbort()
    signal.addEventListener("abort", onAbort, { once: true })
    return Effect.sync(() => signal.removeEventListener("abort", onAbort))
  })

const thisMoment: SnapshotOptions & { readonly [ofThisMoment]: true } = { [ofThisMoment]: true }

/**
 * Takes the timestamp at which a watch begins. The client's later calls wait for this timestamp, so that the watch
 * cannot miss their changes. If the watch is aborted, those calls are released, and `ready` gets an ordinary timestamp.
 */
const startTimestamp = (client: TxnClientService, signal: AbortSignal | undefined) => {
  const { timestamp } = client.snapshot(thisMoment)
  if (signal === undefined) return timestamp
  return Effect.flatMap(Effect.raceFirst(timestamp, untilAborted(signal)), (ts) =>
    ts === undefined ? client.snapshot().timestamp : Effect.succeed(ts)
  )
}

export const watchOf = (
  client: TxnClientService,
  { signal, ...options }: WatchOptions & SignalOptions = {}
): StoreWatch => {
  checkSignal("watch", signal)
  const ready = run(
    Effect.suspend(() => {
      const since = sinceOf(options)
      return since === undefined ? startTimestamp(client, signal) : Effect.succeed(since)
    }).pipe(withoutYield)
  )
  // Mark a rejection of `ready` as handled. The first `next()` rejects with the same error, so a program need not await
  // both.
  ready.catch(() => {})
  const started = Effect.promise(async () => ({
    ...options,
    since: await ready,
    [hasOwnSince]: sinceOf(options) === undefined
  }))
  const changes = Stream.unwrap(Effect.map(started, (all) => client.watch(all)))
  const single = () => iterateChanges(Effect.flatMap(started, client.openWatch))
  const pages = () => Stream.toAsyncIterableWith(Stream.chunks(changes), localProcess.context)[Symbol.asyncIterator]()
  return {
    ready,
    [Symbol.asyncIterator]: () => endedBy(signal, single),
    pagesInBackground: { [Symbol.asyncIterator]: () => endedBy(signal, pages) }
  }
}
