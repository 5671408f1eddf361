/**
 * The reads that wait at one peer: first for a read index, then until the peer has applied that index.
 *
 *   waiting ── one read index request for all ──▶ asked ── Raft returns the index ──▶ indexed ── it is applied ──▶ answered
 *      ▲                                            │
 *      └── no reply within an election timeout ─────┘
 *
 * A leader with a valid lease sends no request: its commit index is the read index. Raft forwards the request of a follower to
 * the leader. Each read is answered exactly once: with the data, or with an error if its deadline passed, if region, epoch or
 * leader changed, or if the peer was destroyed.
 */
import { type kvrpcpb, type PeerId, TIMESTAMP_MAX } from "@reefkv/wire"
import type { RegionError } from "../contract/RegionError.ts"
import type { Answer, ReadDone, ReadRequest } from "../contract/Router.ts"
import type { AnswerBox } from "./proposals.ts"

export interface PendingRead {
  readonly request: ReadRequest
  readonly deadlineMs: number
  readonly answer: Answer<ReadDone>
}
interface AskedReads {
  readonly reads: ReadonlyArray<PendingRead>
  readonly askedAtTick: number
  /** The minimum index that these reads wait for, even if Raft returns a lower read index. */
  readonly atLeast: number
}
interface IndexedReads {
  readonly index: number
  readonly reads: ReadonlyArray<PendingRead>
}

/** The maximum number of waiting reads per region. More are rejected with ServerIsBusy. */
export const readsMaxPerRegion = 8_192

/** Empty lists that all queues share, to save memory. */
const noReads: Array<PendingRead> = []
const noGroups: ReadonlyArray<IndexedReads> = Object.freeze([])
Object.freeze(noReads)

export class ReadQueue {
  waiting: Array<PendingRead> = noReads
  private asked: Map<number, AskedReads> | undefined
  private indexed: ReadonlyArray<IndexedReads> = noGroups
  private count = 0
  private earliestDeadlineMs = Number.POSITIVE_INFINITY

  get size(): number {
    return this.count
  }
  /** Number of read index requests without a reply. */
  get questions(): number {
    return this.asked?.size ?? 0
  }

  add(read: PendingRead): void {
    this.waitAgain(read)
    this.count++
    if (read.deadlineMs < this.earliestDeadlineMs) this.earliestDeadlineMs = read.deadlineMs
  }

  /**
   * The highest timestamp among the waiting reads, or 0n if none has a timestamp. `TIMESTAMP_MAX`, which means "the
   * newest version", is returned only if no read has an ordinary timestamp. It would otherwise hide the ordinary
   * timestamps from the leader, which must keep its commit timestamps above them.
   */
  get waitingTs(): bigint {
    let highest = 0n
    let wantsNewest = false
    for (const { request } of this.waiting) {
      if (request.readTs === TIMESTAMP_MAX) wantsNewest = true
      else if (request.readTs !== undefined && request.readTs > highest) highest = request.readTs
    }
    return highest === 0n && wantsNewest ? TIMESTAMP_MAX : highest
  }

  /** The clock reading of any waiting read that has one. */
  get waitingClock(): kvrpcpb.ClockReading | undefined {
    return this.waiting.find(({ request }) => request.header.clockReading !== undefined)?.request.header.clockReading
  }

  /** True if the timestamp of a waiting read might not come from the scheduler. */
  get hasGivenTs(): boolean {
    return this.waiting.some(({ request }) => request.isGiven)
  }

  /** True if one of the waiting reads must see all writes that arrived before it. */
  get isAfterWrites(): boolean {
    return this.waiting.some(({ request }) => request.isAfterWrites)
  }

  /** A read index for all waiting reads was requested, with `sequence` in its context. */
  onAsked(sequence: number, tick: number, atLeast = 0): void {
    this.asked ??= new Map()
    this.asked.set(sequence, { reads: this.waiting, askedAtTick: tick, atLeast })
    this.waiting = noReads
  }
  /** The lease is valid: `index` is the read index of all waiting reads. */
  onLeaseIndex(index: number): void {
    this.indexed = [...this.indexed, { index, reads: this.waiting }]
    this.waiting = noReads
  }
  /**
   * Assigns the read index that Raft returned to the reads of request `sequence`. An unknown `sequence` is ignored:
   * that request was sent again, or all its reads were answered.
   */
  onReadState(sequence: number, index: number): void {
    const asked = this.asked?.get(sequence)
    if (asked === undefined) return
    this.asked!.delete(sequence)
    this.indexed = [...this.indexed, { index: Math.max(index, asked.atLeast), reads: asked.reads }]
  }

  /** Removes and returns the reads whose index is applied. */
  takeReadable(appliedIndex: number): ReadonlyArray<PendingRead> {
    if (this.indexed.length === 0) return noReads
    const readable: Array<PendingRead> = []
    const rest: Array<IndexedReads> = []
    for (const group of this.indexed) {
      if (group.index > appliedIndex) rest.push(group)
      else for (const read of group.reads) readable.push(read)
    }
    this.indexed = rest.length === 0 ? noGroups : rest
    this.forget(readable.length)
    return readable
  }

