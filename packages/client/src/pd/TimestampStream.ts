/**
 * Obtains timestamps from one scheduler over one `Tso` stream. All callers in one event-loop tick share a request. At
 * most one request is in flight, and callers that arrive meanwhile share the next one. So the number of messages does
 * not grow with the number of callers. Callers that share a request also resume together, so their next requests are
 * batched too.
 *
 * Each caller gets either its timestamp or an error, exactly once. After an error, the next caller opens a new stream.
 * A caller that reaches its deadline fails alone, because the others may have more time.
 */

import { defaultPdTimes, GrpcCode, GrpcError, type PdChannel, type RequestStream } from "@reefkv/rpc"
import { composeTimestamp, pdpb, services, timeoutText } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import type { Defer } from "../time/Defer.ts"
import { monotonicMs } from "../time/monotonicMs.ts"

/** The maximum number of timestamps in one request. Source: pd `client`, maxMergeTSORequests. */
const batchMax = 10_000

export interface TimestampTaker {
  /** On the monotonic clock. Without it, the caller waits until the request times out. */
  readonly deadlineMs?: number | undefined
  onTimestamp(ts: bigint): void
  onFail(error: GrpcError): void
}

/** Replaces a caller that has timed out, because the response still has a timestamp for it. */
const gone: TimestampTaker = { onTimestamp: () => {}, onFail: () => {} }

export class TimestampStream {
  /** How far timestamps were ahead of the scheduler's clock in the last response. See `PdClient.leadMs`. */
  leadMs = 0
  private readonly channel: PdChannel
  private readonly header: pdpb.RequestHeader
  private stream: RequestStream<pdpb.TsoRequest> | undefined
  private waiting: Array<TimestampTaker> = []
  private asked: Array<TimestampTaker> = []
  private requests = 0
  private lastAnswered = 0
  /**
   * The number of the last request that was sent before a store obtained a timestamp for this client. The `leadMs` in
   * responses up to that request may be outdated.
   */
  private lastOutdated = 0
  private isWatched = false
  /** When the timer of `watch` fires. A later deadline needs no timer of its own, and the default timeout is later. */
  private watchedUntilMs = Number.NEGATIVE_INFINITY
  /** When the timer for an earlier deadline fires. */
  private alarmMs = Number.POSITIVE_INFINITY
  private readonly fork: (effect: Effect.Effect<void>) => unknown
  private readonly defer: Defer
  /** The timeout of a request, after which the scheduler is assumed to be gone. */
  private readonly answerMsMax: number

  constructor(
    channel: PdChannel,
    header: pdpb.RequestHeader,
    fork: (effect: Effect.Effect<void>) => unknown,
    defer: Defer,
    answerMsMax = defaultPdTimes.attemptMs
  ) {
    this.answerMsMax = answerMsMax
    this.channel = channel
    this.header = header
    this.fork = fork
    this.defer = defer
  }

  /** True if `leadMs` comes from a request that was sent after the last `onStoreTimestamp`. */
  get knowsLead(): boolean {
    return this.lastAnswered > this.lastOutdated
  }
  onStoreTimestamp(): void {
    this.lastOutdated = this.requests
  }

  take(taker: TimestampTaker): void {
    this.waiting.push(taker)
    if (taker.deadlineMs !== undefined) this.wakeAt(taker.deadlineMs)
    if (this.asked.length === 0 && this.waiting.length === 1) this.defer(() => this.ask())
  }
  /** Withdraws a caller that no longer wants its timestamp. */
  cancel(taker: TimestampTaker): void {
    this.waiting = this.waiting.filter((one) => one !== taker)
  }
  /** Cancels the stream and fails all callers, for example after a timeout or when the client closes. */
  reset(why: string): void {
    const { stream } = this
    this.onEnded(new GrpcError({ code: GrpcCode.unavailable, message: why }))
    stream?.cancel()
  }

