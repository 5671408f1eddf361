/**
 * The messages between peers. All types share one shape with every field present, so that the JavaScript engine compiles
 * one fast path for them. Numbers of `MessageType` are those of eraftpb.MessageType.
 */
import { type Entry, emptyBytes, noEntries, type Snapshot } from "./types.ts"

export const MessageType = {
  hup: 0,
  beat: 1,
  propose: 2,
  append: 3,
  appendResponse: 4,
  requestVote: 5,
  requestVoteResponse: 6,
  snapshot: 7,
  heartbeat: 8,
  heartbeatResponse: 9,
  unreachable: 10,
  snapStatus: 11,
  checkQuorum: 12,
  transferLeader: 13,
  timeoutNow: 14,
  readIndex: 15,
  readIndexResponse: 16,
  requestPreVote: 17,
  requestPreVoteResponse: 18
} as const
export type MessageType = (typeof MessageType)[keyof typeof MessageType]

/** Name of each number, for dumps. */
export const messageTypeNames: ReadonlyArray<string> = Object.keys(MessageType)

export interface Message {
  readonly type: MessageType
  readonly to: number
  readonly from: number
  /**
   * The sender's term, or 0 in forwarded requests. A pre-vote request and its grant carry the term that the candidate
   * would enter.
   */
  readonly term: number
  /** Term of the entry at `index`; in a rejected append response the term of the entry at `rejectHint`. */
  readonly logTerm: number
  /**
   * The meaning depends on the type:
   * - Append: the index of the entry before `entries`.
   * - Vote request: the candidate's last index.
   * - Append response: the last matching index, or with `reject` the `index` of the rejected append.
   * - Read index response: the index that must be applied before the read.
   * - Heartbeat response and TimeoutNow: the follower's run id, or 0 (promises.ts).
   */
  readonly index: number
  /** The sender's commit index. In a heartbeat the highest index that the receiver may commit. */
  readonly commit: number
  /** In vote requests and their rejections, the term of the entry at `commit`. 0 in all other messages. */
  readonly commitTerm: number
  /** Entries of an append. In read index messages one entry, whose data is the caller's context. */
  readonly entries: ReadonlyArray<Entry>
  readonly snapshot: Snapshot | undefined
  readonly reject: boolean
  /** Rejected append: the last entry of the follower that may match the leader's log. */
  readonly rejectHint: number
  /** Heartbeats, their responses and TimeoutNow: the round number. Vote requests and votes: `campaignTransfer` or empty. */
  readonly context: Uint8Array
}

/** A message with defaults for all fields that are not given. Hot paths write out all fields instead, which is faster. */
export function makeMessage(fields: Partial<Message> & Pick<Message, "type" | "to" | "from">): Message {
  return {
    type: fields.type,
    to: fields.to,
    from: fields.from,
    term: fields.term ?? 0,
    logTerm: fields.logTerm ?? 0,
    index: fields.index ?? 0,
    commit: fields.commit ?? 0,
    commitTerm: fields.commitTerm ?? 0,
    entries: fields.entries ?? noEntries,
    snapshot: fields.snapshot,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? 0,
    context: fields.context ?? emptyBytes
  }
}

/** Context of a vote request in a leader transfer: voters answer it although the leader is alive. */
export const campaignTransfer: Uint8Array = new TextEncoder().encode("CampaignTransfer")

export function isCampaignTransfer(context: Uint8Array): boolean {
  if (context.length !== campaignTransfer.length) return false
  for (let i = 0; i < context.length; i++) if (context[i] !== campaignTransfer[i]) return false
  return true
}

/** True for types that a peer only sends to itself; never sent over the network. */
export function isLocalMessage(type: MessageType): boolean {
  return (
    type === MessageType.hup ||
    type === MessageType.beat ||
    type === MessageType.propose ||
    type === MessageType.unreachable ||
    type === MessageType.snapStatus ||
    type === MessageType.checkQuorum
  )
}

/** True for responses, which are accepted from members only. */
export function isResponse(type: MessageType): boolean {
  return (
    type === MessageType.appendResponse ||
    type === MessageType.requestVoteResponse ||
    type === MessageType.heartbeatResponse ||
    type === MessageType.requestPreVoteResponse
  )
}

/** True for requests that a follower forwards to the leader; their term is 0. */
export function isForwarded(type: MessageType): boolean {
  return type === MessageType.readIndex || type === MessageType.transferLeader
}

/** Votes and append responses state what is durable, so they must be sent after the sync. */
export function mustFollowSync(type: MessageType): boolean {
  return (
    type === MessageType.appendResponse ||
    type === MessageType.requestVoteResponse ||
    type === MessageType.requestPreVoteResponse
  )
}
