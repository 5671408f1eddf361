/**
 * What each replica does in a consistency check (protocol.ts): it computes its hash, reports it, and compares it with the verdict.
 * None of this wakes a hibernating peer.
 */

import { EngineError } from "@reefkv/engine"
import { copyBytes, findPeerById, hex, type metapb, raft_serverpb } from "@reefkv/wire"
import { Cause, Effect, Exit, Fiber, Scope } from "effect"
import type { Entry } from "../../../raft/types.ts"
import type { AdminCommand } from "../../codec/commandCodec.ts"
import { contain, containReadDamage } from "../../peer/damage.ts"
import { reportUndecided } from "../../peer/undecided.ts"
import type { AdminOutcome, AfterApply, PeerApply } from "../../state/ApplyPass.ts"
import type { Verdict } from "../../state/ConsistencyChecks.ts"
import type { Peer } from "../../state/Peer.ts"
import type { HashDue, StoreState } from "../../state/StoreState.ts"
import { type HashResult, type HashTask, hashMethod, periodicHashMsMax } from "../../workers/hashRegion.ts"
import { isEpochUnchanged, isMajorityContext, isPeriodicContext, ownsItsData, sendReport } from "./protocol.ts"
import { onReport, openRound } from "./rounds.ts"

/** The entries after `computeHash` wait for the next pass, because the engine snapshot must not contain them. */
export const applyComputeHash = (
  apply: PeerApply,
  entry: Entry,
  { context }: Extract<AdminCommand, { type: "computeHash" }>
): AdminOutcome => {
  apply.after.push({ type: "computeHash", index: entry.index, context })
  return { result: { _tag: "AdminDone", regions: [apply.region] }, stop: true }
}

export const publishComputeHash = (
  store: StoreState,
  peer: Peer,
  { index, context }: Extract<AfterApply, { type: "computeHash" }>
): void => {
  const isPeriodic = isPeriodicContext(context)
  // A manual check must survive a leader change. So every replica opens a round, in case it becomes the leader.
  if (peer.isLeader || !isPeriodic) openRound(store, peer, index, isPeriodic)
  wantHash(store, peer, index, isPeriodic)
}

/** Schedules the hashing of the region. The loop takes the engine snapshot for it at the end of this pass. */
export const wantHash = (store: StoreState, peer: Peer, index: number, isPeriodic: boolean): void => {
  const check = store.checks.onComputeHash(peer.regionId, index)
  check.region = peer.region
  // A follower forgets an earlier unresolved mismatch. If the replicas still differ, the leader reports it again.
  if (!peer.isLeader) store.checks.undecided.delete(peer.regionId)
  store.hashesDue.push({ peer, region: peer.region, check, isPeriodic })
}

/**
 * An engine lets a snapshot wait while too many older ones are open. The loop gives up the hash after this time, because
 * all regions stand still meanwhile, and because the loop itself releases some of those snapshots.
 */
const snapshotWaitMsMax = 20

/** Called in the loop at the end of the pass. Takes the engine snapshot, and starts to hash it. */
export const snapshotForHash = Effect.fnUntraced(function* (store: StoreState, due: HashDue) {
  const scope = yield* Scope.make()
  const taking = yield* Effect.forkChild(Scope.provide(store.engine.snapshot, scope), { startImmediately: true })
  if (taking.pollUnsafe() === undefined) yield* Effect.timeoutOption(Fiber.await(taking), snapshotWaitMsMax)
  const taken = taking.pollUnsafe()
  if (taken !== undefined && Exit.isSuccess(taken)) return startHash(store, due, { view: taken.value, scope })
  yield* Fiber.interrupt(taking)
  yield* Scope.close(scope, Exit.void)
  const run = () =>
    taken === undefined ? endHash(store, due, noHash) : onHashFailed(store, due, Cause.squash(taken.cause))
  store.mailbox.put({ type: "result", run })
})

const startHash = (store: StoreState, due: HashDue, snapshot: Pick<HashTask, "view" | "scope">): void => {
  const { check, isPeriodic, peer, region } = due
  const isWanted = () => store.checks.at(region.id, check.index) === check
  // Give up if the data is no longer at the requested index. That can happen if a message requested the hash, and the
  // same pass then applied more entries.
  if (peer.appliedIndex !== check.index || !ownsItsData(peer)) {
    store.viewsToClose.push(snapshot.scope)
    store.mailbox.put({ type: "result", run: () => endHash(store, due, noHash) })
    return
  }
  const deadlineMs = isPeriodic ? store.nowMs + periodicHashMsMax : undefined
  store.offLoop(store.services.workers.hash, { ...snapshot, region, isWanted, deadlineMs }, (answer) => {
    if (answer._tag === "Cancelled") store.viewsToClose.push(snapshot.scope)
    if (answer._tag === "Failed") onHashFailed(store, due, Cause.squash(answer.cause))
    else endHash(store, due, answer._tag === "Done" ? answer.value : noHash)
  })
}

