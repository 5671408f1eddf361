/**
 * The state and helpers that all parts of the transactional client share: requests to the stores, timestamps, and
 * backoffs.
 */
import { hex, isBytes, isOverLimit, type kvrpcpb, printable } from "@reefkv/wire"
import { codeOfText } from "@reefkv/wire/internal"
import { type Deferred, Duration, Effect, type Random } from "effect"
import { explained, invalidArgument, KvError, reasonOfText } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { withVersionAdvice } from "../../keyForm/refusals.ts"
import type { BatchCommand, RegionReply } from "../../routing/Command.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { type Batch, runBatch } from "../../routing/runBatch.ts"
import { type Backoff, backoffs } from "../../time/backoff.ts"
import { RunningBodies } from "../call/Watchdog.ts"
import { Holds } from "../history/Holds.ts"
import { KeptVersions } from "../history/KeptVersions.ts"
import { KeyQueue } from "../locks/KeyQueue.ts"
import { Timestamps } from "../requests/Timestamps.ts"
import { RerunQueue } from "../retries/RerunQueue.ts"

export class TxnParts {
  readonly routing: Routing
  readonly timestamps: Timestamps
  readonly kept: KeptVersions
  readonly holds: Holds
  readonly bodies: RunningBodies
  readonly commits = new KeyQueue()
  readonly reruns = new RerunQueue()
  readonly firstLocks = new KeyQueue()
  /**
   * This client's transactions whose locks are being committed or rolled back in the background, indexed by start
   * timestamp. Each Deferred yields true if all locks were removed.
   */
  readonly finishing = new Map<bigint, Deferred.Deferred<boolean>>()
  /** Runs work in the background. Closing the client waits a short time for that work. */
  readonly finish: (effect: Effect.Effect<void>) => void
  private readonly random: (typeof Random.Random)["Service"]

  constructor(
    routing: Routing,
    random: (typeof Random.Random)["Service"],
    finish: TxnParts["finish"],
    tikvHistoryMs?: number
  ) {
    this.routing = routing
    this.timestamps = new Timestamps(routing.pd)
    this.kept = new KeptVersions(routing, tikvHistoryMs)
    this.holds = new Holds(routing, this.kept)
    this.bodies = new RunningBodies(routing)
    this.random = random
    this.finish = finish
  }

  /** True if the store and the scheduler are in this process, where they usually answer synchronously. */
  get isInProcess(): boolean {
    return this.routing.stores.readNow !== undefined
  }

  /** Backs off before a retry. Fails with `error` if the backoff would reach the deadline. */
  pause(backoff: Backoff, deadlineMs: number, error: () => KvError): Effect.Effect<void, KvError> {
    return Effect.suspend(() => {
      const waitMs = backoff.next(backoffs.transaction, this.random.nextDoubleUnsafe())
      const { runner } = this.routing
      // Sleep on the client's clock, to which the deadline refers. The fiber of a promise-based call has a different
      // clock.
      return runner.nowMs() + waitMs < deadlineMs ? runner.clock.sleep(Duration.millis(waitMs)) : Effect.fail(error())
    })
  }

  /**
   * Returns the result of `work`. If the deadline comes first, it interrupts `work` and returns the result of `orElse`.
   */
  until<A, E>(deadlineMs: number, work: Effect.Effect<A, E>, orElse: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    const { runner } = this.routing
    const over = runner.clock.sleep(Duration.millis(Math.max(1, deadlineMs - runner.nowMs())))
    return Effect.raceFirst(work, Effect.flatMap(over, orElse))
  }

  /**
   * Obtains a timestamp. If `onMoment` is given, all calls that begin later get higher timestamps
   * (`Timestamps.takeForMoment`).
   */
  timestamp(deadlineMs: number, onMoment?: (ts: bigint) => void): Effect.Effect<bigint, KvError> {
    const { timestamps } = this
    return onMoment === undefined ? timestamps.take(deadlineMs) : timestamps.takeForMoment(deadlineMs, onMoment)
  }

  /** Sends the items to their regions. `onReply` gets each reply, with the items of the request. */
  each<Reply extends RegionReply, Item extends KeyItem>(
    items: ReadonlyArray<Item>,
    deadlineMs: number,
    make: (group: ReadonlyArray<Item>) => BatchCommand<Reply, Item>,
    onReply: (reply: Reply, taken: ReadonlyArray<Item>) => KvError | undefined = () => undefined,
    { cutOf, shrink = false }: Partial<Pick<Batch<Reply, Item>, "cutOf" | "shrink">> = {}
  ): Effect.Effect<void, KvError> {
    const [only] = items
    // A single key does not need to be grouped by region.
    if (only !== undefined && items.length === 1) {
      const { command } = make(items)
      return Effect.flatMap(this.routing.runner.runUntil(command, deadlineMs), ({ reply }) => {
        const refusal = onReply(reply, items)
        return refusal === undefined ? Effect.void : Effect.fail(refusal)
      })
    }
    return runBatch(this.routing, {
      items,
      deadlineMs,
      make,
      onReply: (reply, _, taken) => onReply(reply, taken),
      shrink,
      cutOf,
      mayPace: true
    })
  }
}

/**
 * Returns true if the store refused the request because of access rights or a size limit. If a transaction holds locks,
 * any other abort error means that it has lost them.
 */
export const isAboutRequest = ({ abort }: kvrpcpb.KeyError): boolean =>
  reasonOfText(abort) === "denied" || isOverLimit(abort)

/** Converts a store's non-retryable KeyError to a KvError. */
export const refusalOf = (error: kvrpcpb.KeyError): KvError =>
  new KvError({
    reason: reasonOfText(error.abort),
    code: codeOfText(error.abort),
    message: `transaction: ${withVersionAdvice(explained(error.abort)) || error.retryable || shownError(error)}`
  })

const shownError = (error: kvrpcpb.KeyError): string =>
  JSON.stringify(error, (_, part) => (typeof part === "bigint" ? String(part) : isBytes(part) ? printable(part) : part))

export const hasEnded = (): KvError =>
  invalidArgument(
    "the transaction has ended; is an `await` missing in its body? This call came too late: the transaction went on without it, or has failed"
  )

export const existsAlready = (key: Uint8Array): KvError => {
  const message = `transaction: ${printable(key)} already exists, so it cannot be inserted`
  return new KvError({ reason: "exists", message, keyHex: hex(key) })
}

export const conflictAt = (key: Uint8Array | undefined, why: string): KvError => {
  const where = key === undefined ? "" : ` ${printable(key)}`
  return new KvError({
    reason: "conflict",
    message: `transaction:${where} ${why}; nothing was written`,
    ...(key === undefined ? {} : { keyHex: hex(key) })
  })
}

/**
 * Creates the error that makes the function run again, after it inserted keys without first reading them
 * (`presumeAbsenceIn`).
 */
export const mustRead = (): KvError => conflictAt(undefined, "must read the keys that it has presumed absent")
