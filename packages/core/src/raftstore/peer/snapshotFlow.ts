/**
 * Sends and receives the snapshots of regions. This file has the part of the store's loop; workers and streams move the data
 * (workers/snapshot). The records are in state/IncomingSnapshots.ts and state/OutgoingSnapshots.ts.
 *
 *   send     Raft's snapshot message ─▶ worker: engine snapshot, stream to the other store ─▶ result reported to Raft
 *   receive  the stream's fiber                       the store's loop
 *            opens ─────────────────────────────────▶ checks peer, range and limits: a record, or a rejection
 *            writes the chunks under staging keys
 *            has written all ───────────────────────▶ checks again, steps the snapshot into Raft: accepted, or rejected
 *            if rejected: deletes the staging keys ─▶ removes the record
 *                                                     Raft's Ready has the snapshot ─▶ worker replaces the data, synced
 *                                                     ─▶ log reset, region published, snapshot acknowledged
 *
 * A direct snapshot takes the same steps, but its rows are written in place instead of staged (directSnapshot.ts).
 *
 * While a worker replaces the data, the peer's Ready is outstanding: Raft returns no further Ready, and no entry is applied. If
 * the peer must be destroyed, that waits until the worker has finished.
 */
import { type EngineError, isCorruption, WriteBatch } from "@reefkv/engine"
import { epochOf, formatPeer, messageOf, type metapb, type RegionId, type raft_serverpb } from "@reefkv/wire"
import { Cause, Effect, type Stream } from "effect"
import type { Message } from "../../raft/message.ts"
import type { Ready } from "../../raft/ready.ts"
import type { Snapshot } from "../../raft/types.ts"
import { fromEraft, toRaftMessage } from "../codec/messageCodec.ts"
import { decodeSafePoints, encodeSafePoints } from "../codec/safePointCodec.ts"
import type { SnapshotRefused } from "../contract/Router.ts"
import type { IncomingProgress, IncomingSnapshot } from "../state/IncomingSnapshots.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { type StoreMessage, weightOf } from "../state/storeMessage.ts"
import { clearRange } from "../workers/snapshot/applySnapshot.ts"
import { decodeManifest, encodeManifest } from "../workers/snapshot/format.ts"
import { refuseOverlap } from "../workers/snapshot/overlap.ts"
import { StallTimer } from "../workers/snapshot/StallTimer.ts"
import { dropStaged, readHead, receiveSnapshot, type StagedSnapshot } from "../workers/snapshot/stage.ts"
import { Transfer } from "../workers/snapshot/Transfer.ts"
import type { WorkerAnswer } from "../workers/Worker.ts"
import { containReadDamage, markDamaged } from "./damage.ts"
import { startClearing } from "./destroy.ts"
import { mayBeDirect, rangeOf } from "./directSnapshot.ts"
import { endReplacedSource, takeSource, whyNotReplaceSource } from "./mergeSource.ts"
import { containMismatches } from "./mismatch.ts"

// ---- sending

/**
 * After a snapshot has failed on damaged data, a peer that keeps serving waits this long before it reads the region
 * again.
 */
const damagePauseMs = 10_000

const withDeletedRange = (store: StoreState, snapshot: Snapshot): Snapshot => {
  const manifest = decodeManifest(snapshot.data)
  const deletedRange = store.regions.deletedRangeIn(manifest.region)
  return deletedRange === undefined ? snapshot : { ...snapshot, data: encodeManifest({ ...manifest, deletedRange }) }
}

