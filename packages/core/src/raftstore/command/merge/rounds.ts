/**
 * The requests that the leader of a merge's source region sends to all its peers, itself included, and their answers.
 * Each request is repeated until the merge has ended. A new leader of a frozen region begins its own round.
 *
 *   probe   "can you merge?"    all answer ─▶ PrepareMerge
 *                               timeout ────▶ the merge is refused; nothing has changed
 *   frozen  "are you frozen?"   all confirm ─▶ each store is asked for CommitMerge; the target's leader proposes it
 *                               timeout ─────▶ each store is asked for AbortMerge
 *                               a peer reports that the merge has failed ─▶ RollbackMerge
 *                               all peers report that the target is gone ─▶ RollbackMerge
 *
 * The probe keeps a region from freezing while a replica is down or far behind.
 */
import { type metapb, raft_serverpb } from "@reefkv/wire"
import { wake } from "../../peer/hibernate.ts"
import { mergeOutcome } from "../../peer/mergeSource.ts"
import { epochOfPeer } from "../../peer/send.ts"
import type { MergeRound, Peer } from "../../state/Peer.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { proposeMergeStep } from "./commit.ts"

const Type = raft_serverpb.ExtraMessageType

/** The number of election timeouts for which the leader waits for probe answers, and for freeze confirmations. */
const probeElectionTimeouts = 2
const freezeElectionTimeouts = 3

export const emitRefused = (store: StoreState, peer: Peer, target: metapb.Region, reason: string): void =>
  store.emit({ type: "MergeRefused", storeId: store.storeId, regionId: peer.regionId, targetId: target.id, reason })

const newRound = (
  store: StoreState,
  peer: Peer,
  subject: Pick<MergeRound, "phase" | "target" | "index">
): MergeRound => ({
  ...subject,
  source: peer.region,
  term: peer.raft.term,
  sinceTick: store.tick,
  ready: new Set(),
  withoutTarget: new Set()
})

export const startProbe = (store: StoreState, peer: Peer, target: metapb.Region): void => {
  peer.mergeRound = newRound(store, peer, { phase: "probe", target, index: peer.raft.commit })
  wake(store, peer)
  driveMerge(store, peer)
}

/**
 * Sends the requests of the current phase, and handles its timeout. Called periodically for a peer that is frozen or
 * has a merge round.
 */
export const driveMerge = (store: StoreState, peer: Peer): void => {
  const { freeze, mergeRound: last } = peer
  if (last !== undefined && (!peer.isLeader || last.term !== peer.raft.term)) {
    peer.mergeRound = undefined
    if (last.phase === "probe") emitRefused(store, peer, last.target, `region ${peer.regionId} has a new leader`)
  }
  if (!peer.isLeader) return
  if (freeze !== undefined) peer.mergeRound ??= newRound(store, peer, { phase: "frozen", ...freeze })
  const round = peer.mergeRound
  if (round === undefined) return
  const electionTimeouts = (store.tick - round.sinceTick) / store.config.electionTicks
  if (round.phase === "frozen") {
    askAll(store, peer, round, Type.MsgMergeFrozenRequest)
    if (areAllIn(peer, round.ready)) askAll(store, peer, round, Type.MsgCommitMerge)
    else if (electionTimeouts > freezeElectionTimeouts) askAll(store, peer, round, Type.MsgAbortMerge)
  } else if (electionTimeouts <= probeElectionTimeouts) askAll(store, peer, round, Type.MsgMergeProbe)
  else {
    peer.mergeRound = undefined
    const storeIds = peer.region.peers.flatMap(({ id, storeId }) => (round.ready.has(id) ? [] : [storeId]))
    const reason = `stores ${storeIds.join(", ")} are down, behind, or of a version that cannot merge`
    emitRefused(store, peer, round.target, reason)
  }
}

const areAllIn = (peer: Peer, ids: ReadonlySet<number>): boolean => peer.region.peers.every(({ id }) => ids.has(id))

// ---- answering

/**
 * Answers the probe if this replica is ready to merge. `index` is the leader's commit index at the start of the probe.
 */
