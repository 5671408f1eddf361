/**
 * The fiber that drives all regions of a store. One pass of the loop:
 *
 *   1. Take all messages from the mailbox. Step Raft messages, propose writes, request read indexes.
 *   2. Take the Ready of each touched peer.
 *   3. Send the messages that need no sync.
 *   4. Write entries, hard states and log resets of all regions with ONE `RaftLog.append`, the only log sync of the pass.
 *   5. Send the messages that must follow the sync: votes and append responses. Inform Raft that its entries are durable.
 *   6. Apply the committed entries of all regions, and the removal of peers, to ONE engine batch.
 *   7. Write the batch. It needs no sync, because the log can repeat it. Only tombstones, splits, merges and damage records need one.
 *   8. Publish new positions, regions and peers. Then answer reads and proposals.
 *   9. Destroy the logs of removed peers, close unused views, start region hashes, recover regions without a quorum.
 *
 * Steps 4 to 8 must stay in this order; state/PeerStorage.ts says why. A peer with more work stays touched and takes part in
 * the next pass. The loop waits only when no peer is touched and the mailbox is empty. Under load, steps 1 and 2 may leave writes
 * and new entries to a later pass (state/Gathering.ts).
 *
 * The pass yields at 4, 7 and 9. Other fibers may then fill the mailbox and read by lease, but they must not change a peer, a
 * region, a position or a snapshot record (`StoreState.assertInLoop`). So what the loop read before a yield still holds after
 * it.
 *
 * Rules for the path of a write, which `bun run bench path --against ../before` measures:
 *
 * - Send messages before writing to disk. Only votes and append responses must wait for the sync.
 * - Send answers before the messages that no client waits for.
 * - Give no request its own fiber, promise or timer.
 * - In each pass, write once to each receiver's socket, and allocate no large buffer.
 */

import type { EngineError, GroupAppend } from "@reefkv/engine"
import { Idleness } from "@reefkv/engine"
import { Effect, Exit, Scope } from "effect"
import type { Ready } from "../../raft/ready.ts"
import { applyPeer, failPass, publish } from "../command/apply.ts"
import { isHashMessage } from "../command/consistency/protocol.ts"
import { onHashMessage, snapshotForHash } from "../command/consistency/replica.ts"
import { continueStop, startStop } from "../command/gracefulStop.ts"
import { releaseHeld } from "../command/heldRequests.ts"
import { isMergeMessage, onMergeMessage } from "../command/merge/messages.ts"
import { onAdmin } from "../command/onAdmin.ts"
import { onOperatorStep } from "../command/operatorSteps.ts"
import { onWrite, proposePending } from "../command/propose.ts"
import { answerReads, askReadIndex, onRead, onReadStates } from "../command/readFlow.ts"
import { recover } from "../command/recover.ts"
import { startTransferIfReady } from "../command/transferLeader.ts"
import { markAppend, readStoredRun } from "../disk/mark.ts"
import { noteCommit } from "../peer/commitNotices.ts"
import { containDamage, containMessageFailure, noticeLogDamage, writeDamage } from "../peer/damage.ts"
import { refuseAll, writeTombstone } from "../peer/destroy.ts"
import { wake } from "../peer/hibernate.ts"
import { onLeadership } from "../peer/leadership.ts"
import { isSourceBeingReplaced } from "../peer/mergeSource.ts"
import { onRaftMessage } from "../peer/receive.ts"
import { sendAll } from "../peer/send.ts"
import {
  beginSnapshotApply,
  finishSnapshot,
  onSnapshotClosed,
  onSnapshotOpened,
  onSnapshotStaged,
  refuseSnapshot,
  type SnapshotInPlace
} from "../peer/snapshotFlow.ts"
import { heartbeatStore } from "../peer/storeHeartbeats.ts"
import { onUnreachable } from "../peer/unreachable.ts"
import { ApplyPass } from "../state/ApplyPass.ts"
import type { Peer } from "../state/Peer.ts"
import { encodeHardState } from "../state/PeerStorage.ts"
import type { StoreState } from "../state/StoreState.ts"
import type { StoreMessage } from "../state/storeMessage.ts"
import { gatherEntries } from "./gather.ts"
import { onTick } from "./tick.ts"
import { writeOrWait } from "./writeOrWait.ts"