export const startSnapshotSend = (store: StoreState, peer: Peer, to: metapb.Peer, message: Message): void => {
  const { regionId } = peer
  const { outgoing } = store
  if (!outgoing.begin(regionId, to.id, peer.region, to.storeId)) {
    peer.raft.reportSnapshot(to.id, false)
    return
  }
  const envelope = { regionId, from: peer.meta, to, epoch: epochOf(peer.region) }
  const index = message.snapshot?.metadata.index ?? 0
  const transfer = new Transfer(index, () => store.readClockMs())
  const catchUp = outgoing.track(regionId, to.id, message.term, transfer)
  store.emit({ type: "SnapshotGenerated", storeId: store.storeId, regionId, index, toPeerId: to.id })
  // The worker calls `head` after it has taken the engine's snapshot. So the safe points and the deleted range in the
  // head cover all deletes in that snapshot.
  const head = (snapshot: Message["snapshot"]) => ({
    ...toRaftMessage(envelope, { ...message, snapshot: snapshot && withDeletedRange(store, snapshot) }),
    extraCtx: encodeSafePoints(store.safePoints.all())
  })
  const wasCleared = (sent: metapb.Region) => outgoing.wasCleared(sent, to.id)
  store.offLoop(
    store.services.workers.sendSnapshot,
    { regionId, toStoreId: to.storeId, head, wasCleared, regionBytes: peer.size.bytes, transfer },
    (answer) => {
      const reason = whyFailed(answer)
      if (reason === undefined) catchUp.onArrived(store.nowMs)
      else catchUp.onFailed(reason, store.nowMs)
      outgoing.end(regionId, to.id)
      const ok = answer._tag === "Done"
      const bytes = answer._tag === "Done" ? answer.value : 0
      const outcome = reason === undefined ? { ok, bytes } : { ok, bytes, reason }
      store.emit({ type: "SnapshotSent", storeId: store.storeId, regionId, index, toPeerId: to.id, ...outcome })
      if (ok) store.counters.snapshotsSent++
      if (answer._tag === "Failed") onSendFailed(store, peer, Cause.squash(answer.cause))
      const now = store.peers.get(regionId)
      if (now === undefined || now.id !== peer.id) return
      now.raft.reportSnapshot(to.id, ok)
      store.touch(now)
    }
  )
}

const whyFailed = (answer: WorkerAnswer<number, unknown>): string | undefined => {
  if (answer._tag === "Done") return undefined
  if (answer._tag === "Cancelled") return answer.reason === "closed" ? "the store is stopping" : "the store is too busy"
  const error = Cause.squash(answer.cause)
  return messageOf(error)
}

const onSendFailed = (store: StoreState, peer: Peer, error: unknown): void => {
  if (!isCorruption(error) || peer.destroyed) return
  // Pause only after proven corruption. After a failed read, the next snapshot waits for a recheck instead.
  if (error.isUnreadable !== true) peer.nextSnapshotMs = store.nowMs + damagePauseMs
  if (error.range === undefined || error.isUnreadable === true) containReadDamage(store, error, peer.regionId)
  if (error.range !== undefined) containMismatches(store)
}

// ---- receiving

const refused = (reason: string): SnapshotRefused => ({ _tag: "SnapshotRefused", reason })

/**
 * Receives a snapshot stream in the caller's fiber, and succeeds when Raft has accepted the snapshot. This fiber does
 * not change the store's state; it sends messages to the loop. If the stream breaks or the fiber is interrupted, the
 * snapshot's record in `store.incoming` is removed.
 */
export const receive = (
  store: StoreState,
  head: raft_serverpb.RaftMessage,
  chunks: Stream.Stream<Uint8Array, unknown>,
  watchBytes?: (onBytes: () => void) => void
): Effect.Effect<void, SnapshotRefused> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.gen(function* () {
      const opened = yield* ask<IncomingSnapshot | SnapshotRefused>(store, (answer) => ({
        type: "snapshotOpened",
        head,
        answer
      }))
      if ("_tag" in opened) return yield* Effect.fail(opened)
      const close = Effect.sync(() => store.mailbox.put({ type: "snapshotClosed", regionId: head.regionId }))
      const timer = new StallTimer(store.config.snapshotTimeoutMs, () => store.readClockMs())
      watchBytes?.(timer.onProgress)
      const staged = yield* restore(stage(store, head, opened, chunks, timer)).pipe(
        Effect.tapError(({ reason }) => Effect.sync(() => reportBroken(store, head, reason))),
        Effect.onError(() => close)
      )
      const refusal = yield* ask<SnapshotRefused | undefined>(store, (answer) => ({
        type: "snapshotStaged",
        head,
        staged,
        answer
      }))
      if (refusal === undefined) return
      // If the deletion fails, the next start of the store deletes the chunks.
      yield* Effect.ignore(dropStaged(store.engine, head.regionId))
      yield* close
      return yield* Effect.fail(refusal)
    })
  )

