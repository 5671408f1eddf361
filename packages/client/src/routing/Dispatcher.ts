/**
 * Sends a command to the leader of its region, and retries until there is a result or the deadline is reached.
 *
 * States of a call: locating (asks the scheduler for the region) → resolving (asks the scheduler for the store's
 * address) → sent → settled. After a region error, a lost connection or an unanswered attempt, the call starts again,
 * at once or after a backoff. Normally the region and the connection are known. `start` then passes the request
 * directly to a lane, which is a store's BatchCommands stream, without a fiber, a promise or a timer.
 *
 * An attempt does not time out as long as its store answers other requests. Such a store is merely slow, and retries
 * would make it slower. If the store answers nothing, the scheduler is asked whether the region has another leader,
 * because a machine that has lost power does not close its connections. A write that cannot be retried waits for its
 * response until the deadline.
 *
 * Each call is settled exactly once. A write whose response was lost is retried only if its command allows it, and
 * otherwise fails with `undetermined`. A call that reaches its deadline also fails with `undetermined` if a store may
 * have applied its write.
 */

import { GrpcCode, GrpcError, isDenial, TokenRetries, type TokenSource, traceHeaders } from "@reefkv/rpc"
import { codeOfText, hasFeature, isOverLimit, type KvErrorCode, type metapb, timeoutText } from "@reefkv/wire"
import { type Clock, Effect, type Fiber, type Random, Result } from "effect"
import { codeOfStatus } from "../contract/grpcTexts.ts"
import { type KvError, type KvErrorReason, nothingWritten, reasonOfText } from "../contract/KvError.ts"
import type { Retries } from "../contract/Retries.ts"
import { TokenOutage } from "../contract/tokenOutage.ts"
import { isUnreachable } from "../contract/unreachable.ts"
import { withVersionAdvice } from "../keyForm/refusals.ts"
import type { BatchedReply, Ticket } from "../store/BatchLane.ts"
import type { StoreCall } from "../store/StoreCall.ts"
import type { StoreConnection, Stores } from "../store/Stores.ts"
import { sendAlone } from "../store/sendAlone.ts"
import { Backoff, type BackoffSchedule, backoffs } from "../time/backoff.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import type { CallTraces } from "../tracing/CallTraces.ts"
import { Call, type CallListener, type CallOwner } from "./Call.ts"
import type { Command, RegionReply } from "./Command.ts"
import { endAtDeadline, failureOf, isRefusal, isRefusalOfAll, isTooLarge, neverSent } from "./callErrors.ts"
import { Deadlines } from "./Deadlines.ts"
import { followRegionError } from "./followRegionError.ts"
import type { Locator } from "./Locator.ts"
import { LostLeaders } from "./LostLeaders.ts"
import type { CachedRegion, RegionCache } from "./RegionCache.ts"
import type { GateSlot, RestoreGate } from "./RestoreGate.ts"
import { nameOfError } from "./regionErrors.ts"

/**
 * The maximum number of immediate retries before a backoff. Without this limit, two stores that each name the other as
 * leader would cause an endless loop.
 */
const AT_ONCE_MAX = 3
/**
 * If a store answers nothing for this long, the scheduler is asked for the region's leader. It is asked again every
 * `ASK_AGAIN_MS`.
 */
const SILENCE_MS = 500
const ASK_AGAIN_MS = 125

export interface DispatcherOptions {
  readonly cache: RegionCache
  readonly locator: Locator
  readonly stores: Stores
  readonly clock: Clock.Clock
  readonly random: (typeof Random.Random)["Service"]
  readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  /** If an attempt gets no answer within this time, the next peer is tried. */
  readonly attemptTimeoutMs: number
  /** The maximum number of open calls. Further calls fail. */
  readonly openCallsMax: number
  readonly retries: Retries
  /** Returns the id under which the stores get this client's clock readings, or undefined if they get none. */
  readonly clockId?: () => number | undefined
  readonly slot?: GateSlot
  readonly traces?: CallTraces | undefined
  /** Gets a new token for a call whose token has expired. */
  readonly renewToken?: TokenSource["renew"]
}

export class Dispatcher implements CallOwner {
  private readonly options: DispatcherOptions
  private readonly open: Deadlines<Call>
  private readonly lostLeaders: LostLeaders
  private closed = false

  constructor(options: DispatcherOptions) {
    this.options = options
    this.open = new Deadlines<Call>(options.clock, options.fork)
    this.lostLeaders = new LostLeaders(options.cache, () => this.open.all().map(({ region }) => region))
  }