/** Runs until the mailbox is closed. Fails if the engine or the log fails. `rejectOpenRequests` must follow. */
export const runLoop = Effect.fnUntraced(function* (store: StoreState): Effect.fn.Return<void, EngineError> {
  const idleness = yield* Idleness
  store.enterLoop()
  const { counters } = store
  /** True if this pass follows another one without a pause. */
  let isNext = false
  while (store.mailbox.isOpen) {
    if (store.mailbox.isEmpty && !store.hasTouched) {
      yield* store.mailbox.awaitMessage
      continue
    }
    const { entriesApplied } = counters
    yield* runPass(store)
    if (counters.entriesApplied !== entriesApplied) idleness.onWrite()
    const isOnlyTouched = store.mailbox.isEmpty && store.hasTouched
    // If the pass applied nothing but left peers touched, it may have committed the entries that it appended, as an
    // only voter always does. Run the next pass without yielding, because callers wait for those entries to be applied.
    isNext = isOnlyTouched && !isNext && counters.entriesApplied === entriesApplied
    // Yield, so that the fibers whose requests were answered run before the next pass. If the loop is idle,
    // `awaitMessage` yields instead.
    if (!isNext && (isOnlyTouched || !store.mailbox.isEmpty)) yield* Effect.yieldNow
  }
})

/**
 * Runs one pass. It is synchronous until its first write to the log or the engine. Most passes handle only a heartbeat
 * or a tick, write nothing, and never yield.
 */
const runPass = (store: StoreState): Effect.Effect<void, EngineError> => {
  store.counters.passes++
  store.nowMs = store.readClockMs()
  store.leaseNowMs = store.leaseClock.read(store.nowMs)
  // Discard the traces of writes that the last pass rejected.
  if (store.traced.length > 0 && store.waitingPeers.size === 0) store.traced = []
  const taken = store.gathering.select(store.mailbox.takeAll(), store.nowMs, store.stopping !== undefined)
  store.taken = taken
  for (store.takenAt = 0; store.takenAt < taken.length; store.takenAt++) dispatchSafely(store, taken[store.takenAt]!)
  store.taken = []
  const prepared = store.takeTouched()
  for (const peer of prepared) prepare(store, peer)
  const touched = gatherEntries(store, prepared)

  const readies = collect(store, touched)
  store.flushOutbox()

  const groups = groupsOf(readies)
  const { run } = store.services
  if (run.isMarkDue) groups.push(markAppend(run.next))
  // A disk probe is a log write that only measures latency. It rewrites the current mark, so it changes no data.
  const isProbe = store.isDiskProbeDue && groups.length === 0
  store.isDiskProbeDue = false
  if (isProbe) groups.push(markAppend(readStoredRun(store.services.raftLog)))
  if (groups.length === 0) return applyCommitted(store, touched, readies, store.nowMs)
  store.counters.logAppends++
  const appendMs = store.readDurationsMs()
  return Effect.flatMap(writeOrWait(store, store.services.raftLog.append(groups)), () => {
    const appendedMs = store.readDurationsMs()
    if (store.timesWrites) store.health.onAppend(appendMs, appendedMs, bytesOf(groups))
    if (!isProbe) run.hasAppended = true
    if (run.isMarkDue) {
      run.onMarked()
      heartbeatStore(store)
    }
    store.durations?.appendLog.observe(appendedMs - appendMs)
    for (const trace of store.traced.splice(0)) {
      trace.appendMs = appendMs
      trace.appendedMs = appendedMs
    }
    return applyCommitted(store, touched, readies, appendedMs)
  })
}

const bytesOf = (groups: ReadonlyArray<GroupAppend>): number => {
  let bytes = 0
  for (const { entries } of groups) for (const entry of entries) bytes += entry.data.length
  return bytes
}