/** Writes the chunks under the region's staging keys. Stops if the peer is destroyed. After a failure no chunk is left. */
const stage = (
  store: StoreState,
  head: raft_serverpb.RaftMessage,
  snapshot: IncomingSnapshot,
  chunks: Stream.Stream<Uint8Array, unknown>,
  timer: StallTimer
): Effect.Effect<StagedSnapshot, SnapshotRefused> => {
  const checkWanted = Effect.suspend(() => {
    timer.onProgress()
    return snapshot.progress.state === "receiving" ? Effect.void : Effect.fail(peerIsGone)
  })
  return keepSafePoints(store, head).pipe(
    Effect.andThen(keepDeletedRange(store, snapshot)),
    Effect.andThen(snapshot.isDirect ? clearRange(store.engine, rangeOf(snapshot.region)) : Effect.void),
    Effect.andThen(receiveSnapshot(store.engine, head, snapshot, chunks, checkWanted)),
    Effect.raceFirst(Effect.flatMap(timer.expired, (reason) => Effect.fail(refused(reason)))),
    Effect.mapError((error: EngineError | SnapshotRefused) =>
      error._tag === "SnapshotRefused" ? error : refused(`the engine failed: ${error.message}`)
    )
  )
}
const peerIsGone = "its peer was destroyed"

const reportBroken = (store: StoreState, { regionId }: raft_serverpb.RaftMessage, reason: string): void => {
  const run = () =>
    store.emit({ type: "SnapshotRefused", storeId: store.storeId, regionId, reason, wasReceiving: true })
  store.mailbox.put({ type: "result", run })
}

/** Stores the sender's safe points. The later sync of the staged snapshot makes them durable. */
const keepSafePoints = (store: StoreState, head: raft_serverpb.RaftMessage): Effect.Effect<void, EngineError> =>
  Effect.suspend(() => {
    if (head.extraCtx.length === 0) return Effect.void
    const batch = new WriteBatch()
    store.safePoints.raise(decodeSafePoints(head.extraCtx), "snapshot", batch)
    return store.engine.write(batch, { sync: false })
  })

/** Stores the manifest's deleted range. The later sync of the staged snapshot makes it durable. */
const keepDeletedRange = (store: StoreState, { snapshot }: IncomingSnapshot): Effect.Effect<void, EngineError> =>
  Effect.suspend(() => {
    const { deletedRange } = decodeManifest(snapshot.data)
    if (deletedRange === undefined) return Effect.void
    const batch = new WriteBatch()
    store.regions.onDeletedRange(deletedRange, batch)
    return store.engine.write(batch, { sync: false })
  })

type SnapshotQuestion = Extract<StoreMessage, { type: "snapshotOpened" | "snapshotStaged" }>

/** Puts a message into the mailbox and waits for the loop's answer. Rejects the snapshot if the mailbox is full or closed. */
const ask = <A>(
  store: StoreState,
  question: (answer: (result: A | SnapshotRefused) => void) => SnapshotQuestion
): Effect.Effect<A | SnapshotRefused> =>
  Effect.callback((resume) => {
    const message = question((result) => resume(Effect.succeed(result)))
    const { mailbox } = store
    // A "snapshotStaged" message bypasses the mailbox's limit, because `snapshotReceivesMax` bounds their number.
    const put = () =>
      message.type === "snapshotOpened" ? mailbox.offer(message, weightOf(message)) : mailbox.put(message)
    if (store.phase !== "running" || !put()) message.answer(refused("the store is not running or too busy"))
  })

/** Rejects the snapshot if `message` is about one. The loop calls this if it could not handle the message. */
export const refuseSnapshot = (store: StoreState, message: StoreMessage, reason: string): void => {
  if (message.type !== "snapshotOpened" && message.type !== "snapshotStaged") return
  store.answers.call(() => message.answer(refused(reason)))
}

/** Decides whether to accept a new snapshot stream. Called in the loop. */
export const onSnapshotOpened = (
  store: StoreState,
  { head, answer }: Extract<StoreMessage, { type: "snapshotOpened" }>
): void => {
  const known = readHead(head)
  const opened =
    "_tag" in known
      ? known.reason
      : (refuseReceiver(store, head, known.snapshot.metadata.index) ??
        refuseRange(store, known) ??
        store.incoming.open({ ...known, isDirect: mayBeDirect(store, known) }, head.fromPeer?.storeId))
  if (typeof opened === "string") refuse(store, head, opened, answer)
  else store.answers.call(() => answer(opened))
}

