/**
 * Repeats a failed page check of the engine until it passes. The page check runs before a backup and before a copy of
 * the file. It must be repeated because the engine cannot always distinguish a failed read of a page from wrong
 * content. A check of the rows (recheck.ts) is no substitute, because the page check also reads pages without rows.
 *
 * After `failedChecksMax` failures in a row, all replicas of the store are reported as damaged, because the page
 * belongs to no region. The replicas keep running. When the scheduler removes the first of them, the engine rebuilds
 * its file, and the check passes.
 */
import { EngineError } from "@reefkv/engine"
import { Cause, Effect } from "effect"
import { asUnreadable, failedChecksMax, isProvenDamage, isSuspectRead, retryDelayMs } from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { hasFailedPageCheck, pageCheck, savePageCheck } from "../workers/pageCheck.ts"
import { contain, containReadDamage, isOnlyCopy } from "./damage.ts"
import { containMismatches, ownersOf } from "./mismatch.ts"

/** The pause after a reported failure, as a multiple of the check's duration. The check can read the whole file. */
const pauseFactor = 16

/** Schedules a repetition of the page check. Any fiber may call this. */
export const schedulePageRecheck = (store: StoreState): void => {
  store.pageRecheck ??= { failures: 0, dueMs: 0 }
}

/**
 * Schedules a recheck if a page check failed in an earlier run, and whenever one fails in the engine's background work.
 * Called at the store's start.
 */
export const watchPageChecks = (store: StoreState): void => {
  if (hasFailedPageCheck(store.engine)) store.pageRecheck = { failures: 0, dueMs: 0, isFromEarlierRun: true }
  store.engine.onFailedPageCheck?.(() => schedulePageRecheck(store))
}

/**
 * Handles a failed page check whose caller may exit as soon as it learns of the failure. Completes when the failure is
 * recorded on disk.
 */
export const onFailedPageCheck = (store: StoreState, error: EngineError): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (!isSuspectRead(error) && !isProvenDamage(error)) return Effect.void
    schedulePageRecheck(store)
    const isRepeated = store.pageRecheck?.isFromEarlierRun === true && isSuspectRead(error)
    return isRepeated ? reportIfFailsAgain(store) : savePageCheck(store.engine, "failed")
  })

/**
 * Repeats the page check at once, and reports the only copies as damaged if it fails again. A short-lived program may
 * never reach `failedChecksMax` checks. So for an only copy, one failure in an earlier run and two consecutive failures
 * in this run count as damage. One failure per run is not enough, because a healthy disk can cause that.
 */
const reportIfFailsAgain = (store: StoreState): Effect.Effect<void> => {
  if (onlyCopiesOf(store).length === 0) return savePageCheck(store.engine, "failed")
  // The scheduled recheck handles any other error.
  return Effect.catch(pageCheck(store.engine), (error) =>
    Effect.sync(() => {
      if (isSuspectRead(error)) report(store, onlyCopiesOf(store), error)
    })
  )
}

/** Called at each tick. */
export const startPageRecheck = (store: StoreState): void => {
  const { nowMs, pageRecheck: recheck } = store
  if (recheck === undefined || nowMs < recheck.dueMs || hasDamagedRows(store)) return
  recheck.dueMs = Number.POSITIVE_INFINITY
  store.offLoop(store.services.workers.pageCheck, undefined, (answer) => {
    if (answer._tag === "Done") {
      store.pageRecheck = undefined
      return containMismatches(store)
    }
    const error = answer._tag === "Failed" ? Cause.squash(answer.cause) : undefined
    if (isProvenDamage(error)) return containCorruptPage(store, error)
    if (error !== undefined && !(error instanceof EngineError)) throw error
    if (isSuspectRead(error)) recheck.failures++
    const isLasting = recheck.failures >= failedChecksMax
    const pauseMs = isLasting ? pauseFactor * (store.nowMs - nowMs) : 0
    recheck.dueMs = store.nowMs + Math.max(pauseMs, retryDelayMs(recheck.failures))
    if (!isSuspectRead(error)) return
    if (isLasting) return report(store, [...store.peers.values()], error)
    if (recheck.isFromEarlierRun !== true) return
    // After a failure in an earlier run, two failures in this run are enough for only copies: see `reportIfFailsAgain`.
    if (recheck.failures > 1) return report(store, onlyCopiesOf(store), error)
    recheck.dueMs = store.nowMs
    startPageRecheck(store)
  })
}

/**
 * True if a replica has mismatched rows. The page check then waits for their repair, because they are the likely cause
 * of its failure, and affect only their own replicas.
 */
const hasDamagedRows = (store: StoreState): boolean =>
  store.engine.digests?.mismatches().some((error) => ownersOf(store, error).length > 0) === true

const onlyCopiesOf = (store: StoreState): ReadonlyArray<Peer> =>
  [...store.peers.values()].filter((peer) => isOnlyCopy(store, peer))

/**
 * Reports a page that is proven corrupt. The page check is not repeated in this run, because later writes can make the
 * page look intact. Throws if the store must stop.
 */
const containCorruptPage = (store: StoreState, error: EngineError): void => {
  const isReported = [...store.servedDamage.values()].some(({ isOfPageCheck }) => isOfPageCheck === true)
  if (!isReported && !containReadDamage(store, error, onlyCopiesOf(store)[0]?.regionId)) throw error
}

const report = (store: StoreState, peers: ReadonlyArray<Peer>, error: EngineError): void => {
  const lasting = asUnreadable(error, "raft", true)
  for (const peer of peers) if (peer.isInitialized) contain(store, peer, "unreadable structure", lasting)
}

/**
 * Runs one last page check while the store stops, so that a short-lived program learns that its only copy is damaged.
 * See `checkAtStop` in recheck.ts.
 */
export const checkPagesAtStop = (store: StoreState): Effect.Effect<void> => {
  const peers = onlyCopiesOf(store)
  const isReported = store.mismatchedPeers.size + store.servedDamage.size > 0
  if (store.pageRecheck === undefined || peers.length === 0 || isReported) return Effect.void
  const check = pageCheck(store.engine)
  // If only an earlier run has seen the failure, the check must fail twice now before the damage is reported.
  const isFirst = store.pageRecheck.isFromEarlierRun === true && store.pageRecheck.failures === 0
  const confirmed = Effect.catch(check, (error) => (isFirst && isSuspectRead(error) ? check : Effect.fail(error)))
  return Effect.catch(confirmed, (error) =>
    Effect.sync(() => {
      if (isSuspectRead(error)) report(store, peers, error)
      else if (isProvenDamage(error)) containCorruptPage(store, error)
    })
  )
}
