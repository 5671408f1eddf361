/**
 * Raft's `Message` ⇄ the `eraftpb.Message` inside a `raft_serverpb.RaftMessage`.
 *
 * The sending store adds the region id, both peers and its region epoch. To a message that may create the receiving peer it
 * also adds the region's range. Entry kinds and message types have the same numbers in both forms. kvproto's message has no
 * field for `commitTerm`: it is sent as `priority` (field 15, where raft-rs has its commit term), which is unused here.
 */
import { eraftpb, type metapb, type RegionId, type raft_serverpb } from "@reefkv/wire"
import { type Message, type MessageType, messageTypeNames } from "../../raft/message.ts"
import { type ConfState, type Entry, noEntries, type Snapshot } from "../../raft/types.ts"

export interface Envelope {
  readonly regionId: RegionId
  readonly from: metapb.Peer
  readonly to: metapb.Peer
  readonly epoch: metapb.RegionEpoch
  /** Set on vote requests and heartbeats to a peer that may not exist yet: see `mayCreatePeer`. */
  readonly range?: { readonly start: Uint8Array; readonly end: Uint8Array } | undefined
}

const empty = new Uint8Array(0)
const noEraftEntries: Array<eraftpb.Entry> = []

export const toRaftMessage = (envelope: Envelope, message: Message): raft_serverpb.RaftMessage => ({
  regionId: envelope.regionId,
  fromPeer: envelope.from,
  toPeer: envelope.to,
  message: toEraft(message),
  regionEpoch: envelope.epoch,
  isTombstone: false,
  startKey: envelope.range?.start ?? empty,
  endKey: envelope.range?.end ?? empty,
  mergeTarget: undefined,
  extraMsg: undefined,
  extraCtx: empty,
  diskUsage: 0,
  probe: undefined
})

export const toEraft = (message: Message): eraftpb.Message => ({
  msgType: message.type,
  to: message.to,
  from: message.from,
  term: message.term,
  logTerm: message.logTerm,
  index: message.index,
  entries: message.entries.length === 0 ? noEraftEntries : message.entries.map(toEraftEntry),
  commit: message.commit,
  snapshot: message.snapshot === undefined ? undefined : toEraftSnapshot(message.snapshot),
  requestSnapshot: 0,
  reject: message.reject,
  rejectHint: message.rejectHint,
  context: message.context,
  deprecatedPriority: 0,
  priority: message.commitTerm
})

const toEraftEntry = (entry: Entry): eraftpb.Entry => ({
  entryType: entry.kind,
  term: entry.term,
  index: entry.index,
  data: entry.data,
  context: empty,
  syncLog: false
})

const toEraftSnapshot = (snapshot: Snapshot): eraftpb.Snapshot => ({
  data: snapshot.data,
  metadata: {
    confState: toEraftConfState(snapshot.metadata.confState),
    index: snapshot.metadata.index,
    term: snapshot.metadata.term
  }
})

const toEraftConfState = (state: ConfState): eraftpb.ConfState => ({
  voters: [...state.voters],
  learners: [...state.learners],
  votersOutgoing: [...state.votersOutgoing],
  learnersNext: [...state.learnersNext],
  autoLeave: state.autoLeave
})

/**
 * Converts a wire message to Raft's `Message`. Returns undefined if the message is missing, or if its type is unknown
 * because a newer store sent it. Raft validates the fields; this function only changes a negative commit term to 0.
 */
export const fromEraft = (message: eraftpb.Message | undefined): Message | undefined => {
  if (message === undefined || message.msgType < 0 || message.msgType >= messageTypeNames.length) return undefined
  return {
    type: message.msgType as MessageType,
    to: message.to,
    from: message.from,
    term: message.term,
    logTerm: message.logTerm,
    index: message.index,
    commit: message.commit,
    commitTerm: Math.max(0, message.priority),
    entries: message.entries.length === 0 ? noEntries : message.entries.map(fromEraftEntry),
    snapshot: fromEraftSnapshot(message.snapshot),
    reject: message.reject,
    rejectHint: message.rejectHint,
    context: message.context
  }
}

const fromEraftEntry = (entry: eraftpb.Entry): Entry => ({
  kind: entry.entryType,
  term: entry.term,
  index: entry.index,
  data: entry.data
})

/** Converts a wire snapshot. Returns undefined if it has no metadata: Raft then rejects the message as malformed. */
export const fromEraftSnapshot = (snapshot: eraftpb.Snapshot | undefined): Snapshot | undefined => {
  const metadata = snapshot?.metadata
  if (snapshot === undefined || metadata === undefined) return undefined
  const confState = metadata.confState ?? eraftpb.ConfState.create()
  return { data: snapshot.data, metadata: { index: metadata.index, term: metadata.term, confState } }
}

/**
 * True if the receiving store may create the peer for this message: a vote request, or a heartbeat with commit index 0.
 * A leader sends that index while the receiver has acknowledged no entry. Source: tikv `is_initial_msg`.
 */
export const mayCreatePeer = (message: eraftpb.Message): boolean =>
  message.msgType === eraftpb.MessageType.MsgRequestVote ||
  message.msgType === eraftpb.MessageType.MsgRequestPreVote ||
  (message.msgType === eraftpb.MessageType.MsgHeartbeat && message.commit === 0)