const applyCommitted = (
  store: StoreState,
  touched: ReadonlyArray<Peer>,
  readies: ReadonlyArray<PeerReady>,
  /** The current time. A pass without an append uses its start time instead, to avoid reading the clock. */
  startedMs: number
): Effect.Effect<void, EngineError> => {
  for (const one of readies) afterAppend(store, one)
  store.flushOutbox()

  const pass = new ApplyPass()
  store.applying = pass
  applyAll(store, pass, touched, readies)
  if (store.damageDue.length > 0 && writeDamage(store, pass.batch)) pass.sync = true
  if (pass.batch.length === 0) return endPass(store, touched, pass, startedMs)
  store.counters.engineWrites++
  const writeMs = store.readDurationsMs()
  const again = () => store.engine.write(pass.batch.again(), { sync: pass.sync })
  return Effect.flatMap(writeOrWait(store, store.engine.write(pass.batch, { sync: pass.sync }), again), () => {
    const writtenMs = store.readDurationsMs()
    store.health.onEngineWrite(writtenMs - writeMs)
    store.durations?.applyLog.observe(writtenMs - startedMs)
    return endPass(store, touched, pass, writtenMs)
  })
}

const endPass = (
  store: StoreState,
  touched: ReadonlyArray<Peer>,
  pass: ApplyPass,
  writtenMs: number
): Effect.Effect<void, EngineError> => {
  publish(store, pass, writtenMs)
  store.applying = undefined
  for (const peer of touched) {
    // Skip peers whose Ready `collect` never takes. Touching such a peer again would make the loop spin.
    if (peer.destroyed || peer.isHalted || peer.destroyOrder?.isByTarget) continue
    answerReads(store, peer)
    // Do not touch the peer again for entries that it cannot read or apply, or the loop would spin. The next tick
    // retries.
    if (peer.storage.failedRead !== undefined) noticeLogDamage(store, peer)
    else if (peer.raft.hasReady()) store.touch(peer)
    if (mayApply(store, peer)) store.touch(peer)
  }
  store.flushOutbox()
  store.answers.flush()
  continueStop(store)
  return hasToCleanUp(store) ? cleanUp(store) : Effect.void
}

const isApplyingSnapshot = (store: StoreState, peer: Peer): boolean =>
  store.incoming.stateOf(peer.regionId) === "applying"

/**
 * True if the peer has committed entries that it may apply now. It must wait while a worker applies a snapshot to the
 * peer or to its merge source. The worker's result touches the peer again.
 */
const mayApply = (store: StoreState, peer: Peer): boolean =>
  peer.applyBacklog.length > 0 && !isApplyingSnapshot(store, peer) && !isSourceBeingReplaced(store, peer)

/** If a message finds corrupt data of a region, the peer of this region halts, and the store continues. */
const dispatchSafely = (store: StoreState, message: StoreMessage): void => {
  try {
    dispatch(store, message)
  } catch (error) {
    if (message.type === "raft" && containMessageFailure(store, error)) return
    if (!containDamage(store, error)) throw error
    refuseSnapshot(store, message, "the peer is damaged")
  }
}

const dispatch = (store: StoreState, message: StoreMessage): void => {
  switch (message.type) {
    case "raft":
      for (const one of message.messages) {
        if (isMergeMessage(one)) {
          onMergeMessage(store, one)
          continue
        }
        if (isHashMessage(one)) {
          onHashMessage(store, one)
          continue
        }
        const peer = onRaftMessage(store, one)
        if (peer?.wantedTransfer !== undefined) startTransferIfReady(store, peer, one.fromPeer!.id)
      }
      break
    case "write":
      onWrite(store, message)
      break
    case "read":
      onRead(store, message)
      break
    case "admin":
      onAdmin(store, message, "client")
      break
    case "recover":
      store.recoveriesDue.push(message.due)
      break
    case "tick":
      onTick(store)
      break
    case "roundTimeout":
      store.counters.roundTimeouts++
      break
    case "unreachable":
      onUnreachable(store, message)
      break
    case "operatorStep":
      onOperatorStep(store, message.step)
      break
    case "snapshotOpened":
      onSnapshotOpened(store, message)
      break
    case "snapshotStaged":
      onSnapshotStaged(store, message)
      break
    case "snapshotClosed":
      onSnapshotClosed(store, message.regionId)
      break
    case "prepareStop":
      startStop(store, message.onReady)
      break
    case "result":
      message.run()
  }
}

