/** Reads the last change of each key from a part of the log, as sorted pages. */

import { decodeItems, hex, type Item } from "@reefkv/wire"
import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { backedUp, type Span } from "../base/layerPages.ts"
import { rawTimestampOf, withRawKeysOf } from "../base/rawCopies.ts"
import type { DataKind } from "../common/Kind.ts"
import { merged, type Pages } from "../common/pages.ts"
import type { BaseEntry, LogObject } from "./LogObject.ts"
import { openLogReader, type ReadError } from "./LogReader.ts"
import { readAnnouncedBase } from "./readAnnouncedBase.ts"
import type { Timeline } from "./Timeline.ts"

/**
 * The memory limit for the latest changes of all keys. If they need more, the keys are split into ranges that fit, and
 * the log is read once per range.
 */
const changedBytesMax = 64 * 1_048_576
const bytesOf = ({ key, value }: Item): number => 200 + 3 * key.length + (value?.length ?? 0)

/** Calls `visit` for consecutive objects of the log. */
export type WalkObjects = (visit: (object: LogObject) => void) => Effect.Effect<void, ReadError>

/** Walks from the object `first` up to the first object that reaches `ts`. The log before `first` ends at `after`. */
export const objectsUntil =
  (archive: Archive, { last }: Timeline, first: number, after: bigint, ts: bigint): WalkObjects =>
  (visit) =>
    Effect.gen(function* () {
      const read = yield* openLogReader(archive, first, last)
      for (let [number, reached] = [first, after]; reached < ts && number <= last.number; number++) {
        const object = yield* read
        reached = object.to
        visit(object)
      }
    }).pipe(Effect.scoped)

const changesIn = (object: LogObject, wanted: DataKind, after: bigint, until: bigint): ReadonlyArray<Item> => {
  const isWanted = (ts: bigint): boolean => ts > after && ts <= until
  if (wanted === "txn") {
    return object.changes.flatMap(({ commitTs, key, value }) =>
      isWanted(commitTs) ? { key, value, expiresAt: 0 } : []
    )
  }
  const blocks = isWanted(object.to) ? object.rawChanges : []
  return blocks.flatMap(({ items, kind }) => (kind === wanted ? decodeItems(items)[0] : []))
}

/**
 * Returns the last change of each key of the span, among the changes after `after` and up to `until`. Keys are handled
 * in hex, which sorts like their bytes.
 */
export const lastChanges = (walk: WalkObjects, span: Span, after: bigint, until: bigint): Pages<ReadError> => {
  let next: string | undefined = span.start
  const spanEnd = span.end === "" ? undefined : span.end
  return Effect.gen(function* () {
    const start = next
    if (start === undefined) return undefined
    let end = spanEnd
    let items = new Map<string, Item>()
    let bytes = 0
    const sorted = () => [...items].sort(([a], [b]) => (a < b ? -1 : 1))
    yield* walk((object) => {
      for (const { expiresAt, key, value } of changesIn(object, span.kind, after, until)) {
        const id = hex(key)
        if (id < start || (end !== undefined && id >= end)) continue
        // Copy the key and the value, because a view would keep the whole log object in memory.
        const item = { key: new Uint8Array(key), value: value && new Uint8Array(value), expiresAt }
        const before = items.get(id)
        bytes += bytesOf(item) - (before === undefined ? 0 : bytesOf(before))
        items.set(id, item)
      }
      if (bytes <= changedBytesMax) return
      const kept = sorted()
      end = kept.splice(Math.ceil(kept.length / 2))[0]?.[0] ?? end
      items = new Map(kept)
      bytes = kept.reduce((sum, [, item]) => sum + bytesOf(item), 0)
    })
    next = end === spanEnd ? undefined : end
    return sorted().map(([, item]) => item)
  })
}

/** Turns expired keys into deletes. A write would skip them, and leave their earlier values in place. */
export const expiredAsDeleted = <E>(pages: Pages<E>, nowSeconds: () => number): Pages<E> =>
  Effect.map(pages, (page) =>
    page?.map((item) =>
      item.expiresAt === 0 || item.expiresAt > nowSeconds() ? item : { key: item.key, value: undefined, expiresAt: 0 }
    )
  )

/** Returns the keys of the span that the archive has at `ts`, including expired keys. `entry` is the base before `ts`. */
export const archivedKeys = Effect.fnUntraced(function* (
  archive: Archive,
  timeline: Timeline,
  entry: BaseEntry,
  ts: bigint,
  span: Span
) {
  const isTxn = span.kind === "txn"
  const after = isTxn ? entry.timestamp : rawTimestampOf(entry, ts)
  const copied = yield* backedUp(yield* withRawKeysOf(yield* readAnnouncedBase(archive, entry), after), span)
  if (!isTxn && (timeline.last.rawTs ?? 0n) <= after) return copied
  const walk = objectsUntil(archive, timeline, entry.firstLog, entry.timestamp, ts)
  return merged<ReadError>([lastChanges(walk, span, after, ts), copied])
})
