/** The keys that an archive has at one timestamp, as sorted pages. A standby compares its own keys with them. */
import type { Archive } from "@reefkv/archive/internal"
import { hex, type Item } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { backedUp } from "../base/layerPages.ts"
import { rawTimestampOf, withRawKeysOf } from "../base/rawCopies.ts"
import type { DataKind } from "../common/Kind.ts"
import { merged, type Pages } from "../common/pages.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import type { Timeline } from "../log/Timeline.ts"
import { openLogReader, type ReadError } from "../replay/LogReader.ts"
import { readAnnouncedBase } from "../replay/Source.ts"

/**
 * The memory limit for the latest changes of all keys. If they need more, the keys are split into ranges that fit, and
 * the log is read once per range.
 */
const changedBytesMax = 64 * 1_048_576
const bytesOf = ({ key, value }: Item): number => 200 + 3 * key.length + (value?.length ?? 0)

export type ArchivedState = (kind: DataKind) => Effect.Effect<Pages<ReadError>, ReadError, Scope.Scope>

export const emptyState: ArchivedState = () => Effect.succeed(Effect.undefined)

/**
 * Returns the last change of each key between the base backup and `ts`. Keys are handled in hex, which sorts like their
 * bytes.
 */
const changedKeys = (archive: Archive, { last }: Timeline, base: BaseEntry, ts: bigint): Pages<ReadError> => {
  let next: string | undefined = ""
  return Effect.gen(function* () {
    const start = next
    if (start === undefined) return undefined
    let end: string | undefined
    let items = new Map<string, Item>()
    let bytes = 0
    const sorted = () => [...items].sort(([a], [b]) => (a < b ? -1 : 1))
    const read = yield* openLogReader(archive, base.firstLog, last)
    for (let [number, reached] = [base.firstLog, base.timestamp]; reached < ts && number <= last.number; number++) {
      const object = yield* read
      reached = object.to
      for (const { commitTs, key, value } of object.changes) {
        const id = hex(key)
        if (commitTs <= base.timestamp || commitTs > ts || id < start || (end !== undefined && id >= end)) continue
        // Copy the key and the value, because a view would keep the whole log object in memory.
        const item = { key: new Uint8Array(key), value: value && new Uint8Array(value), expiresAt: 0 }
        const before = items.get(id)
        bytes += bytesOf(item) - (before === undefined ? 0 : bytesOf(before))
        items.set(id, item)
      }
      if (bytes <= changedBytesMax) continue
      const kept = sorted()
      end = kept.splice(Math.ceil(kept.length / 2))[0]?.[0] ?? end
      items = new Map(kept)
      bytes = kept.reduce((sum, [, item]) => sum + bytesOf(item), 0)
    }
    next = end
    return sorted().map(([, item]) => item)
  }).pipe(Effect.scoped)
}

export const baseAt = ({ bases }: Timeline, ts: bigint): BaseEntry | undefined =>
  bases.findLast(({ timestamp }) => timestamp <= ts)

export const stateAt = (archive: Archive, timeline: Timeline, ts: bigint, nowSeconds: () => number): ArchivedState => {
  const entry = baseAt(timeline, ts)
  if (entry === undefined) return emptyState
  return Effect.fnUntraced(function* (kind) {
    const base = yield* readAnnouncedBase(archive, entry)
    const span = { kind, start: "", end: "" }
    if (kind === "txn") return merged([changedKeys(archive, timeline, entry, ts), yield* backedUp(base, span)])
    const pages = yield* backedUp(yield* withRawKeysOf(base, rawTimestampOf(entry, ts)), span)
    return Effect.map(pages, (page) => page?.filter(({ expiresAt }) => expiresAt === 0 || expiresAt > nowSeconds()))
  })
}