  get isClosed(): boolean {
    return this.closed
  }

  get openCalls(): number {
    return this.open.size
  }

  /**
   * Returns true if the store of the key's cached leader has announced this `StoreFeature`. That is only a hint, and
   * `Command.extension` checks it again when the request is sent.
   */
  offers(key: Uint8Array, feature: number): boolean {
    const region = this.options.cache.locate(key)
    return hasFeature(region && this.options.stores.connected(region.peer.storeId)?.lane().features, feature)
  }

  /**
   * Like `offers`, for a feature whose only purpose is to save a round trip. It returns false for a store in this
   * process, which has no round trips. It also returns false with tracing, because the store's spans would be lost (see
   * `send`).
   */
  savesRoundTrip(key: Uint8Array, feature: number): boolean {
    const { stores, traces } = this.options
    return stores.readNow === undefined && traces === undefined && this.offers(key, feature)
  }

  /** Returns how much longer writes that cannot be retried will wait for this store's responses. See StoresOptions. */
  awaitedMs(storeId: number): number {
    const now = this.now()
    const waiting = this.open.all().filter((call) => call.isSentOnce && call.peer?.storeId === storeId)
    return waiting.reduce((ms, call) => Math.max(ms, call.deadlineMs - now), 0)
  }

  /** Starts a call that times out after `timeoutMs`. The listener may be called before this method returns. */
  start<Reply extends RegionReply>(
    command: Command<Reply>,
    timeoutMs: number,
    listener: CallListener<Reply>
  ): Call<Reply> {
    const now = monotonicMs(this.options.clock)
    const call = new Call(this, command, now, timeoutMs, listener)
    if (this.options.traces !== undefined) call.span = this.options.traces.begin(command.name)
    if (this.closed) this.fail(call, "closed", "the client is closed")
    else if (this.open.size >= this.options.openCallsMax) {
      this.fail(
        call,
        "unavailable",
        `${this.options.openCallsMax} calls are already pending; wait for some of them to finish`,
        "too-many-calls"
      )
    } else {
      this.open.add(call)
      this.open.moved(call)
      const gate = this.options.slot?.gate
      if (gate === undefined || gate.isOpen()) this.attempt(call, now)
      else this.awaitGate(call, gate)
    }
    return call
  }

  private awaitGate(call: Call, gate: RestoreGate): void {
    gate.ask((refusal) => {
      if (call.settled) return
      if (refusal === undefined) this.attempt(call, this.now())
      else this.fail(call, refusal.reason, refusal.message, refusal.code)
    })
  }

  /** Ends the call without notifying its listener. A write that was sent may still be applied. */
  cancel(call: Call): void {
    if (call.settled) return
    call.abandonAttempt()
    this.settle(call)
  }

  /** Fails all open calls, and all later ones. */
  close(): void {
    this.closed = true
    for (const call of this.open.all()) {
      call.abandonAttempt()
      this.fail(call, "closed", "the client was closed before the call ended")
    }
  }

  // --- sending

  private attempt(call: Call, now: number): void {
    const { command } = call
    const { cache } = this.options
    const region = command.before ? cache.locateBefore(command.key) : cache.locate(command.key)
    if (region !== undefined) {
      this.toStore(call, region, now)
      return
    }
    this.options.locator.locate(command.key, command.before, (located) => {
      if (call.settled) return
      if (Result.isFailure(located)) return this.onSchedulerFailure(call, located.failure)
      if (located.success !== undefined) return this.toStore(call, located.success, this.now())
      call.trouble = "the scheduler has no current region for the key"
      this.retry(call, "regionUnknown", backoffs.regionMiss)
    })
  }

  private toStore(call: Call, region: CachedRegion, now: number): void {
    const { cache, random, stores } = this.options
    const wantsReplica = call.command.isReplicaRead === true && call.attempts === 0
    const replica = wantsReplica ? cache.replicaOf(region, random.nextDoubleUnsafe()) : undefined
    const usesReplica = replica !== undefined && stores.whyAvoided?.(replica.peer.storeId) === undefined
    const target = usesReplica ? replica : region
    const { storeId } = target.peer
    const connection = stores.connected(storeId)
    if (connection !== undefined) {
      this.send(call, region, target, connection, now)
      return
    }
    stores.resolve(storeId, (resolved) => {
      if (call.settled) return
      if (Result.isFailure(resolved)) return this.onSchedulerFailure(call, resolved.failure)
      if (resolved.success === undefined) {
        const avoided = stores.whyAvoided?.(storeId)
        if (usesReplica && avoided !== undefined) return this.attempt(call, this.now())
        call.trouble = avoided ?? `the scheduler has no store ${storeId}, the leader's store of region ${region.id}`
        cache.drop(region)
        return this.retry(call, "regionUnknown", backoffs.regionMiss)
      }
      // The leader or the region may have changed since `resolve` was called.
      if (region.live && (usesReplica || region.peer.storeId === storeId)) {
        this.send(call, region, target, resolved.success, this.now())
      } else this.attempt(call, this.now())
    })
  }