  /**
   * Moves reads back to `waiting` if their read index was requested at or before `tick`, so that it is requested again.
   * Returns true if there were any.
   */
  reaskOlderThan(tick: number): boolean {
    if (this.asked === undefined || this.asked.size === 0) return false
    let any = false
    for (const [sequence, asked] of this.asked) {
      if (asked.askedAtTick > tick) continue
      this.asked.delete(sequence)
      for (const read of asked.reads) this.waitAgain(read)
      any = true
    }
    return any
  }

  /**
   * The leader or its term changed. Reads that must be served by the leader are rejected. Replica reads request an index from
   * the new leader, even if they have one already. Otherwise a client could read a new value and then the old one:
   *
   * 1. Leader A gives follower C a read index, which C has not applied yet. Then B becomes leader.
   * 2. B commits a write. C applies it before B does, and answers the read with the new value.
   * 3. B has given no read index in its term. It relies on its lease alone (peer/mayRead.ts) and returns the old value.
   */
  onLeaderChange(error: RegionError, answers: AnswerBox): void {
    if (this.count === 0) return
    const keep: Array<PendingRead> = []
    this.reaskOlderThan(Number.POSITIVE_INFINITY)
    for (const read of [...this.waiting, ...this.indexed.flatMap(({ reads }) => reads)]) {
      if (read.request.replicaRead) keep.push(read)
      else this.refuse(read, error, answers)
    }
    this.waiting = keep
    this.indexed = noGroups
  }

  refuseWaiting(error: RegionError, answers: AnswerBox): void {
    for (const read of this.waiting) this.refuse(read, error, answers)
    this.waiting = noReads
  }

  onTime(nowMs: number, answers: AnswerBox): void {
    if (nowMs < this.earliestDeadlineMs) return
    this.earliestDeadlineMs = Number.POSITIVE_INFINITY
    const late: RegionError = { _tag: "DeadlineExceeded" }
    const inTime = (read: PendingRead): boolean => {
      if (read.deadlineMs > nowMs) {
        if (read.deadlineMs < this.earliestDeadlineMs) this.earliestDeadlineMs = read.deadlineMs
        return true
      }
      this.refuse(read, late, answers)
      return false
    }
    this.waiting = this.waiting.filter(inTime)
    if (this.asked !== undefined) {
      for (const [sequence, asked] of this.asked) {
        const reads = asked.reads.filter(inTime)
        if (reads.length === 0) this.asked.delete(sequence)
        else if (reads.length < asked.reads.length) this.asked.set(sequence, { ...asked, reads })
      }
    }
    this.indexed = this.indexed.flatMap((group) => {
      const reads = group.reads.filter(inTime)
      return reads.length === 0 ? [] : [{ index: group.index, reads }]
    })
  }

  clear(error: RegionError, answers: AnswerBox): void {
    this.reaskOlderThan(Number.POSITIVE_INFINITY)
    this.refuseWaiting(error, answers)
    for (const group of this.indexed) for (const read of group.reads) this.refuse(read, error, answers)
    this.indexed = noGroups
  }

  private waitAgain(read: PendingRead): void {
    if (this.waiting === noReads) this.waiting = []
    this.waiting.push(read)
  }
  private refuse(read: PendingRead, error: RegionError, answers: AnswerBox): void {
    this.forget(1)
    answers.add(read.answer, error)
  }
  private forget(reads: number): void {
    this.count -= reads
    if (this.count === 0) this.earliestDeadlineMs = Number.POSITIVE_INFINITY
  }
}

const contextBytes = 28

/**
 * Encodes the context by which the leader identifies a read index request. It must be unique in the region, so it
 * contains the peer id, the store's incarnation and a sequence number. The last field is the highest timestamp of the
 * reads, or 0n. `isGiven` is stored as the sign of the sequence number instead of a new field, because leaders of older
 * releases ignore the timestamp if the context has a different length.
 */
export const encodeReadContext = (
  peerId: PeerId,
  incarnation: number,
  sequence: number,
  readTs = 0n,
  isGiven = false
): Uint8Array => {
  const bytes = new Uint8Array(contextBytes)
  const view = new DataView(bytes.buffer)
  view.setFloat64(0, peerId)
  view.setUint32(8, incarnation)
  view.setFloat64(12, isGiven ? -sequence : sequence)
  view.setBigUint64(20, readTs)
  return bytes
}
/** The timestamp in a read index request of any peer; 0n for none. */
export const readTsOf = (bytes: Uint8Array | undefined): bigint =>
  bytes?.length === contextBytes ? new DataView(bytes.buffer, bytes.byteOffset).getBigUint64(20) : 0n
/** True if the timestamp in a read index request might not come from the scheduler. */
export const isGivenIn = (bytes: Uint8Array | undefined): boolean =>
  bytes?.length === contextBytes && new DataView(bytes.buffer, bytes.byteOffset).getFloat64(12) < 0
/**
 * Returns the sequence number, or undefined if the request came from another peer, or from this peer before a restart.
 */
export const decodeReadContext = (bytes: Uint8Array, peerId: PeerId, incarnation: number): number | undefined => {
  if (bytes.length !== contextBytes) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  if (view.getFloat64(0) !== peerId || view.getUint32(8) !== incarnation) return undefined
  return Math.abs(view.getFloat64(12))
}
