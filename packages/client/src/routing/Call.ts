/** The state that the Dispatcher keeps for one call, which is one execution of a command. */
import type { GrpcError, TokenRetries } from "@reefkv/rpc"
import type { metapb, StoreId } from "@reefkv/wire"
import type { Fiber, Tracer } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { storeProblem } from "../contract/unreachable.ts"
import type { BatchedReply, BatchWaiter, Lane, Ticket } from "../store/BatchLane.ts"
import type { Backoff } from "../time/backoff.ts"
import type { Command, RegionReply } from "./Command.ts"
import type { Timed } from "./Deadlines.ts"
import type { CachedRegion } from "./RegionCache.ts"

export interface CallListener<Reply extends RegionReply> {
  onReply(reply: Reply, region: CachedRegion): void
  onFail(error: KvError): void
}

/** Receives the events of a call, and decides its next step. The Dispatcher implements this. */
export interface CallOwner {
  onBatchReply(call: Call, reply: BatchedReply | undefined): void
  /** Called if the connection was lost or the RPC failed. `sent` is true if the store may have received the request. */
  onLost(call: Call, error: GrpcError | undefined, sent: boolean): void
  onDue(call: Call, nowMs: number): void
}

/** One run of a command, with all its attempts. */
export class Call<Reply extends RegionReply = RegionReply> implements BatchWaiter, Timed {
  readonly command: Command<Reply>
  readonly listener: CallListener<Reply>
  readonly timeoutMs: number
  readonly deadlineMs: number
  settled = false
  attempts = 0
  /** True if a store may have applied the write and its answer was lost. */
  uncertain = false
  atOnce = 0
  tokenRetries: TokenRetries | undefined = undefined
  backoff: Backoff | undefined
  /** The last error, for the message if the call fails. */
  trouble = ""
  /**
   * The stores that the call could not reach, each with the cause. They are kept separately, so that a later response
   * from another store does not hide them.
   */
  unreached: Map<StoreId, string> | undefined
  region: CachedRegion | undefined
  /** The peer of the current attempt. */
  peer: metapb.Peer | undefined
  /** The address of the current attempt's store. */
  address = ""
  lane: Lane | undefined
  /** The value of the lane's progress counter `heard` when the attempt began, or when its timeout was last extended. */
  progressCount: number | undefined
  ticket: Ticket | undefined
  fiber: Fiber.Fiber<void> | undefined
  /** When the current attempt began. */
  sentMs = 0
  /** The time at which the attempt is next checked. `attemptEndsMs` is the time at which it times out. */
  attemptDueMs = Number.POSITIVE_INFINITY
  attemptEndsMs = Number.POSITIVE_INFINITY
  /** The call's span, if the call is traced. */
  span: Tracer.Span | undefined
  private readonly owner: CallOwner

  constructor(
    owner: CallOwner,
    command: Command<Reply>,
    startMs: number,
    timeoutMs: number,
    listener: CallListener<Reply>
  ) {
    this.owner = owner
    this.command = command
    this.timeoutMs = timeoutMs
    this.deadlineMs = startMs + timeoutMs
    this.listener = listener
  }

  get dueMs(): number {
    return Math.min(this.deadlineMs, this.attemptDueMs)
  }

  /**
   * True for a write that must not be retried. Abandoning its attempt early would gain nothing, and could lose the
   * response.
   */
  get isSentOnce(): boolean {
    return this.command.write && !this.command.resend
  }

  /**
   * True if the attempt should be abandoned because the region has another leader. It is false for a write that must
   * not be retried, because the scheduler could be wrong, and the response would then be lost.
   */
  get isLeaderElsewhere(): boolean {
    return this.command.isReplicaRead !== true && !this.isSentOnce && this.hasLeaderMoved
  }

  /** True if the region cache no longer lists the attempt's peer as the leader. */
  get hasLeaderMoved(): boolean {
    const { peer, region } = this
    return region !== undefined && (!region.live || region.peer.id !== peer?.id)
  }

  /** Withdraws the current attempt. Returns true if a store may have received it. */
  abandonAttempt(): boolean {
    let sent = this.fiber !== undefined
    if (this.ticket !== undefined) sent = this.lane?.withdraw(this.ticket) ?? false
    this.ticket = undefined
    this.fiber?.interruptUnsafe()
    this.fiber = undefined
    if (sent) this.doubt()
    return sent
  }

  /** Records that the store of the current attempt was not reached. Without an error, the store did not answer. */
  noteUnreached(error?: GrpcError): void {
    const { storeId } = this.peer as metapb.Peer
    const problem = storeProblem(storeId, this.address, error)
    this.unreached ??= new Map()
    this.unreached.set(storeId, problem)
    if (error !== undefined) this.trouble = problem
  }

  /**
   * Marks a write as uncertain, because a store may apply the current attempt without the client getting a response.
   */
  doubt(): void {
    if (!this.command.write) return
    this.uncertain = true
    this.command.onUncertain?.()
  }

  onReply(reply: BatchedReply | undefined): void {
    this.owner.onBatchReply(this, reply)
  }

  onLost(error: GrpcError | undefined, sent: boolean): void {
    this.owner.onLost(this, error, sent)
  }

  onDue(nowMs: number): void {
    this.owner.onDue(this, nowMs)
  }
}
