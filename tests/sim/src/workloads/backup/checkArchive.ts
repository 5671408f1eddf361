/**
 * Restores the final archive of a run and copies of it from earlier moments, and compares the results with what the
 * database contained. A "sight" is one snapshot that Witness.ts has recorded.
 */
import { makeMemoryArchive, readTimeline, restoreAt, type Timeline, verifyArchive } from "@reefkv/backup"
import { physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { Commit } from "../../checkers/commits.ts"
import type { Run } from "../../Run.ts"
import { mapEndpoint } from "./mapEndpoint.ts"
import { decodeUtf8, type Sight, type Witness } from "./Witness.ts"
import type { Objects } from "./Writers.ts"

/** The numbers of restores of each kind. */
const earlierArchives = 6
const sightsOfLastArchive = 10
const commitsOfLastArchive = 6

export interface Evidence {
  readonly run: Run
  readonly witness: Witness
  readonly keepMs: number
  /** All commits of the keys `key/…`. It is empty if the stores have collected old versions. */
  readonly commits: ReadonlyArray<Commit>
}

const check = (run: Run, holds: boolean, otherwise: string): void => run.assert(holds, otherwise)

const covers = (timeline: Timeline | undefined, ts: bigint): boolean =>
  timeline?.bases.some(({ end, timestamp }) => ts >= timestamp && ts <= (end?.timestamp ?? timeline.last.to)) ?? false

const compare = (run: Run, what: string, found: Sight["entries"], expected: Sight["entries"]): void => {
  for (const key of new Set([...found.keys(), ...expected.keys()])) {
    const [is, was] = [found, expected].map((entries) => entries.get(key)?.slice(0, 40) ?? "nothing")
    check(run, found.get(key) === expected.get(key), `${what} has ${is} under ${key}, but the database had ${was}`)
  }
}

/**
 * Checks the restored raw keys. They must at least reflect all writes acknowledged
 * before the base's timestamp.
 */
const checkRawKeys = ({ run, witness }: Evidence, found: Sight["entries"], baseTs: bigint): void => {
  for (const [key, state] of witness.sights.findLast(({ timestamp }) => timestamp <= baseTs)?.raw ?? []) {
    if (state === "deleted") check(run, !found.has(key), `the base of ${baseTs} has the deleted raw key ${key}`)
    else if (!witness.rawDeletes.has(key))
      check(run, found.get(key) === key, `the base of ${baseTs} lacks the raw key ${key}`)
  }
}

const restore = Effect.fnUntraced(function* (evidence: Evidence, objects: Objects, at: bigint | undefined) {
  const { endpoint, raw, txn } = mapEndpoint()
  const { baseTimestamp } = yield* restoreAt(makeMemoryArchive({ objects }), endpoint, { at })
  checkRawKeys(evidence, raw, baseTimestamp)
  evidence.run.count("restores")
  return txn
})

/** Checks that the archive is intact, and restores up to `restores` of the sights that it covers. */
const checkState = Effect.fnUntraced(function* (evidence: Evidence, objects: Objects, restores: number) {
  const { run, witness } = evidence
  const archive = makeMemoryArchive({ objects })
  const timeline = yield* readTimeline(archive)
  if (timeline === undefined) return
  const { problems } = yield* verifyArchive(archive)
  check(run, problems.length === 0, `the archive is damaged: ${problems.join("; ")}`)
  if ([...objects.keys()].some((name) => name.startsWith("merged/"))) run.count("mergedArchives")
  const covered = witness.sights.filter(({ timestamp }) => covers(timeline, timestamp))
  for (const { entries, timestamp } of [...covered.slice(-1), ...run.rng.shuffle(covered.slice(0, -1))].slice(
    0,
    restores
  )) {
    compare(run, `the restore at ${timestamp}`, yield* restore(evidence, objects, timestamp), entries)
  }
})

/**
 * Checks how the archive's timeline develops. A timestamp must stay restorable for `keepMs`, older base backups must be
 * deleted, and only a range deletion may cause a gap.
 */
const checkTimelines = Effect.fnUntraced(function* ({ keepMs, run, witness }: Evidence) {
  let before: Timeline | undefined
  for (const { objects, timestamp: now } of witness.sights) {
    const timeline = yield* readTimeline(makeMemoryArchive({ objects }))
    for (const { timestamp } of witness.sights) {
      const isLost = covers(before, timestamp) && !covers(timeline, timestamp)
      const ageMs = physicalMsOf(now) - physicalMsOf(timestamp)
      check(run, !isLost || ageMs >= keepMs, `the archive has lost the timestamp ${timestamp} after only ${ageMs} ms`)
    }
    if (timeline === undefined) continue
    const { bases, last } = timeline
    const isKeptTooLong =
      bases[1] !== undefined &&
      physicalMsOf(bases[1].timestamp) <= physicalMsOf(last.to) - keepMs &&
      (last.ranMs ?? 0) - (bases[1].ranMs ?? 0) >= keepMs
    // Retention is only applied when the writer appends a log object that follows the commits, so check it only after
    // such an object.
    const isRound = last.catalogAt === last.number && last.from < last.to && bases.at(-1)?.end === undefined
    check(run, !isKeptTooLong || !isRound, `the archive keeps the base of ${bases[0]?.timestamp} for too long`)
    for (const { end } of bases) {
      // The archive has the reason of a gap only as text, in the format of release 0.4.
      if (end === undefined || (witness.rangeDeletions > 0 && end.reason.includes("range"))) continue
      check(run, false, `the archive has a gap after ${end.timestamp}, because ${end.reason}`)
    }
    if (before?.bases[0] !== undefined && before.bases[0].timestamp !== bases[0]?.timestamp) run.count("retentions")
    before = timeline
  }
  return before
})

/**
 * Runs all checks of the archive. The witness's last sight must have been taken after the last change and after the
 * writers have stopped.
 */
export const checkArchive = Effect.fnUntraced(function* (evidence: Evidence) {
  const { commits, run, witness } = evidence
  const { entries, objects } = witness.sights.at(-1)!
  const timeline = yield* checkTimelines(evidence)
  compare(run, "the restore of the newest state", yield* restore(evidence, objects, undefined), entries)
  yield* checkState(evidence, objects, sightsOfLastArchive)
  for (const earlier of run.rng.shuffle(witness.sights.slice(0, -1)).slice(0, earlierArchives)) {
    yield* checkState(evidence, earlier.objects, 2)
  }
  // Also restore exactly at commit timestamps and directly before them, because the witness's sights rarely fall there.
  const edges = run.rng.shuffle([...commits]).map(({ commitTs }, i) => commitTs - BigInt(i % 2))
  for (const at of edges.filter((ts) => covers(timeline, ts)).slice(0, commitsOfLastArchive)) {
    const expected = new Map<string, string>()
    for (const { key, value } of commits.filter(({ commitTs }) => commitTs <= at)) {
      if (value === undefined) expected.delete(decodeUtf8(key))
      else expected.set(decodeUtf8(key), decodeUtf8(value))
    }
    const found = [...(yield* restore(evidence, objects, at))].filter(([key]) => key.startsWith("key/"))
    compare(run, `the restore at ${at}`, new Map(found), expected)
  }
})
