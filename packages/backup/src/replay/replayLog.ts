/**
 * Applies the log to a restored base. It collects the last change of each key over many objects, writes them, and then records
 * its position. After an interruption the objects since that position are applied again, which gives each key the same last value.
 */

import { batchSize, compareBytes, type Item, Memory } from "@reefkv/wire"
import { Effect } from "effect"
import { Batch } from "../common/Batch.ts"
import type { KindData } from "../endpoint/clusterData.ts"
import { encodedBytesOf, type LogChange } from "../log/LogObject.ts"
import type { OpenJournal } from "./RestoreJournal.ts"
import type { OnProgress } from "./RestoreProgress.ts"
import { type Source, type Visited, walkLog } from "./Source.ts"

/**
 * The limits for the changes that are collected before a write. Overwritten changes count too, because the collected
 * changes are views that keep their whole log objects in memory.
 */
const collectedBytesMax = 8 * 1024 * 1024
const collectedObjectsMax = 1_000

const textOf = (key: Uint8Array): string => Buffer.from(key.buffer, key.byteOffset, key.length).toString("latin1")

/** Splits the changes into batches. They are sorted by key first, so that each transaction touches few regions. */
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
  /**
   * The damaged objects that the restore has bypassed so far. The journal saves them, because a later attempt resumes
   * after them and would not see them again.
   */
  readonly damaged: ReadonlySet<string>
  readonly jobs: number
  readonly onProgress?: OnProgress
}

/**
 * Applies the log from the journal's position up to the source's target. Returns the number of changes since the base,
 * including the changes that earlier attempts applied.
 */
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
  // Start no earlier than the base's first log object, because retention may have deleted the objects before it.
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
    // Let the next round of a following restore read the last object again, because that object can end with the first
    // part of a later transaction.
    const { target } = source
    yield* journal.change((so) => ({ ...so, target, replay: { ...start, next: last, after: target, changes: count } }))
  }
  return count
})
