/**
 * A region's lineage: the list of log segments that produced its data. The lineage proves to a change feed that the
 * entries which the feed has read were either kept or lost. docs/internals/feed-history.md explains the proof.
 *
 * A segment is a run of applied entries with one region version and one term. It is stored as the position of its last
 * entry. The newest segment implicitly ends at the applied index, so the record is written only after an election or a
 * new version, in the same batch as the apply state.
 */
import type { ReadView, WriteBatch } from "@reefkv/engine"
import { decode, encode, epochOf, type metapb, type RegionId, raft_serverpb, WireError } from "@reefkv/wire"
import type { HistoryVerdict } from "../contract/Router.ts"
import { type ApplyState, initialApplyState, lineageKey } from "./records.ts"
import { isFailedRead, isProvenDamage } from "./unreadable.ts"

export type Lineage = raft_serverpb.Lineage
type Applied = Pick<ApplyState, "appliedIndex" | "appliedTerm">

/** The number of segments kept. A feed that misses more elections and splits of a region gets the verdict "unknown". */
export const segmentsMax = 32
/**
 * The end index that marks a segment as complete. Used if an entry of the segment itself raised the region's version,
 * so that no copy of the log can have more entries of this segment.
 */
const wholeSegment = Number.MAX_SAFE_INTEGER

/** Returns a segment that ends at the applied entry. Its `runId` is 0, which means that the leader is unknown. */
const segmentAt = (region: metapb.Region, applied: Applied): metapb.LogPosition => ({
  regionId: region.id,
  version: epochOf(region).version,
  term: applied.appliedTerm,
  runId: 0,
  index: applied.appliedIndex
})

/** Orders segments in the sequence in which they held a given key: by version, then by term. */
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

/**
 * Reads the stored lineage. An unreadable record counts as missing: it only makes verdicts "unknown", so it must not
 * stop the region. The periodic scrub reports lasting damage.
 */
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
 * Returns the region's current lineage. `region` and `applied` must match the state in `view`. Releases up to 0.10 do
 * not update the record. If such a release has applied entries of a later segment, the record is outdated and the
 * lineage starts anew.
 */
export const readLineage = (view: Pick<ReadView, "get">, region: metapb.Region, applied: Applied): Lineage => {
  const now = segmentAt(region, applied)
  const stored = readRecord(view, region.id)
  const isCurrent = stored !== undefined && stored.segments.length > 0 && compare(newestOf(stored), now) === 0
  return isCurrent ? endAt(stored, now.index) : { segments: [now], mergedVersion: 0 }
}

/** Writes the lineage record, or deletes it if `lineage` is undefined. */
export const putLineage = (batch: WriteBatch, regionId: RegionId, lineage: Lineage | undefined): void => {
  if (lineage === undefined) batch.delete("raft", lineageKey(regionId))
  else batch.put("raft", lineageKey(regionId), encode(raft_serverpb.Lineage, lineage))
}

/** Starts a segment for a new term. `index` is the index of the term's first entry. */
export const afterElection = (lineage: Lineage, term: number, index: number, runId: number): Lineage =>
  append(endAt(lineage, index - 1), { ...newestOf(lineage), term, index, runId })

/** Starts a segment after an entry has raised the version. `region` is the changed region, or a child of its split. */
export const afterNewVersion = (lineage: Lineage, region: metapb.Region): Lineage => {
  const newest = newestOf(lineage)
  const { version } = epochOf(region)
  const next = region.id === newest.regionId ? { ...newest, version } : segmentAt(region, initialApplyState)
  return append(endAt(lineage, wholeSegment), next)
}

/**
 * Combines the lineages of a merge's two regions. It keeps only the segments in which each region had its final range.
 * An earlier segment may have covered keys that later moved to the other region, which may have lost their writes
 * since. The source's newest version is that of its freeze, so the version before it is kept.
 */
export const beforeMerge = (target: Lineage, source: Lineage, mergedVersion: number): Lineage => ({
  mergedVersion,
  segments: [
    ...source.segments.filter(({ version }) => version === newestOf(source).version - 1),
    ...target.segments.filter(({ version }) => version === newestOf(target).version)
  ]
})

/**
 * Starts a segment after an unsafe recovery. The previous segment is not marked as complete, because the lost replicas
 * may have had more of its entries.
 */
export const afterRecovery = (lineage: Lineage, region: metapb.Region, applied: Applied): Lineage =>
  append(lineage, segmentAt(region, applied))

/**
 * The lineage of an empty region that replaces a lost region. Its first segment precedes every log position, so every
 * earlier position is judged "lost".
 */
export const emptyLineage = (region: metapb.Region): Lineage => {
  const first = segmentAt(region, initialApplyState)
  return { segments: [{ ...first, version: 0 }, first], mergedVersion: 0 }
}

/**
 * Judges whether the region's data includes the log up to `seen`. `seen` must be a position for keys that the region
 * has now, and the lineage must come from a peer whose leadership is confirmed.
 */
export const judgePosition = ({ mergedVersion, segments }: Lineage, seen: metapb.LogPosition): HistoryVerdict => {
  const same = segments.find((one) => one.regionId === seen.regionId && compare(one, seen) === 0)
  if (same?.runId === 0) return "unknown"
  if (same !== undefined) return same.runId === seen.runId && seen.index <= same.index ? "kept" : "lost"
  const reachesBack = segments.some((one) => one.version >= mergedVersion && compare(one, seen) <= 0)
  return reachesBack ? "lost" : "unknown"
}

/** Whether a segment can have a write. A term's first entry has none, and a split's child begins without entries. */
const mayHaveWrites = (segment: metapb.LogPosition, before: metapb.LogPosition | undefined): boolean => {
  if (before?.regionId !== segment.regionId) return segment.index > initialApplyState.appliedIndex
  return before.index === wholeSegment || segment.index > before.index + 1
}

/**
 * Whether another process can have committed below the feed's checkpoint after a kept position. That process may have
 * run on a copy of the directory, while the original still advanced the checkpoint. The newest segment is safe if its
 * leadership began after the checkpoint.
 */
export const mayHideCommits = (lineage: Lineage, seen: metapb.LogPosition, ledAtCheckpoint: boolean): boolean =>
  lineage.segments.some((one, i, all) => {
    // Before a merge, the other region had other keys.
    const hasSameKeys = one.regionId === seen.regionId || one.version >= lineage.mergedVersion
    if (!hasSameKeys || compare(one, seen) <= 0 || one.runId === seen.runId) return false
    return (ledAtCheckpoint || i < all.length - 1) && mayHaveWrites(one, all[i - 1])
  })
