/**
 * Applies the log to a restored base. It collects the last change of each key over many objects, writes them, and then records
 * its position. After an interruption the objects since that position are applied again, which gives each key the same last value.
 */

import { compareBytes, type Item } from "@reefkv/wire"
import { batchSize, Memory } from "@reefkv/wire/internal/memory"
import { Effect } from "effect"
import { Batch } from "../common/Batch.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { encodedBytesOf, type LogChange } from "../log/LogObject.ts"
import type { OpenJournal } from "./RestoreJournal.ts"
import type { OnProgress } from "./RestoreProgress.ts"
import { type Source, type Visited, walkLog } from "./Source.ts"

/** The collected changes are views that keep their objects in memory, so these bounds count overwritten changes too. */
const collectedBytesMax = 8 * 1024 * 1024
const collectedObjectsMax = 1_000

const textOf = (key: Uint8Array): string => Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1")

/** Sorted keys let each transaction touch few regions. */
const batchesOf = (changes: Iterable<LogChange>): ReadonlyArray<ReadonlyArray<Item>> => {
  const batches: Array<ReadonlyArray<Item>> = []
  const batch = new Batch()
  for (const { key, value } of [...changes].sort((a, b) => compareBytes(a.key, b.key))) {
    const item = { key, value, expiresAt: 0 }
    if (!batch.hasRoomFor(item)) batches.push(batch.take())
    batch.add(item)
  }
  return [...batches, batch.take()].filter(({ length }) => length > 0)
}

interface ReplayLogOptions {
  /** The damage that the restore has gone around so far. The journal keeps it, because a later attempt begins after it. */
  readonly damaged: ReadonlySet<string>
  readonly jobs: number
  readonly onProgress?: OnProgress
}

/** Returns the number of changes since the base, including those of earlier attempts. */
export const replayLog = Effect.fnUntraced(function* (
  source: Source,
  data: KindData,
  journal: OpenJournal,
  { damaged, jobs, onProgress }: ReplayLogOptions
) {
  const start = journal.current().replay!
  const bytesMax = batchSize(yield* Memory, collectedBytesMax)
  const lastChanges = new Map<string, LogChange>()
  let count = start.changes
  let bytes = 0
  let objects = 0
  const flush = Effect.suspend(() => {
    const batches = batchesOf(lastChanges.values())
    lastChanges.clear()
    bytes = 0
    objects = 0
    return Effect.forEach(batches, (items) => data.write(items), { concurrency: jobs, discard: true })
  })
  // Retention may have deleted the objects before the base's first one.
  let last = Math.max(start.next, source.base.firstLog)
  const visit = ({ changes, next, number }: Visited) => {
    last = number
    for (const change of changes) {
      lastChanges.set(textOf(change.key), change)
      bytes += encodedBytesOf(change)
    }
    count += changes.length
    if (next === undefined) return flush
    if (++objects < collectedObjectsMax && bytes < bytesMax) return Effect.void
    return Effect.andThen(
      flush,
      journal.change((so) => ({ ...so, avoided: [...damaged], replay: { ...start, next, changes: count } }))
    )
  }
  yield* walkLog(source, last, { name: "log", onProgress }, visit, start.after)
  yield* flush
  if (journal.current().follows) {
    // The last object can end with the first part of a later transaction, so the next round begins with it.
    const { target } = source
    yield* journal.change((so) => ({ ...so, target, replay: { ...start, next: last, after: target, changes: count } }))
  }
  return count
})