/** A replica that reports no hash counts neither for nor against any hash. */
const noHash: HashResult = { hash: undefined, busyMs: 0 }

const onHashFailed = (store: StoreState, due: HashDue, error: unknown): void => {
  if (!containReadDamage(store, error, due.region.id)) throw error
  endHash(store, due, noHash)
}

const endHash = (store: StoreState, { check, peer }: HashDue, { busyMs, hash }: HashResult): void => {
  const { index } = check
  const { regionId } = peer
  if (store.checks.at(regionId, index) !== check) return
  check.busyMs = busyMs
  if (peer.damaged !== undefined) return
  if (hash !== undefined) {
    store.counters.regionsHashed++
    store.emit({ type: "ConsistencyChecked", storeId: store.storeId, regionId, index, hash: hex(hash) })
    onVerdict(store, peer, store.checks.onHashed(regionId, index, hash))
  }
  onReport(store, peer, peer.id, index, { hash, busyMs })
  const { leader } = peer
  if (leader !== undefined && leader.id !== peer.id) sendReport(store, peer, leader, index, check)
}

// ---- messages

export const onHashMessage = (store: StoreState, message: raft_serverpb.RaftMessage): void => {
  const { extraMsg: extra, fromPeer, regionId, toPeer } = message
  store.counters.raftMessagesReceived++
  const peer = store.peers.get(regionId)
  const from = peer && fromPeer && findPeerById(peer.region, fromPeer.id)
  if (extra === undefined || peer === undefined || from === undefined || peer.id !== toPeer?.id) {
    store.counters.raftMessagesDropped++
    return
  }
  const { hashReport: report, index, type } = extra
  if (type === raft_serverpb.ExtraMessageType.MsgHashRequest) onRequest(store, peer, from, index)
  else if (report !== undefined) {
    const isComparable = report.method === hashMethod && report.hash.length > 0
    const hash = isComparable ? copyBytes(report.hash) : undefined
    onReport(store, peer, from.id, index, { hash, busyMs: report.busyMs })
  }
}

/**
 * Handles the leader's request for the hash at `index`. A replica that is behind or still hashing does not answer yet:
 * the leader will repeat its request.
 */
const onRequest = (store: StoreState, peer: Peer, from: metapb.Peer, index: number): void => {
  const check = store.checks.at(peer.regionId, index)
  if (!ownsItsData(peer)) sendReport(store, peer, from, index, undefined)
  else if (check !== undefined && (check.hash !== undefined || check.busyMs === undefined)) {
    if (check.hash !== undefined) sendReport(store, peer, from, index, check)
  } else if (peer.appliedIndex === index) wantHash(store, peer, index, true)
  else if (peer.appliedIndex > index) sendReport(store, peer, from, index, undefined)
}

// ---- the verdict

/** The entries after `verifyHash` wait for the next pass, so that a replica that halts does not apply them. */
export const applyVerifyHash = (
  apply: PeerApply,
  { context, hash, index }: Extract<AdminCommand, { type: "verifyHash" }>
): AdminOutcome => {
  apply.after.push({ type: "verifyHash", index, hash: copyBytes(hash), isMajority: isMajorityContext(context) })
  return { result: { _tag: "AdminDone", regions: [apply.region] }, stop: true }
}

export const publishVerifyHash = (
  store: StoreState,
  peer: Peer,
  { hash, index, isMajority }: Extract<AfterApply, { type: "verifyHash" }>
): void => {
  const round = store.checks.rounds.get(peer.regionId)
  if (isMajority && round?.index === index) round.verdict = "applied"
  onVerdict(store, peer, store.checks.onVerifyHash(peer.regionId, index, hash, isMajority))
}

const onVerdict = (store: StoreState, peer: Peer, verdict: Verdict | undefined): void => {
  if (verdict?._tag !== "Mismatch") return
  const { index, leader: expected, own } = verdict
  const check = store.checks.at(peer.regionId, index)
  // Ignore the mismatch if the epoch has changed since the hash was taken. After a split the differing data may be in
  // another region, and after a conf change the replicas of the majority may have left. The new epoch causes a new
  // check.
  if (check?.region === undefined || !isEpochUnchanged(peer, check.region) || !ownsItsData(peer)) return
  if (check.hasMajority) {
    const hashes = `has hash ${hex(own)}, but a majority of the voters has ${hex(expected)}`
    const message = `at index ${index} the data of this replica ${hashes}`
    contain(store, peer, "minority hash", new EngineError({ reason: "corrupt", message }))
  } else {
    const hashes = `store ${store.storeId} has hash ${hex(own)}, and a leader of an older release has ${hex(expected)}`
    reportUndecided(store, peer, index, hashes)
  }
}
