/**
 * Reads that need a read index (state/reads.ts describes their states). A leader with a valid lease answers reads directly in
 * `Router.read` (loop/routerLive.ts). All other reads are handled here.
 */

import type { RegionError } from "../contract/RegionError.ts"
import type { ReadDone, ReadRequest } from "../contract/Router.ts"
import { mayRead } from "../peer/mayRead.ts"
import { checkRead, regionNotFound } from "../peer/requestChecks.ts"
import type { Peer } from "../state/Peer.ts"
import { decodeReadContext, encodeReadContext, readsMaxPerRegion } from "../state/reads.ts"
import type { StoreState } from "../state/StoreState.ts"
import type { HeldRequest } from "../state/storeMessage.ts"
import { admit, deadlineOf } from "./admit.ts"

export const readDone = (store: StoreState, peer: Peer): ReadDone => ({
  _tag: "Readable",
  region: peer.region,
  view: store.engine.latest,
  term: peer.raft.term
})

/** The error for a read that `mayRead` has refused. */
export const readRefusal = (store: StoreState, peer: Peer, request: ReadRequest): RegionError =>
  checkRead(store, peer, request) ?? regionNotFound(peer.regionId)

export const onRead = (store: StoreState, message: Extract<HeldRequest, { readonly type: "read" }>): void => {
  const { answer, request } = message
  const peer = admit(store, message, (found) => checkRead(store, found, request) ?? (found && checkRoom(found)))
  if (peer === undefined) return
  peer.reads.add({ request, deadlineMs: deadlineOf(store, request.header), answer })
  store.touch(peer)
}

const checkRoom = ({ reads, regionId }: Peer): RegionError | undefined =>
  reads.size < readsMaxPerRegion
    ? undefined
    : { _tag: "ServerIsBusy", reason: `region ${regionId}: ${reads.size} reads are waiting` }

/** Requests one read index for all waiting reads. A leader with a valid lease uses its commit index. */
export const askReadIndex = (store: StoreState, peer: Peer): void => {
  const { reads, raft } = peer
  if (reads.waiting.length === 0) return
  // The writes that arrived before these reads have been proposed by now.
  const atLeast = reads.isAfterWrites ? raft.lastIndex : 0
  if (mayRead(store, peer, "leaseIndex", reads.waitingTs, reads.waitingClock) === "serve") {
    reads.onLeaseIndex(Math.max(raft.commit, atLeast))
    return
  }
  if (!raft.isLeader && raft.leaderId === 0) {
    reads.refuseWaiting(peer.notLeader(), store.answers)
    return
  }
  const sequence = ++store.readSequence
  const context = encodeReadContext(peer.id, store.services.incarnation, sequence, reads.waitingTs, reads.hasGivenTs)
  if (!raft.readIndex(context)) {
    reads.refuseWaiting(
      {
        _tag: "ReadIndexNotReady",
        regionId: peer.regionId,
        reason: "too many read index requests are waiting, or the leader has just changed"
      },
      store.answers
    )
    return
  }
  store.counters.readIndexQuestions++
  reads.onAsked(sequence, store.tick, atLeast)
}

/** Passes the read indexes that Raft returned in a Ready to the reads that wait for them. */
export const onReadStates = (
  store: StoreState,
  peer: Peer,
  states: ReadonlyArray<{ readonly index: number; readonly context: Uint8Array }>
): void => {
  for (const { index, context } of states) {
    const sequence = decodeReadContext(context, peer.id, store.services.incarnation)
    if (sequence !== undefined) peer.reads.onReadState(sequence, index)
  }
}

/** Answers the reads whose read index is applied. The region may have changed since they arrived, so check them again. */
export const answerReads = (store: StoreState, peer: Peer): void => {
  const verdict = mayRead(store, peer, "index")
  if (verdict === "wait") return
  for (const { request, answer } of peer.reads.takeReadable(peer.appliedIndex)) {
    const refusal = verdict === "serve" ? checkRead(store, peer, request) : readRefusal(store, peer, request)
    if (refusal !== undefined) {
      store.answers.add(answer, refusal)
      continue
    }
    if (request.replicaRead && !peer.isLeader) store.counters.readsByReplica++
    else store.counters.readsByIndex++
    store.answers.add(answer, readDone(store, peer))
  }
}

/** After this time without a read index, request it again: the request or its response was lost. */
export const reaskTicks = (store: StoreState): number => store.config.electionTicks