  /** Sends one attempt. `replica` is `region`, or a copy of it that addresses the replica that gets the request. */
  private send(call: Call, region: CachedRegion, replica: CachedRegion, to: StoreConnection, now: number): void {
    const { command } = call
    const clockId = command.sendsClock ? this.options.clockId?.() : undefined
    const target =
      clockId === undefined
        ? replica
        : { ...replica, context: { ...replica.context, clockReading: { clockId, ms: Math.round(now) } } }
    const refusal = command.whyRefused?.(target.peer.storeId)
    if (refusal !== undefined) {
      this.fail(call, "refused", refusal)
      return
    }
    call.attempts++
    call.region = region
    call.peer = target.peer
    call.address = to.address
    call.sentMs = now
    this.giveTime(call, now)
    this.open.moved(call)
    const { extension } = command
    // A traced call is normally sent alone, with trace headers. An extension must use a lane, because only a lane knows
    // its store's features, so it gets no span in the store.
    if (command.transport.kind === "batch" && (call.span === undefined || extension !== undefined)) {
      const lane = to.lane()
      if (extension !== undefined && !hasFeature(lane.features, extension.feature)) {
        this.settle(call)
        call.listener.onReply(extension.declined, region)
        return
      }
      call.lane = lane
      call.progressCount = lane.heard
      const ticket: Ticket = { waiter: call, request: command.transport.request(target), id: 0 }
      call.ticket = ticket
      lane.send(ticket)
      return
    }
    const endsMs = call.isSentOnce ? call.deadlineMs : Math.min(call.deadlineMs, call.attemptEndsMs)
    const timeoutMs = Math.max(1, endsMs - now)
    const headers = call.span === undefined ? {} : traceHeaders(call.span)
    const { transport } = command
    if (transport.kind === "batch") {
      this.await(call, sendAlone(to.call, transport.request(target), timeoutMs, headers), (reply) =>
        this.onBatchReply(call, reply)
      )
      return
    }
    const withHeaders: StoreCall = (method, request, limitMs) => to.call(method, request, limitMs, headers)
    this.await(call, transport.send(withHeaders, target, timeoutMs), (reply) => this.onReply(call, reply))
  }

  private await<Answer>(
    call: Call,
    answer: Effect.Effect<Answer, GrpcError>,
    onAnswer: (answer: Answer) => void
  ): void {
    call.fiber = this.options.fork(
      Effect.map(Effect.result(answer), (result) => {
        call.fiber = undefined
        if (Result.isSuccess(result)) onAnswer(result.success)
        else this.onLost(call, result.failure, true)
      })
    )
  }

  // --- results

  onBatchReply(call: Call, reply: BatchedReply | undefined): void {
    call.ticket = undefined
    const { name, transport } = call.command
    const own = reply !== undefined && transport.kind === "batch" ? transport.replyIn(reply) : undefined
    if (own !== undefined) {
      this.onReply(call, own)
      return
    }
    call.doubt()
    this.fail(call, "refused", `the store answered ${reply?.case ?? "nothing"} to ${name}`)
  }

  private onReply(call: Call, reply: RegionReply): void {
    if (call.settled) return
    const region = call.region as CachedRegion
    const { error, regionError } = reply
    if (regionError !== undefined) {
      this.onRegionError(call, region, regionError)
      return
    }
    region.peersFailed = 0
    if (error !== undefined && error !== "") {
      if (isOverLimit(error)) this.refuseForSize(call, error)
      else this.fail(call, reasonOfText(error), withVersionAdvice(error), codeOfText(error))
      return
    }
    this.settle(call)
    call.listener.onReply(reply, region)
  }