  private ask(): void {
    if (this.waiting.length === 0 || this.asked.length > 0) return
    this.asked = this.waiting.splice(0, batchMax)
    this.requests++
    if (!this.isWatched) this.watch()
    this.stream ??= this.open()
    this.stream.write(pdpb.TsoRequest.create({ header: this.header, count: this.asked.length }))
  }

  /**
   * Starts the timeout timer, which all requests share. It runs while any request is in flight, and resets the stream
   * if the same request is still in flight when it fires.
   */
  private watch(): void {
    this.isWatched = true
    const request = this.requests
    const look = Effect.sync(() => {
      this.isWatched = false
      this.watchedUntilMs = Number.NEGATIVE_INFINITY
      if (this.asked.length === 0) return
      if (this.requests === request)
        this.reset(`the timestamp request timed out after ${timeoutText(this.answerMsMax)}`)
      else this.watch()
    })
    const sleep = Clock.clockWith((clock) => {
      this.watchedUntilMs = monotonicMs(clock) + this.answerMsMax
      this.wakeAtFirstDeadline()
      return Effect.sleep(this.answerMsMax)
    })
    this.fork(Effect.andThen(sleep, look))
  }

  private wakeAtFirstDeadline(): void {
    let firstMs = Number.POSITIVE_INFINITY
    for (const takers of [this.asked, this.waiting])
      for (const { deadlineMs = firstMs } of takers) firstMs = Math.min(firstMs, deadlineMs)
    this.wakeAt(firstMs)
  }

  /** Sets the timer for deadlines, which all callers share, unless a timer fires before `atMs` anyway. */
  private wakeAt(atMs: number): void {
    if (atMs >= this.watchedUntilMs || atMs >= this.alarmMs) return
    this.alarmMs = atMs
    const alarm = Clock.clockWith((clock) =>
      Effect.map(Effect.sleep(Math.max(1, Math.ceil(atMs - monotonicMs(clock)))), () => {
        if (this.alarmMs === atMs) this.onAlarm(monotonicMs(clock))
      })
    )
    this.fork(alarm)
  }

  private onAlarm(nowMs: number): void {
    const isDue = ({ deadlineMs }: TimestampTaker): boolean => deadlineMs !== undefined && deadlineMs <= nowMs
    const due = [...this.asked, ...this.waiting].filter(isDue)
    this.asked = this.asked.map((taker) => (isDue(taker) ? gone : taker))
    this.waiting = this.waiting.filter((taker) => !isDue(taker))
    this.alarmMs = Number.POSITIVE_INFINITY
    this.wakeAtFirstDeadline()
    for (const taker of due) taker.onFail(new GrpcError({ code: GrpcCode.deadlineExceeded, message: "timed out" }))
  }

  private open(): RequestStream<pdpb.TsoRequest> {
    const stream: RequestStream<pdpb.TsoRequest> = this.channel.bidi(services.PD.methods.Tso, {
      message: (response) => {
        if (this.stream === stream) this.onAnswer(response)
      },
      ended: (error) => {
        if (this.stream !== stream) return
        this.onEnded(error ?? new GrpcError({ code: GrpcCode.unavailable, message: "the scheduler ended the stream" }))
      }
    })
    return stream
  }

  private onAnswer({ count, leadMs, timestamp }: pdpb.TsoResponse): void {
    const { asked } = this
    if (timestamp === undefined || count !== asked.length) {
      this.reset(`the scheduler gave ${count} timestamps instead of ${asked.length}`)
      return
    }
    this.asked = []
    this.leadMs = leadMs
    this.lastAnswered = this.requests
    // The reply contains only the largest timestamp of the batch, so count back to the first.
    let ts = composeTimestamp(timestamp.physical, timestamp.logical) - BigInt(count)
    for (const taker of asked) taker.onTimestamp(++ts)
    this.ask()
  }

  private onEnded(error: GrpcError): void {
    const failed = [...this.asked, ...this.waiting]
    this.stream = undefined
    this.asked = []
    this.waiting = []
    for (const taker of failed) taker.onFail(error)
  }
}
