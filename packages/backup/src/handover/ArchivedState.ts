/** The keys that an archive has at one timestamp, as sorted pages. A standby compares its own keys with them. */

import { Effect, type Scope } from "effect"
import type { Archive } from "../archive/Archive.ts"
import type { DataKind } from "../common/Kind.ts"
import type { Pages } from "../common/pages.ts"
import type { BaseEntry } from "../log/LogObject.ts"
import type { ReadError } from "../log/LogReader.ts"
import { archivedKeys } from "../log/loggedChanges.ts"
import type { Timeline } from "../log/Timeline.ts"

export type ArchivedState = (kind: DataKind) => Effect.Effect<Pages<ReadError>, ReadError, Scope.Scope>

export const emptyState: ArchivedState = () => Effect.succeed(Effect.undefined)

export const baseAt = ({ bases }: Timeline, ts: bigint): BaseEntry | undefined =>
  bases.findLast(({ timestamp }) => timestamp <= ts)

export const stateAt = (archive: Archive, timeline: Timeline, ts: bigint, nowSeconds: () => number): ArchivedState => {
  const entry = baseAt(timeline, ts)
  if (entry === undefined) return emptyState
  return Effect.fnUntraced(function* (kind) {
    const pages = yield* archivedKeys(archive, timeline, entry, ts, { kind, start: "", end: "" })
    return Effect.map(pages, (page) => page?.filter(({ expiresAt }) => expiresAt === 0 || expiresAt > nowSeconds()))
  })
}