  private onRegionError(call: Call, region: CachedRegion, error: NonNullable<RegionReply["regionError"]>): void {
    const { cache, stores } = this.options
    const peer = call.peer as metapb.Peer
    call.unreached?.delete(peer.storeId)
    call.trouble = error.message || "a region error without a message"
    if (error.notLeader !== undefined) this.lostLeaders.onLost(peer.storeId, call.sentMs, this.now())
    const next = followRegionError(cache, stores, region, peer, error)
    const why = nameOfError(error)
    switch (next.kind) {
      case "at-once":
        this.retryAtOnce(call, why, next.otherwise)
        return
      case "wait":
        this.retry(call, why, next.backoff, next.minimumMs)
        return
      case "refuse":
        if (error.raftEntryTooLarge !== undefined) this.refuseForSize(call, call.trouble)
        else this.fail(call, "refused", call.trouble, codeOfText(error.message))
        return
      case "undetermined":
        call.doubt()
        if (call.command.resend) {
          this.retry(call, why, backoffs.noLeader)
          return
        }
        this.fail(call, "undetermined", call.trouble)
        return
    }
  }

  /** Handles a lost connection or a failed RPC. */
  onLost(call: Call, error: GrpcError | undefined, sent: boolean): void {
    if (call.settled) return
    const region = call.region as CachedRegion
    const peer = call.peer as metapb.Peer
    call.ticket = undefined
    call.trouble = `store ${peer.storeId} at ${call.address}: ${error?.message ?? "the connection was closed"}`
    if (error !== undefined && isUnreachable(error)) call.noteUnreached(error)
    // Do not blame this request if it was sent on a shared stream, which may have been ended because another request
    // was too large.
    if (error !== undefined && isTooLarge(error) && !(sent && call.lane !== undefined)) {
      this.refuseForSize(call, error.message)
      return
    }
    if (error?.code === GrpcCode.unauthenticated) {
      call.tokenRetries ??= new TokenRetries()
      const renew = call.tokenRetries.after(error, this.options.renewToken)
      if (renew !== undefined) {
        this.renewToken(call, renew)
        return
      }
    }
    if (error !== undefined && isRefusal(error)) {
      // The whole stream was rejected because of one of its requests. The store may have applied this request before
      // that.
      if (sent && call.command.transport.kind === "batch" && !isRefusalOfAll(error)) call.doubt()
      this.fail(call, isDenial(error) ? "denied" : "refused", call.trouble, codeOfStatus(error))
      return
    }
    this.afterSilence(call, "connectionLost", region, peer, sent && !neverSent(error))
  }

  /**
   * Renews the token and retries. That is safe for any command, because the store rejected the token before it started
   * the request.
   */
  private renewToken(call: Call, renew: NonNullable<TokenSource["renew"]>): void {
    call.attemptDueMs = Number.POSITIVE_INFINITY
    this.options.fork(
      Effect.map(Effect.result(renew), (renewed) => {
        if (call.settled) return
        if (Result.isSuccess(renewed)) this.attempt(call, this.now())
        else this.fail(call, "denied", `there is no new token: ${renewed.failure.message}`, undefined, renewed.failure)
      })
    )
  }

  onDue(call: Call, nowMs: number): void {
    if (call.settled) return
    const { locator, stores } = this.options
    if (nowMs < call.deadlineMs) this.checkAttempt(call, nowMs)
    else this.fail(call, "deadline", endAtDeadline(call, locator, stores.isEmbedded === true, stores.hasAnswered))
  }

  /** Checks an attempt that has had no response for a while. The attempt continues if its store is merely slow. */
  private checkAttempt(call: Call, nowMs: number): void {
    const region = call.region as CachedRegion
    const peer = call.peer as metapb.Peer
    const progressCount = call.ticket === undefined ? undefined : call.lane?.heard
    if (progressCount !== call.progressCount) {
      call.progressCount = progressCount
      this.giveTime(call, nowMs)
      call.trouble = `store ${peer.storeId} is slow: it has answered other requests`
      return
    }
    // Stop connecting to the old leader, so that a write that was not sent yet need not wait for the connect timeout.
    // The address of a deleted Kubernetes pod, for example, never answers.
    if (call.isSentOnce && call.hasLeaderMoved) this.options.stores.giveUpConnecting?.(peer.storeId)
    const { isLeaderElsewhere } = call
    if (isLeaderElsewhere) this.lostLeaders.onLost(peer.storeId, call.sentMs, nowMs)
    else this.options.stores.onSilence?.(peer.storeId)
    if (!isLeaderElsewhere && nowMs < call.attemptEndsMs) {
      this.options.locator.refresh(region)
      call.attemptDueMs = Math.min(nowMs + ASK_AGAIN_MS, call.attemptEndsMs)
      return
    }
    // A write that cannot be retried keeps waiting if it was sent. A ticket with the id 0 is still in the lane's queue,
    // and can be withdrawn.
    if (call.isSentOnce && call.ticket?.id !== 0) {
      call.noteUnreached()
      call.attemptDueMs = Number.POSITIVE_INFINITY
      this.avoid(region, peer)
      return
    }
    const sent = call.abandonAttempt()
    call.noteUnreached()
    call.trouble = isLeaderElsewhere
      ? `store ${peer.storeId} did not answer, and the region has changed or has another leader now`
      : `store ${peer.storeId} did not answer within ${timeoutText(this.options.attemptTimeoutMs)}`
    this.afterSilence(call, "noAnswer", region, peer, sent)
  }