/** Proposes the writes that the peer accepted, and requests one read index for its reads. */
const prepare = (store: StoreState, peer: Peer): void => {
  noticeLogDamage(store, peer)
  if (peer.destroyed || peer.isHalted) return
  releaseHeld(store, peer)
  if (peer.pendingWrites !== undefined || peer.reads.waiting.length > 0) wake(store, peer)
  peer.raft.setNow(store.leaseNowMs)
  proposePending(store, peer)
  askReadIndex(store, peer)
}

/**
 * A peer with its Ready. If `inPlace` is set, the Ready is from an earlier pass, and a worker has since applied the
 * snapshot that it contained.
 */
interface PeerReady {
  readonly peer: Peer
  readonly ready: Ready
  readonly inPlace: SnapshotInPlace | undefined
}

/**
 * An uninitialised peer may have stored nothing yet. After a crash it would then count as new, and vote although its
 * heartbeat response has promised not to (raft/promises.ts).
 */
const sendsAllAfterSync = (peer: Peer, ready: Ready): boolean => !peer.isInitialized && ready.snapshot === undefined

const collect = (store: StoreState, touched: ReadonlyArray<Peer>): Array<PeerReady> => {
  const readies: Array<PeerReady> = []
  for (const peer of touched) {
    if (peer.destroyed || peer.isHalted || peer.destroyOrder !== undefined) continue
    const snapshot = store.incoming.get(peer.regionId)?.progress
    if (snapshot?.state === "inPlace") {
      readies.push({ peer, ready: snapshot.ready, inPlace: snapshot })
      continue
    }
    if (!peer.raft.hasReady()) continue
    const ready = peer.raft.ready()
    if (peer.storage.damage !== undefined) {
      noticeLogDamage(store, peer)
      continue
    }
    onLeadership(store, peer)
    if (ready.committedEntries.length > 0) noteCommit(store, peer)
    if (!sendsAllAfterSync(peer, ready)) sendAll(store, peer, ready.messages)
    onReadStates(store, peer, ready.readStates)
    if (ready.snapshot !== undefined) {
      // The Ready is outstanding until the worker has applied the snapshot.
      beginSnapshotApply(store, peer, ready)
      continue
    }
    readies.push({ peer, ready, inPlace: undefined })
  }
  return readies
}

/** What must be written to the log, one group per region. `Ready.mustSync` says when the hard state must be durable. */
const groupsOf = (readies: ReadonlyArray<PeerReady>): Array<GroupAppend> => {
  const groups: Array<GroupAppend> = []
  for (const { inPlace, peer, ready } of readies) {
    const { pendingReset } = peer.storage
    const { entries, hardState } = ready
    const reset =
      inPlace === undefined
        ? pendingReset?.reset
        : { index: inPlace.applyState.appliedIndex, term: inPlace.applyState.appliedTerm }
    const saved = ready.mustSync && hardState !== undefined ? encodeHardState(hardState) : undefined
    const state = saved ?? (inPlace === undefined ? pendingReset?.state : undefined)
    if (reset === undefined && state === undefined && entries.length === 0) continue
    peer.storage.pendingReset = undefined
    groups.push({ groupId: peer.regionId, entries, state, reset })
  }
  return groups
}

