/** Runs commands as Effects or promises; all methods of the clients use it. */
import type { Clock } from "effect"
import { Effect } from "effect"
import { KvError } from "../contract/KvError.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import type { CallListener } from "./Call.ts"
import type { Command, RegionReply } from "./Command.ts"
import type { Dispatcher } from "./Dispatcher.ts"
import type { CachedRegion } from "./RegionCache.ts"

export interface Answer<Reply extends RegionReply> {
  readonly reply: Reply
  /** The region that answered, as it was when the request was sent. */
  readonly region: CachedRegion
}

/** Returns the error with which the client currently refuses all calls, or undefined if it accepts calls. */
export type Refusal = () => KvError | undefined

export class Runner {
  private readonly dispatcher: Dispatcher
  readonly clock: Clock.Clock
  private readonly refusal: Refusal

  constructor(dispatcher: Dispatcher, clock: Clock.Clock, refusal: Refusal) {
    this.dispatcher = dispatcher
    this.clock = clock
    this.refusal = refusal
  }

  run<Reply extends RegionReply>(command: Command<Reply>, timeoutMs: number): Effect.Effect<Answer<Reply>, KvError> {
    return Effect.callback((resume) => {
      const call = this.dispatcher.start(command, timeoutMs, {
        onReply: (reply, region) => resume(Effect.succeed({ reply, region })),
        onFail: (error) => resume(Effect.fail(error))
      })
      return Effect.sync(() => this.dispatcher.cancel(call))
    })
  }

  /** A callback version of `runUntil` that needs no fiber. */
  send<Reply extends RegionReply>(command: Command<Reply>, deadlineMs: number, listener: CallListener<Reply>): void {
    this.dispatcher.start(command, Math.max(1, deadlineMs - this.nowMs()), listener)
  }

  /** As `send`. Returns the function that cancels the call without notifying the listener. */
  sendCancellable<Reply extends RegionReply>(
    command: Command<Reply>,
    deadlineMs: number,
    listener: CallListener<Reply>
  ): () => void {
    const call = this.dispatcher.start(command, Math.max(1, deadlineMs - this.nowMs()), listener)
    return () => this.dispatcher.cancel(call)
  }

  /** Like `run`, but with an absolute deadline, which several commands of one call can share. */
  runUntil<Reply extends RegionReply>(
    command: Command<Reply>,
    deadlineMs: number
  ): Effect.Effect<Answer<Reply>, KvError> {
    return Effect.suspend(() => this.run(command, Math.max(1, deadlineMs - this.nowMs())))
  }

  /** See `Dispatcher.offers`. */
  offers(key: Uint8Array, feature: number): boolean {
    return this.dispatcher.offers(key, feature)
  }

  /** See `Dispatcher.savesRoundTrip`. */
  savesRoundTrip(key: Uint8Array, feature: number): boolean {
    return this.dispatcher.savesRoundTrip(key, feature)
  }

  get isClosed(): boolean {
    return this.dispatcher.isClosed
  }

  /** Throws if the client refuses all calls. */
  check(): void {
    const refusal = this.refusal()
    if (refusal !== undefined) throw refusal
  }

  /**
   * Runs `start`, and converts a KvError that it throws into a failure. Fails without running it if the client refuses
   * all calls.
   */
  started<A, R = never>(start: () => Effect.Effect<A, KvError, R>): Effect.Effect<A, KvError, R> {
    return Effect.suspend(() => {
      const refusal = this.refusal()
      if (refusal !== undefined) return Effect.fail(refusal)
      try {
        return start()
      } catch (error) {
        if (error instanceof KvError) return Effect.fail(error)
        throw error
      }
    })
  }

  /** Runs a command as a promise, without a fiber; it rejects with anything that `start` throws. */
  promised<Reply extends RegionReply, A>(
    start: () => { readonly command: Command<Reply>; readonly timeoutMs: number },
    answer: (reply: Reply) => A | Promise<A>
  ): Promise<A> {
    return new Promise((resolve, reject) => {
      this.check()
      const { command, timeoutMs } = start()
      this.dispatcher.start(command, timeoutMs, { onReply: (reply) => resolve(answer(reply)), onFail: reject })
    })
  }

  nowMs(): number {
    return monotonicMs(this.clock)
  }
}
