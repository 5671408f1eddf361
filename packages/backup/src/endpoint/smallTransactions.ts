/**
 * Splits a restore's writes into transactions that can commit in one phase, with a single Raft entry and no locks to
 * write and remove. TiKV commits only small transactions that way, and ReefKV also a whole batch.
 */
import { onePhaseBytesMax, onePhaseKeysMax, requestBytesMax, smallBytesMax, smallKeysMax } from "@reefkv/client"
import type { Item } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"

export const smallAtOnce = 8

export const inSmallParts = (items: ReadonlyArray<Item>, isTikv: boolean): ReadonlyArray<ReadonlyArray<Item>> => {
  const keysMax = isTikv ? smallKeysMax : onePhaseKeysMax
  // Leave half of a one-phase commit for the overhead of each key.
  const bytesMax = isTikv ? requestBytesMax : onePhaseBytesMax / 2
  const keyBytesMax = isTikv ? smallBytesMax : bytesMax
  const parts: Array<Array<Item>> = []
  let part: Array<Item> | undefined
  let keyBytes = 0
  let bytes = 0
  for (const item of items) {
    const size = item.key.length + (item.value?.length ?? 0)
    bytes += size
    keyBytes += item.key.length
    if (part === undefined || part.length === keysMax || keyBytes > keyBytesMax || bytes > bytesMax) {
      part = []
      parts.push(part)
      keyBytes = item.key.length
      bytes = size
    }
    part.push(item)
  }
  return parts
}

/** Lets concurrent callers share one run of `check`. A caller succeeds only through a run that began after its call. */
export const sharedCheck = <E>(check: Effect.Effect<unknown, E>): Effect.Effect<void, E> => {
  const mutex = Semaphore.makeUnsafe(1)
  let begun = 0
  let passed = 0
  const runAfter = Effect.fnUntraced(function* (before: number) {
    if (passed > before) return
    const own = ++begun
    yield* check
    passed = own
  })
  return Effect.suspend(() => mutex.withPermit(runAfter(begun)))
}
