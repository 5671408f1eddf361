/**
 * Follows up on a failed check of the engine's pages, which runs before a backup and before a copy of the file. That
 * check also reads pages without rows, so a check of rows (recheck.ts) cannot clear its finding. And the engine cannot
 * always tell a failed read of such a page from wrong content. So the same check is repeated until it passes.
 *
 * After `failedChecksMax` failures in a row, all replicas of the store are reported, because the page belongs to no
 * region. They keep running. When the scheduler removes the first one, the engine rebuilds its file, and the check passes.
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

/** Any fiber may call this. */
export const schedulePageRecheck = (store: StoreState): void => {
  store.pageRecheck ??= { failures: 0, dueMs: 0 }
}

/** Called at the store's start. Takes over the finding of an earlier run, and those of the engine's background work. */
export const watchPageChecks = (store: StoreState): void => {
  if (hasFailedPageCheck(store.engine)) store.pageRecheck = { failures: 0, dueMs: 0, isFromEarlierRun: true }
  store.engine.onFailedPageCheck?.(() => schedulePageRecheck(store))
}

/** For a check whose caller may end the program when it learns of the failure. Ends when the finding is saved. */
export const onFailedPageCheck = (store: StoreState, error: EngineError): Effect.Effect<void> =>
  Effect.suspend(() => {
    if (!isSuspectRead(error) && !isProvenDamage(error)) return Effect.void
    schedulePageRecheck(store)
    const isRepeated = store.pageRecheck?.isFromEarlierRun === true && isSuspectRead(error)
    return isRepeated ? reportIfFailsAgain(store) : savePageCheck(store.engine, "failed")
  })

/**
 * A program may never run long enough for `failedChecksMax` checks. So for an only copy, a failure in an earlier run and
 * two in a row in this one suffice. One failure in each run does not, because a healthy disk can cause that.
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
    // The rule of `reportIfFailsAgain`.
    if (recheck.failures > 1) return report(store, onlyCopiesOf(store), error)
    recheck.dueMs = store.nowMs
    startPageRecheck(store)
  })
}

/** The check waits for the repair of these rows, which are the likely cause and concern only their own replicas. */
const hasDamagedRows = (store: StoreState): boolean =>
  store.engine.digests?.mismatches().some((error) => ownersOf(store, error).length > 0) === true

const onlyCopiesOf = (store: StoreState): ReadonlyArray<Peer> =>
  [...store.peers.values()].filter((peer) => isOnlyCopy(store, peer))

/** This run checks no more, because later writes can make the page look intact. Throws if the store must stop. */
const containCorruptPage = (store: StoreState, error: EngineError): void => {
  const isReported = [...store.servedDamage.values()].some(({ isOfPageCheck }) => isOfPageCheck === true)
  if (!isReported && !containReadDamage(store, error, onlyCopiesOf(store)[0]?.regionId)) throw error
}

const report = (store: StoreState, peers: ReadonlyArray<Peer>, error: EngineError): void => {
  const lasting = asUnreadable(error, "raft", true)
  for (const peer of peers) if (peer.isInitialized) contain(store, peer, "unreadable structure", lasting)
}

/** Like `checkAtStop` in recheck.ts: a short program must learn that its only copy is damaged. */
export const checkPagesAtStop = (store: StoreState): Effect.Effect<void> => {
  const peers = onlyCopiesOf(store)
  const isReported = store.mismatchedPeers.size + store.servedDamage.size > 0
  if (store.pageRecheck === undefined || peers.length === 0 || isReported) return Effect.void
  const check = pageCheck(store.engine)
  // The finding of an earlier run may not have been checked in this one yet.
  const isFirst = store.pageRecheck.isFromEarlierRun === true && store.pageRecheck.failures === 0
  const confirmed = Effect.catch(check, (error) => (isFirst && isSuspectRead(error) ? check : Effect.fail(error)))
  return Effect.catch(confirmed, (error) =>
    Effect.sync(() => {
      if (isSuspectRead(error)) report(store, peers, error)
      else if (isProvenDamage(error)) containCorruptPage(store, error)
    })
  )
}