/**
 * Passes a completely received snapshot to Raft. Called in the loop. It repeats the checks of `onSnapshotOpened`,
 * because the store may have changed while the chunks were received.
 */
export const onSnapshotStaged = (
  store: StoreState,
  { head, staged, answer }: Extract<StoreMessage, { type: "snapshotStaged" }>
): void => {
  const { regionId } = head
  const { incoming } = store
  const { index } = staged.snapshot.metadata
  const refusal =
    incoming.stateOf(regionId) !== "receiving"
      ? peerIsGone
      : (refuseReceiver(store, head, index) ?? refuseRange(store, staged) ?? offer(store, head, index))
  if (refusal === undefined) {
    incoming.move(regionId, { state: "staged", staged })
    store.answers.call(() => answer(undefined))
    return
  }
  if (incoming.stateOf(regionId) === "receiving") incoming.move(regionId, { state: "dropped" })
  refuse(store, head, refusal, answer)
}

/** Removes the record of a stream that has ended without an accepted snapshot. Called in the loop. */
export const onSnapshotClosed = (store: StoreState, regionId: RegionId): void => {
  const snapshot = store.incoming.get(regionId)
  if (snapshot?.isDirect) startClearing(store, rangeOf(snapshot.region))
  store.incoming.close(regionId)
}

/** Steps the snapshot into Raft. Returns a reason if Raft has not accepted it. */
const offer = (store: StoreState, head: raft_serverpb.RaftMessage, index: number): string | undefined => {
  const peer = stepIntoRaft(store, head)
  return peer?.raft.pendingSnapshotIndex === index ? undefined : "raft did not accept it"
}

const refuse = (
  store: StoreState,
  head: raft_serverpb.RaftMessage,
  reason: string,
  answer: (refusal: SnapshotRefused) => void
): void => {
  answerApplied(store, head)
  store.counters.snapshotsRefused++
  store.emit({ type: "SnapshotRefused", storeId: store.storeId, regionId: head.regionId, reason })
  store.answers.call(() => answer(refused(reason)))
}

/**
 * Returns why the addressed peer cannot take the snapshot, or undefined if it can. The peer must already exist: the
 * leader's first heartbeat creates it, and a snapshot never does.
 */
const refuseReceiver = (store: StoreState, head: raft_serverpb.RaftMessage, index: number): string | undefined => {
  const peer = store.peers.get(head.regionId)
  if (peer === undefined || peer.id !== head.toPeer?.id)
    return `${formatPeer(head.toPeer)} is not on store ${store.storeId}`
  if (peer.isHalted || peer.destroyOrder !== undefined) return `${formatPeer(peer.meta)} is being removed`
  return index <= peer.appliedIndex ? `index ${peer.appliedIndex} is applied already` : undefined
}

const refuseRange = (
  store: StoreState,
  { lastSourceId, region }: Pick<StagedSnapshot, "region" | "lastSourceId">
): string | undefined => {
  const present = store.regions.overlapping(region.startKey, region.endKey).filter(({ id }) => id !== lastSourceId)
  return (
    store.garbage.refusal(region) ??
    whyNotReplaceSource(store, lastSourceId) ??
    refuseOverlap(region, present, store.incoming.reservations())
  )
}

/**
 * Steps a rejected snapshot into Raft if this peer has already applied its index. The leader sends such a snapshot if
 * the peer's earlier response was lost. Raft ignores the data and responds with the peer's last index. Without this
 * response the leader could send the same snapshot forever, if the group cannot commit new entries without this peer.
 */
const answerApplied = (store: StoreState, head: raft_serverpb.RaftMessage): void => {
  const peer = store.peers.get(head.regionId)
  if (peer === undefined || peer.id !== head.toPeer?.id) return
  if (peer.isHalted || peer.destroyOrder !== undefined || peer.isReplacing) return
  const index = fromEraft(head.message)?.snapshot?.metadata.index ?? Number.POSITIVE_INFINITY
  if (index <= peer.appliedIndex) stepIntoRaft(store, head)
}

