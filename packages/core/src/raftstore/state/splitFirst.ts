/**
 * A region that is too large splits before its leader sends it to a learner. The receiver of a snapshot from before the
 * split rejects the snapshots of the new regions, because they overlap it, and the data is then sent twice.
 *
 * - A voter never waits, because the split may need it for its quorum.
 * - A learner waits at most `splitWaitMsMax`, even if the scheduler refuses the split, or if the region is too large
 *   again after each split. It does not wait for a region in which the split check has found no split key.
 * - If the engine only guesses the size, and the region has one voter, the leader measures it first. Such a region can
 *   come from an embedded database, and be many times too large. Other regions do not wait for that, or a repair would.
 *   The scan can take minutes beside other snapshots, so `splitWaitMsMax` counts from its end, up to `measureWaitMsMax`.
 * - Nothing has to end the wait. A leader does not hibernate while a peer is behind, and Raft asks for the snapshot
 *   again after each heartbeat.
 */
import { findPeerById, isLearner, type PeerId } from "@reefkv/wire"
import { isOnlyVoter } from "./isOnlyVoter.ts"
import type { Peer } from "./Peer.ts"
import type { RegionSize, SplitLimits } from "./regionSize.ts"

export const splitWaitMsMax = 60_000
export const measureWaitMsMax = 5 * splitWaitMsMax

const mayBeOversized = ({ meta, region, size }: Peer): boolean => size.isGuess && isOnlyVoter(region, meta.storeId)

/**
 * Called with a store's regions at its start. The guesses are shares of the engine's total size, so their mean is
 * roughly right. If it is that of ordinary regions, no learner waits for a measurement. An oversized region that this
 * misses is sent before it splits.
 */
export const trustOrdinaryGuesses = (sizes: ReadonlyArray<RegionSize>, limits: SplitLimits): void => {
  const totalBytes = sizes.reduce((sum, { bytes }) => sum + bytes, 0)
  if (totalBytes <= sizes.length * limits.regionSplitBytes) for (const size of sizes) size.isGuess = false
}

/** True if a learner's snapshot waits until the region is measured. */
export const awaitsMeasurement = (leader: Peer): boolean => leader.splitWait !== undefined && mayBeOversized(leader)

/** True if the leader must not send a snapshot to this peer yet. The first such answer starts the wait. */
export const waitsForSplit = (leader: Peer, toPeerId: PeerId, limits: SplitLimits, nowMs: number): boolean => {
  const to = findPeerById(leader.region, toPeerId)
  if (to === undefined || !isLearner(to)) return false
  // The source of a merge is frozen, and cannot split.
  if (leader.freeze !== undefined || !(leader.size.isSplitDue(limits, nowMs) || mayBeOversized(leader))) {
    leader.splitWait = undefined
    return false
  }
  leader.splitWait ??= { sinceMs: nowMs, untilMs: nowMs + splitWaitMsMax }
  const wait = leader.splitWait
  if (mayBeOversized(leader)) wait.untilMs = Math.min(nowMs + splitWaitMsMax, wait.sinceMs + measureWaitMsMax)
  return nowMs < wait.untilMs
}