  private giveTime(call: Call, nowMs: number): void {
    const fromMs = this.options.stores.answersAll === true ? Number.POSITIVE_INFINITY : nowMs
    call.attemptEndsMs = fromMs + this.options.attemptTimeoutMs
    call.attemptDueMs = Math.min(fromMs + SILENCE_MS, call.attemptEndsMs)
  }

  /** Marks the peer's store as suspect, so that later attempts of all calls go to another peer. */
  private avoid(region: CachedRegion, peer: metapb.Peer): void {
    const { cache, stores } = this.options
    stores.suspect(peer.storeId)
    stores.onSilence?.(peer.storeId)
    if (region.live && !cache.nextPeer(region, peer)) cache.drop(region)
  }

  private afterSilence(call: Call, why: string, region: CachedRegion, peer: metapb.Peer, sent: boolean): void {
    if (sent) call.doubt()
    this.avoid(region, peer)
    if (call.uncertain && !call.command.resend) {
      this.fail(call, "undetermined", call.trouble)
      return
    }
    this.retry(call, why, backoffs.storeUnreachable)
  }

  /**
   * Handles a failed request to the scheduler. An unavailable scheduler is retried, because that request has a shorter
   * timeout than the call.
   */
  private onSchedulerFailure(call: Call, error: KvError): void {
    call.trouble = error.message
    if (error.reason === "unavailable") this.retry(call, "scheduler", backoffs.scheduler)
    else if (error.cause instanceof GrpcError && isTooLarge(error.cause)) this.refuseForSize(call, error.message)
    else this.fail(call, error.reason, error.message, error.code, error.cause)
  }

  // --- retry or fail

  /**
   * Retries without a backoff, at most `AT_ONCE_MAX` times in a row. `why` is the reason that `ClientStats.retries`
   * counts.
   */
  private retryAtOnce(call: Call, why: string, afterwards: BackoffSchedule): void {
    if (++call.atOnce > AT_ONCE_MAX) {
      this.retry(call, why, afterwards)
      return
    }
    this.options.retries.add(why, call.trouble)
    call.attemptDueMs = Number.POSITIVE_INFINITY
    this.attempt(call, this.now())
  }

  private retry(call: Call, why: string, schedule: BackoffSchedule, minimumMs = 0): void {
    this.options.retries.add(why, call.trouble)
    call.atOnce = 0
    // Reset the count of token renewals, because a call that waits for other reasons can outlive any number of tokens.
    call.tokenRetries = undefined
    call.attemptDueMs = Number.POSITIVE_INFINITY
    call.backoff ??= new Backoff()
    const waitMs = Math.max(minimumMs, call.backoff.next(schedule, this.options.random.nextDoubleUnsafe()))
    this.options.fork(
      Effect.map(Effect.sleep(waitMs), () => {
        if (!call.settled) this.attempt(call, this.now())
      })
    )
  }

  private settle(call: Call, error?: KvError): void {
    call.settled = true
    this.open.delete(call)
    if (call.span !== undefined) this.options.traces?.end(call.span, call.attempts, error)
  }

  private refuseForSize(call: Call, why: string): void {
    this.fail(call, "refused", call.command.write && !call.uncertain ? `${why}${nothingWritten}` : why, "too-large")
  }

  private fail(call: Call, because: KvErrorReason, what: string, code?: KvErrorCode, cause?: unknown): void {
    const error = failureOf(call, because, what, code, cause instanceof TokenOutage ? cause : undefined)
    this.settle(call, error)
    call.listener.onFail(error)
  }

  private now(): number {
    return monotonicMs(this.options.clock)
  }
}
