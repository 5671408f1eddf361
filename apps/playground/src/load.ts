/**
 * Loads a data set through the network client, and reads all keys back. Both use batches, with a limit on concurrent
 * ones.
 */

import type { KvError, RawClientService } from "@reefkv/client"
import { counted, equalBytes } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import type { DataSet } from "./dataset.ts"
import type { Pair } from "./Pairs.ts"
import type { Terminal } from "./terminal.ts"

const batchKeys = 256
/** With `batchesOpen`, far below the bytes that a region and a store let wait. */
const batchBytes = 1024 * 1024
const batchesOpen = 16
/** Longer than elections and splits take; the load fails only if the cluster is unavailable for this long. */
const batchTimeoutMs = 60_000
/** How often a batch is repeated after a lost answer, such as when a store is killed during the load. */
const repeatsMax = 3

export interface LoadResult {
  readonly keys: number
  readonly bytes: number
  readonly elapsedMs: number
}
export interface ReadBackResult extends LoadResult {
  readonly missing: number
  readonly different: number
}

/** Runs `work` for all batches and shows the progress. */
const overBatches = Effect.fnUntraced(function* (
  label: string,
  { pairs }: DataSet,
  terminal: Terminal,
  work: (batch: ReadonlyArray<Pair>) => Effect.Effect<void, KvError>
) {
  const startedMs = yield* Clock.currentTimeMillis
  let done = 0
  yield* Effect.forEach(
    pairs.batches(batchKeys, batchBytes),
    Effect.fnUntraced(function* ([from, to]: readonly [number, number]) {
      const batch = pairs.slice(from, to)
      yield* work(batch)
      done += batch.length
      const seconds = Math.max(1, (yield* Clock.currentTimeMillis) - startedMs) / 1000
      terminal.progress(label, done, pairs.length, `${counted(done, "key")}, ${Math.round(done / seconds)} keys/s`)
    }),
    { concurrency: batchesOpen, discard: true }
  )
  terminal.endProgress()
  return { keys: pairs.length, bytes: pairs.bytes, elapsedMs: (yield* Clock.currentTimeMillis) - startedMs }
})

export const load = (client: RawClientService, data: DataSet, terminal: Terminal): Effect.Effect<LoadResult, KvError> =>
  overBatches("loading  ", data, terminal, (batch) =>
    // Repeat a batch whose answer was lost. Its first request may still arrive, but has the same values as the repeat.
    Effect.retry(
      client.batchPut(
        batch.map(({ key, value }) => [key, value] as const),
        { timeoutMs: batchTimeoutMs }
      ),
      { while: ({ reason }) => reason === "undetermined", times: repeatsMax }
    )
  )

export const readBack = Effect.fnUntraced(function* (client: RawClientService, data: DataSet, terminal: Terminal) {
  let missing = 0
  let different = 0
  const result = yield* overBatches("reading  ", data, terminal, (batch) =>
    Effect.map(
      client.batchGet(
        batch.map(({ key }) => key),
        { timeoutMs: batchTimeoutMs }
      ),
      (values) => {
        batch.forEach(({ value }, i) => {
          const found = values[i]
          if (found === undefined) missing++
          else if (!equalBytes(found, value)) different++
        })
      }
    )
  )
  return { ...result, missing, different } satisfies ReadBackResult
})