export const answerProbe = (
  store: StoreState,
  peer: Peer,
  leader: metapb.Peer,
  subject: Pick<MergeRound, "target" | "index">
): void => {
  if (peer.raft.lastIndex < subject.index || mergeOutcome(store, subject.target) !== "open") return
  send(store, peer, leader, subject, Type.MsgMergeProbeResponse)
}

const answers = {
  open: Type.MsgMergeFrozenResponse,
  failed: Type.MsgWantRollbackMerge,
  targetGone: Type.MsgMergeTargetGone
} as const

/**
 * Reports the state of the merge to the leader, if this replica is frozen. The replica confirms the freeze only while
 * the local replica of the target has the epoch that PrepareMerge recorded. So a replica of the target is never more
 * than one merge behind, and a snapshot of the target needs to name only the source of the last merge.
 */
export const answerIfFrozen = (store: StoreState, peer: Peer, leader: metapb.Peer): void => {
  const { freeze } = peer
  if (freeze === undefined) return
  const outcome = mergeOutcome(store, freeze.target)
  if (outcome !== "unknown") send(store, peer, leader, freeze, answers[outcome])
}

// ---- answers at the leader

export const onMergeAnswer = (
  store: StoreState,
  peer: Peer,
  from: metapb.Peer,
  { index, type }: raft_serverpb.ExtraMessage
): void => {
  const round = peer.mergeRound
  if (round?.index !== index || round.term !== peer.raft.term || !peer.isLeader) return
  if ((round.phase === "probe") !== (type === Type.MsgMergeProbeResponse)) return
  if (type === Type.MsgMergeProbeResponse || type === Type.MsgMergeFrozenResponse) {
    if (round.ready.has(from.id) || !areAllIn(peer, round.ready.add(from.id))) return
    if (round.phase === "frozen") askAll(store, peer, round, Type.MsgCommitMerge)
    else proposePrepare(store, peer, round)
    return
  }
  // The merge has also failed if every replica of the source reports that its store has lost the target. The reason:
  // some store was the first to apply the entry that changed the target's epoch. If that entry had been CommitMerge,
  // that store would have destroyed its replica of the source, and could not have sent this report.
  const hasFailed = type === Type.MsgWantRollbackMerge || areAllIn(peer, round.withoutTarget.add(from.id))
  if (hasFailed) proposeMergeStep(store, peer, { type: "rollbackMerge", freezeIndex: index })
}

/** Proposes PrepareMerge, unless the source has split or changed its members during the probe. */
const proposePrepare = (store: StoreState, peer: Peer, { source, target }: MergeRound): void => {
  peer.mergeRound = undefined
  const index = peer.region === source ? proposeMergeStep(store, peer, { type: "prepareMerge", target }) : undefined
  if (index === undefined) emitRefused(store, peer, target, `region ${peer.regionId} is changing`)
  else
    store.emit({ type: "MergePrepared", storeId: store.storeId, regionId: peer.regionId, targetId: target.id, index })
}

// ---- sending

/** Asks the target's leader to abort the merge of a frozen peer. For a source that has no leader to do so. */
export const askForAbort = (store: StoreState, peer: Peer): void => {
  if (peer.freeze !== undefined) askAll(store, peer, peer.freeze, Type.MsgAbortMerge)
}

const askAll = (
  store: StoreState,
  peer: Peer,
  round: Pick<MergeRound, "target" | "index">,
  type: raft_serverpb.ExtraMessageType
): void => {
  for (const to of peer.region.peers) send(store, peer, to, round, type)
}

/** A message to the peer itself goes through the mailbox, so that it is never handled in the middle of a pass. */
const send = (
  store: StoreState,
  peer: Peer,
  to: metapb.Peer,
  { index, target }: Pick<MergeRound, "target" | "index">,
  type: raft_serverpb.ExtraMessageType
): void => {
  const message = raft_serverpb.RaftMessage.create({
    regionId: peer.regionId,
    fromPeer: peer.meta,
    toPeer: to,
    regionEpoch: epochOfPeer(peer),
    mergeTarget: target,
    extraMsg: raft_serverpb.ExtraMessage.create({ type, index })
  })
  if (to.storeId === store.storeId) store.mailbox.put({ type: "raft", messages: [message] })
  else store.send(to.storeId, message)
}
