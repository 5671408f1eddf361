/**
 * The client's reaction to each region error. Every error except `undetermined` means that the request was not applied,
 * so even a compare-and-swap can be sent again.
 */
import type { errorpb, metapb } from "@reefkv/wire"
import { codeOfText, isDeadlineExceeded } from "@reefkv/wire"
import { type BackoffSchedule, backoffs } from "../time/backoff.ts"

export type RegionErrorAction =
  /** Send the request to this peer at once. */
  | { readonly kind: "leader"; readonly leader: metapb.Peer }
  /** Wait, then try the next peer. */
  | { readonly kind: "next-peer"; readonly backoff: BackoffSchedule }
  /** Wait, then ask the scheduler for the region. */
  | { readonly kind: "drop"; readonly backoff: BackoffSchedule }
  /** Another store has this address now: ask the scheduler for the store's address and for the region. */
  | { readonly kind: "drop-store" }
  /** Add these regions to the cache and send the request again at once. */
  | { readonly kind: "regions"; readonly regions: ReadonlyArray<metapb.Region> }
  /** Wait, then send the same request again. `minimumMs` is the wait that the store demands. */
  | { readonly kind: "wait"; readonly backoff: BackoffSchedule; readonly minimumMs: number }
  /** Fail: the request can never succeed. */
  | { readonly kind: "refuse" }
  | { readonly kind: "undetermined" }

const drop: RegionErrorAction = { kind: "drop", backoff: backoffs.regionMiss }
const wait = (backoff: BackoffSchedule, minimumMs = 0): RegionErrorAction => ({ kind: "wait", backoff, minimumMs })

export const actionFor = (error: errorpb.Error): RegionErrorAction => {
  if (error.notLeader !== undefined) {
    const { leader } = error.notLeader
    return leader === undefined || leader.id === 0
      ? { kind: "next-peer", backoff: backoffs.noLeader }
      : { kind: "leader", leader }
  }
  if (error.epochNotMatch !== undefined) {
    const { currentRegions } = error.epochNotMatch
    return currentRegions.length === 0 ? drop : { kind: "regions", regions: currentRegions }
  }
  if (error.serverIsBusy !== undefined) {
    return wait(backoffs.serverBusy, Math.max(error.serverIsBusy.backoffMs, error.serverIsBusy.estimatedWaitMs))
  }
  if (error.storeNotMatch !== undefined) return { kind: "drop-store" }
  if (error.undeterminedResult !== undefined) return { kind: "undetermined" }
  const code = codeOfText(error.message)
  if (error.raftEntryTooLarge !== undefined || code === "too-large" || code === "damaged") return { kind: "refuse" }
  if (error.flashbackInProgress !== undefined || error.flashbackNotPrepared !== undefined) return { kind: "refuse" }
  if (error.diskFull !== undefined) return wait(backoffs.diskFull)
  if (error.staleCommand !== undefined) return wait(backoffs.noLeader)
  if (
    error.readIndexNotReady !== undefined ||
    error.proposalInMergingMode !== undefined ||
    error.maxTimestampNotSynced !== undefined ||
    error.recoveryInProgress !== undefined
  ) {
    return wait(backoffs.notReady)
  }
  if (
    error.regionNotInitialized !== undefined ||
    error.dataIsNotReady !== undefined ||
    error.isWitness !== undefined ||
    (isDeadlineExceeded(error.message) && error.regionNotFound === undefined)
  ) {
    return { kind: "next-peer", backoff: backoffs.notReady }
  }
  // The region, its range or its peer differs from the cache. The scheduler may be outdated for a moment as well.
  return drop
}

/** The name of the error's field, such as `notLeader`; `other` for an error that has only a message. */
export const nameOfError = (error: errorpb.Error): string =>
  Object.entries(error).find(([name, value]) => name !== "message" && value !== undefined)?.[0] ?? "other"