const afterAppend = (store: StoreState, { peer, ready, inPlace }: PeerReady): void => {
  if (sendsAllAfterSync(peer, ready)) sendAll(store, peer, ready.messages)
  if (inPlace !== undefined) finishSnapshot(store, peer, inPlace)
  peer.storage.onAppended(ready.entries)
  for (const entry of ready.entries) peer.logBytes += entry.data.length
  sendAll(store, peer, ready.messagesAfterSync)
  peer.raft.advanceAppend(ready)
  if (inPlace !== undefined) peer.raft.advanceApply(peer.appliedIndex)
}

const applyAll = (
  store: StoreState,
  pass: ApplyPass,
  touched: ReadonlyArray<Peer>,
  readies: ReadonlyArray<PeerReady>
): void => {
  for (const { peer, ready } of readies) {
    if (ready.committedEntries.length === 0) continue
    // The entries that wait from an earlier pass come first.
    peer.applyBacklog =
      peer.applyBacklog.length === 0 ? ready.committedEntries : [...peer.applyBacklog, ...ready.committedEntries]
  }
  for (const peer of touched) {
    if (peer.destroyed) continue
    if (peer.destroyOrder !== undefined) {
      destroyNow(store, pass, peer)
      continue
    }
    if (peer.isHalted || !mayApply(store, peer)) continue
    const entries = peer.applyBacklog
    peer.applyBacklog = []
    applyPeer(store, pass, peer, entries)
  }
}

const destroyNow = (store: StoreState, pass: ApplyPass, peer: Peer): void => {
  // A worker is applying a snapshot and would overwrite the tombstone. Its answer touches the peer again.
  if (isApplyingSnapshot(store, peer)) return
  const { epoch, isByTarget, removal } = peer.destroyOrder!
  if (isByTarget) return
  // If a worker has applied all or part of a snapshot that is not published yet, delete the data in the snapshot's
  // range too.
  const { incoming } = store
  const inPlace = incoming.replacesData(peer.regionId) ? incoming.get(peer.regionId)?.region : undefined
  writeTombstone(
    store,
    pass,
    peer,
    inPlace === undefined ? [peer.region] : [peer.region, inPlace],
    inPlace ?? peer.region,
    epoch,
    removal
  )
  pass.destroyed.push(peer)
}

const hasToCleanUp = (store: StoreState): boolean =>
  store.logDestroys.length > 0 ||
  store.viewsToClose.length > 0 ||
  store.hashesDue.length > 0 ||
  store.recoveriesDue.length > 0

const cleanUp = Effect.fnUntraced(function* (store: StoreState) {
  if (store.logDestroys.length > 0)
    yield* writeOrWait(store, store.services.raftLog.destroy(store.logDestroys.splice(0)))
  for (const scope of store.viewsToClose.splice(0)) yield* Scope.close(scope, Exit.void)
  for (const due of store.hashesDue.splice(0)) yield* snapshotForHash(store, due)
  // A recovery that fails stays in the list, and `rejectOpenRequests` answers it.
  for (; store.recoveriesDue.length > 0; store.recoveriesDue.shift()) yield* recover(store, store.recoveriesDue[0]!)
})

/** Answers all open requests after the last pass of the loop. */
export const rejectOpenRequests = (store: StoreState, why: string): void => {
  const error = { _tag: "ServerIsBusy", reason: why } as const
  if (store.applying !== undefined) failPass(store, store.applying, why)
  for (const peer of store.peers.values()) refuseAll(store, peer, error, why)
  // If the last pass failed in step 1, the message that failed and all later ones are not answered yet.
  const unhandled = [...store.taken.slice(store.takenAt), ...store.gathering.takeHeld(), ...store.mailbox.takeAll()]
  for (const message of unhandled) {
    if (message.type === "write" || message.type === "read" || message.type === "admin") {
      store.answers.add<never>(message.answer, error)
    }
    if (message.type === "recover") store.recoveriesDue.push(message.due)
    refuseSnapshot(store, message, why)
  }
  for (const { answer } of store.recoveriesDue.splice(0))
    answer({ _tag: "RecoveryRefused", reason: why, isTemporary: true })
  store.answers.flush()
}
