/**
 * Checks a replica, or the store's records, again after a failed read. A check reads all rows, log entries and records
 * of the replica, and compares the rows with their digests. The replica sends no snapshot until a check passes, and
 * then the failed read is forgotten. After `failedChecksMax` failed checks in a row, the fault counts as damage.
 */
import { EngineError } from "@reefkv/engine"
import type { metapb } from "@reefkv/wire"
import { Cause, Effect } from "effect"
import {
  asUnreadable,
  failedChecksMax,
  isFailedRead,
  isSuspectRead,
  retryDelayMs,
  retryMsMax
} from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import type { Recheck, StoreState } from "../state/StoreState.ts"
import { type ScrubTask, scrub } from "../workers/scrub.ts"
import { contain, containReadDamage, execute, isOnlyCopy, scheduleRecheck } from "./damage.ts"
import { containMismatches, containRecords } from "./mismatch.ts"

/** The pause after a check, as a multiple of its duration, so that repeated checks do not keep the store busy. */
const pauseFactor = 4

/** Without a region, the task checks the store's records. */
const taskOf = (region: metapb.Region | undefined): ScrubTask => ({
  region,
  allRecords: region === undefined,
  isRecheck: true
})

/**
 * Starts the check that has been due longest. Called at each tick. Only one check runs at a time. The oldest fault has
 * priority until it has failed often enough to be reported. Without that priority, the time to the first report of a
 * dead disk would grow with the number of replicas on it.
 */
export const startRecheck = (store: StoreState): void => {
  const { nowMs, rechecks } = store
  if (rechecks.size === 0 || nowMs < store.nextRecheckMs) return
  let next: readonly [Peer | undefined, Recheck] | undefined
  const [oldest] = rechecks.values()
  for (const [peer, recheck] of rechecks) {
    if (peer?.destroyed || peer?.damaged !== undefined) endRecheck(store, peer, recheck)
    else if (peer?.isReplacing) continue
    else if (recheck.dueMs <= (next?.[1].dueMs ?? nowMs)) next = [peer, recheck]
    if (next?.[1] === recheck && recheck === oldest && recheck.failures < failedChecksMax) break
  }
  if (next === undefined) return
  const [peer, recheck] = next
  store.nextRecheckMs = Number.POSITIVE_INFINITY
  store.offLoop(store.services.workers.recheck, taskOf(peer?.region), (answer) => {
    store.nextRecheckMs = store.nowMs + Math.min(retryMsMax, pauseFactor * (store.nowMs - nowMs))
    if (answer._tag === "Cancelled" || peer?.destroyed) return
    const found = answer._tag === "Done" ? answer.value : [Cause.squash(answer.cause)]
    if (found.some(isInconclusive)) {
      recheck.dueMs = store.nowMs + retryMsMax
      return
    }
    for (const error of found) {
      if (!isFailedRead(error) && !containReadDamage(store, error, peer?.regionId)) throw error
    }
    const failure = found.find(isFailedRead)
    if (failure === undefined) endRecheck(store, peer, recheck)
    else onFailed(store, peer, recheck, failure)
    // Acts on the mismatches that the check has found, and ends the report of a replica that is readable again.
    containMismatches(store)
  })
}

/**
 * Ends a recheck. If a split or merge has moved some of its keys to other replicas since the failed read, those
 * replicas get their own recheck.
 */
const endRecheck = (store: StoreState, peer: Peer | undefined, { region }: Recheck): void => {
  store.rechecks.delete(peer)
  if (region === undefined) return
  for (const { id } of store.regions.overlapping(region.startKey, region.endKey)) {
    if (id !== region.id) scheduleRecheck(store, store.peers.get(id))
  }
}

/** True for an error, such as a full disk or a lack of file descriptors, that says nothing about the rows. */
const isInconclusive = (error: unknown): boolean =>
  error instanceof EngineError && error.reason !== "corrupt" && !isSuspectRead(error)

const onFailed = (store: StoreState, peer: Peer | undefined, recheck: Recheck, error: EngineError): void => {
  recheck.dueMs = store.nowMs + retryDelayMs(++recheck.failures)
  // Do not halt a frozen peer, because it could never resume (`execute` in damage.ts). It serves no reads, so the fault
  // can wait until the merge has ended.
  if (recheck.failures < failedChecksMax || peer?.freeze !== undefined) return
  if (peer === undefined) containRecords(store, "unreadable records", asUnreadable(error, "raft"))
  else if (recheck.isForRecovery) execute(store, peer, "keep running", asUnreadable(error, "default"))
  else {
    const fault = peer.storage.failsToApply ? "unreadable page blocks Raft" : "unreadable page"
    contain(store, peer, fault, asUnreadable(error, "default"))
  }
}

/**
 * Runs one last check while the store stops. A short-lived program may exit before a page has failed enough checks, and
 * would never learn that its only copy is corrupt. Among the peers that are their region's only voter, the peer with
 * the most failures is checked, and reported if the check fails.
 */
export const checkAtStop = (store: StoreState): Effect.Effect<void> => {
  const { config, rechecks, services } = store
  const isUnreported = (peer: Peer | undefined): boolean =>
    isOnlyCopy(store, peer) && (peer?.mismatch ?? peer?.damaged) === undefined
  const [peer] =
    [...rechecks].filter(([one]) => isUnreported(one)).sort(([, a], [, b]) => b.failures - a.failures)[0] ?? []
  if (peer === undefined) return Effect.void
  const check = scrub(services.engine, services.raftLog, taskOf(peer.region), config.scanSliceEntries)
  return Effect.map(
    Effect.catch(check, (error) => Effect.succeed([error])),
    (found) => {
      const failure = found.find(isSuspectRead)
      if (failure !== undefined) contain(store, peer, "unreadable page", asUnreadable(failure, "default"))
    }
  )
}

/**
 * Runs a recheck at the store's start, before the region has a peer. Returns the corrupt values and entries found, or
 * undefined if not everything could be read. Mismatches are not returned, because the engine lists them.
 */
export const checkAtStart = (
  { config, services }: StoreState,
  region: metapb.Region | undefined
): Effect.Effect<ReadonlyArray<EngineError> | undefined> =>
  Effect.match(scrub(services.engine, services.raftLog, taskOf(region), config.scanSliceEntries), {
    onSuccess: (found) => (found.some(isFailedRead) ? undefined : found),
    onFailure: () => undefined
  })
