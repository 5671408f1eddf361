/** Watches as async iterables. */

import { openWatchOf, sinceOf, type TxnClientService, withOwnSince } from "@reefkv/network-client/internal"
import type { Change, WatchOptions } from "@reefkv/network-client/internal/types"
import { Effect, Stream } from "effect"
import type { Watch } from "./ByteStore.ts"
import { checkSignal, endedBy, type SignalOptions } from "./endedBy.ts"
import { run } from "./idle.ts"
import { iterateChanges } from "./iterateChanges.ts"
import { localProcess } from "./localProcess.ts"
import { iterate } from "./Scan.ts"

const backgroundPages = Symbol("backgroundPages")
interface OwnWatch extends Watch {
  readonly [backgroundPages]: AsyncIterable<ReadonlyArray<Change>>
}

/**
 * The changes of a watch from `ByteStore.watch`, in pages of whole commits. Unlike a loop over the watch, a loop over
 * the pages does not keep the process alive.
 */
export const pagesInBackground = (watch: Watch): AsyncIterable<ReadonlyArray<Change>> =>
  (watch as OwnWatch)[backgroundPages]

/**
 * A write that is under way can commit below a new timestamp until its store has served a read at or above it. A `get` from
 * a store in this process takes no timestamp, so both it and the watch would miss that write. A read of any key prevents
 * that, whatever its result. `getNow` sends nothing to other stores, whose reads all have timestamps.
 */
const startTimestamp = (client: TxnClientService) => {
  const snapshot = client.snapshot()
  return Effect.tap(snapshot.timestamp, () => Effect.sync(() => snapshot.getNow(Uint8Array.of(0))))
}

export const watchOf = (client: TxnClientService, { signal, ...options }: WatchOptions & SignalOptions = {}): Watch => {
  checkSignal("watch", signal)
  const ready = run(
    Effect.suspend(() => {
      const since = sinceOf(options)
      return since === undefined ? startTimestamp(client) : Effect.succeed(since)
    })
  )
  // Its error is also that of the first `next()`. A program need not wait for both.
  ready.catch(() => {})
  const started = Effect.promise(async () => {
    const all = { ...options, since: await ready }
    if (sinceOf(options) === undefined) withOwnSince.add(all)
    return all
  })
  const changes = Stream.unwrap(Effect.map(started, (all) => client.watch(all)))
  const open = openWatchOf(client)
  const single = () => (open === undefined ? iterate(changes) : iterateChanges(Effect.flatMap(started, open)))
  const pages = () => Stream.toAsyncIterableWith(Stream.chunks(changes), localProcess.context)[Symbol.asyncIterator]()
  const watch: OwnWatch = {
    ready,
    [Symbol.asyncIterator]: () => endedBy(signal, single),
    [backgroundPages]: { [Symbol.asyncIterator]: () => endedBy(signal, pages) }
  }
  return watch
}
