/**
 * A region's lineage: the log segments from which its data was made. It proves to a change feed that the entries
 * which the feed has read were kept, or lost. docs/feed-history.md has the argument.
 *
 * A segment is a run of applied entries with one region version and one term, stored as the position of its last
 * entry. The newest segment ends at the applied index. So only an election or a new version writes the record, in the
 * batch of the apply state.
 */
import type { ReadView, WriteBatch } from "@reefkv/engine"
import { decode, encode, epochOf, type metapb, type RegionId, raft_serverpb, WireError } from "@reefkv/wire"
import type { HistoryVerdict } from "../contract/Router.ts"
import { type ApplyState, initialApplyState, lineageKey } from "./records.ts"
import { isFailedRead, isProvenDamage } from "./unreadable.ts"

export type Lineage = raft_serverpb.Lineage
type Applied = Pick<ApplyState, "appliedIndex" | "appliedTerm">

/** A feed that is away for more elections and splits of one region gets "unknown". */
export const segmentsMax = 32
/** The end of a segment whose own leader has changed the version: no copy of the log has more of that segment. */
const wholeSegment = Number.MAX_SAFE_INTEGER

/** A segment whose leader is not known. */
const segmentAt = (region: metapb.Region, applied: Applied): metapb.LogPosition => ({
  regionId: region.id,
  version: epochOf(region).version,
  term: applied.appliedTerm,
  runId: 0,
  index: applied.appliedIndex
})

/** The order in which one key passes through segments. */
const compare = (a: metapb.LogPosition, b: metapb.LogPosition): number => a.version - b.version || a.term - b.term

export const newestOf = ({ segments }: Lineage): metapb.LogPosition => segments.at(-1)!

const append = (lineage: Lineage, ...more: Array<metapb.LogPosition>): Lineage => ({
  ...lineage,
  segments: [...lineage.segments, ...more].slice(-segmentsMax)
})

const endAt = (lineage: Lineage, index: number): Lineage => ({
  ...lineage,
  segments: lineage.segments.with(-1, { ...newestOf(lineage), index })
})

/** An unreadable record only costs a proof, so it must not stop the region. The scrub reports lasting damage. */
const readRecord = (view: Pick<ReadView, "get">, regionId: RegionId): Lineage | undefined => {
  try {
    const bytes = view.get("raft", lineageKey(regionId))
    return bytes && decode(raft_serverpb.Lineage, bytes)
  } catch (error) {
    if (isFailedRead(error) || isProvenDamage(error) || error instanceof WireError) return undefined
    throw error
  }
}

/**
 * `region` and `applied` must be those of the view. Releases up to 0.10 leave the record as it is. If one has applied
 * a later segment, the lineage begins anew.
 */
export const readLineage = (view: Pick<ReadView, "get">, region: metapb.Region, applied: Applied): Lineage => {
  const now = segmentAt(region, applied)
  const stored = readRecord(view, region.id)
  const isCurrent = stored !== undefined && stored.segments.length > 0 && compare(newestOf(stored), now) === 0
  return isCurrent ? endAt(stored, now.index) : { segments: [now], mergedVersion: 0 }
}

/** Undefined deletes the record. */
export const putLineage = (batch: WriteBatch, regionId: RegionId, lineage: Lineage | undefined): void => {
  if (lineage === undefined) batch.delete("raft", lineageKey(regionId))
  else batch.put("raft", lineageKey(regionId), encode(raft_serverpb.Lineage, lineage))
}

/** `index` is that of the term's first entry. */
export const afterElection = (lineage: Lineage, term: number, index: number, runId: number): Lineage =>
  append(endAt(lineage, index - 1), { ...newestOf(lineage), term, index, runId })

/** An entry has raised the version. `region` is the region after it, or a child of its split. */
export const afterNewVersion = (lineage: Lineage, region: metapb.Region): Lineage => {
  const newest = newestOf(lineage)
  const { version } = epochOf(region)
  const next = region.id === newest.regionId ? { ...newest, version } : segmentAt(region, initialApplyState)
  return append(endAt(lineage, wholeSegment), next)
}

/**
 * Keeps only the segments in which each region had its last range. An earlier segment may have had keys of the other
 * region, which can have lost them since. The source's last version is that of its freeze.
 */
export const beforeMerge = (target: Lineage, source: Lineage, mergedVersion: number): Lineage => ({
  mergedVersion,
  segments: [
    ...source.segments.filter(({ version }) => version === newestOf(source).version - 1),
    ...target.segments.filter(({ version }) => version === newestOf(target).version)
  ]
})

/** Unsafe recovery ends a segment that can have had more entries on the lost replicas. */
export const afterRecovery = (lineage: Lineage, region: metapb.Region, applied: Applied): Lineage =>
  append(lineage, segmentAt(region, applied))

/** An empty replacement of a lost region. Its first segment precedes all positions, so they are all lost. */
export const emptyLineage = (region: metapb.Region): Lineage => {
  const first = segmentAt(region, initialApplyState)
  return { segments: [{ ...first, version: 0 }, first], mergedVersion: 0 }
}

/** `seen` must be a position of keys that the region has now, and the lineage that of a confirmed leader. */
export const judgePosition = ({ mergedVersion, segments }: Lineage, seen: metapb.LogPosition): HistoryVerdict => {
  const same = segments.find((one) => one.regionId === seen.regionId && compare(one, seen) === 0)
  if (same?.runId === 0) return "unknown"
  if (same !== undefined) return same.runId === seen.runId && seen.index <= same.index ? "kept" : "lost"
  const reachesBack = segments.some((one) => one.version >= mergedVersion && compare(one, seen) <= 0)
  return reachesBack ? "lost" : "unknown"
}