const stepIntoRaft = (store: StoreState, head: raft_serverpb.RaftMessage): Peer | undefined => {
  const peer = store.peers.get(head.regionId)
  const message = fromEraft(head.message)
  if (peer === undefined || message === undefined) return undefined
  if (head.fromPeer !== undefined) peer.rememberPeer(head.fromPeer)
  peer.raft.setNow(store.leaseNowMs)
  peer.raft.step(message)
  store.touch(peer)
  return peer
}

// ---- applying

export type SnapshotInPlace = Extract<IncomingProgress, { state: "inPlace" }>

/** Raft has accepted the staged snapshot: a worker replaces the region's data. Halts the peer if it cannot be applied. */
export const beginSnapshotApply = (store: StoreState, peer: Peer, ready: Ready): void => {
  const { regionId } = peer
  const { incoming } = store
  const progress = incoming.get(regionId)?.progress
  const wanted = ready.snapshot!.metadata.index
  if (progress?.state !== "staged" || progress.staged.snapshot.metadata.index !== wanted) {
    markDamaged(store, peer, `raft accepted a snapshot at ${wanted} that is not staged here`)
    return
  }
  const { staged } = progress
  incoming.move(regionId, { state: "applying" })
  const source = staged.lastSourceId === undefined ? undefined : store.peers.get(staged.lastSourceId)
  const alsoClear = [peer, source].flatMap((one) =>
    one?.isInitialized ? [{ start: one.region.startKey, end: one.region.endKey }] : []
  )
  for (const one of [peer, source]) if (one?.isInitialized) store.outgoing.onClearing(one.region)
  store.outgoing.onClearing(staged.region)
  const task = { staged, alsoClear, source: source && takeSource(source, staged.region) }
  store.offLoop(store.services.workers.applySnapshot, task, (answer) => {
    // Touch the peer in every case: a pending destruction has also waited for this result.
    store.touch(peer)
    // The merge target of a frozen peer has also waited for this answer.
    const target = peer.freeze && store.peers.get(peer.freeze.target.id)
    if (target !== undefined) store.touch(target)
    if (source !== undefined) endReplacedSource(store, source, answer._tag === "Done")
    if (answer._tag === "Done") {
      incoming.move(regionId, { state: "inPlace", ready, applyState: answer.value, bytes: staged.bytes })
      return
    }
    incoming.move(regionId, { state: "failed" })
    if (answer._tag === "Cancelled") {
      if (answer.reason === "overflow") markDamaged(store, peer, "too many snapshots are waiting to be applied")
      return
    }
    const error = Cause.squash(answer.cause)
    if (error instanceof Error && "_tag" in error && error._tag === "SnapshotFormatError") {
      markDamaged(store, peer, `its snapshot cannot be read: ${error.message}`)
      return
    }
    // The engine failed: the store must stop.
    throw error
  })
}

/**
 * Publishes the region after a snapshot. Called once the snapshot's data and the reset of the log are durable, and
 * before the acknowledgement is sent.
 */
export const finishSnapshot = (store: StoreState, peer: Peer, { applyState, bytes }: SnapshotInPlace): void => {
  const { regionId } = peer
  const { freeze, region } = store.incoming.get(regionId)!
  store.incoming.close(regionId)
  store.checks.forget(regionId)
  peer.storage.onReset(region, applyState)
  peer.life.setFreeze(freeze)
  store.regions.change(peer, region, "replaced")
  peer.peerCache = undefined
  peer.lastConfChange = undefined
  // Drop the unapplied entries, because the snapshot already contains their effects.
  peer.applyBacklog = []
  peer.logBytes = 0
  peer.lastWriteIndex = applyState.appliedIndex
  peer.lastDeleteRangeIndex = applyState.appliedIndex
  peer.loadedIndex = applyState.appliedIndex
  peer.size = store.initialSize(region)
  peer.proposals.onSnapshot(applyState.appliedIndex, store.answers)
  store.counters.snapshotsApplied++
  store.emit({ type: "SnapshotApplied", storeId: store.storeId, regionId, index: applyState.appliedIndex, bytes })
}
