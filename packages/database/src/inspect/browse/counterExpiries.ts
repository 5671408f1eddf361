/**
 * Reads the expiry times of counters. Each time is stored under a separate key, and these keys sort in the same order
 * as the counters.
 */

import { compareBytes, hex, type KvError, nextKey } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { counterExpiryKey } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import type { Reads } from "./ranges.ts"
import { type StoredRow, unlessForeign } from "./storedRow.ts"

/**
 * Adds `expiresMs` to each counter that expires. `counters` must be adjacent in key order, so that one scan finds all
 * their expiry times.
 */
export const withExpiries = Effect.fnUntraced(function* (
  reads: Reads,
  counters: ReadonlyArray<StoredRow>
): Effect.fn.Return<ReadonlyArray<StoredRow>, KvError> {
  const keys = counters.map(({ storedKey }) => counterExpiryKey(storedKey)).sort(compareBytes)
  const [start, last] = [keys[0], keys.at(-1)]
  if (start === undefined || last === undefined) return counters
  const found = yield* Stream.runCollect(reads.scan({ start, end: nextKey(last) }))
  const times = new Map(found.map(([key, bytes]) => [hex(key), unlessForeign(() => Number(decodeValue(bytes)))]))
  return counters.map((counter) => {
    const expiresMs = times.get(hex(counterExpiryKey(counter.storedKey)))
    return expiresMs === undefined || Number.isNaN(expiresMs) ? counter : { ...counter, expiresMs }
  })
})
