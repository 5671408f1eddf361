/**
 * The turn of one attempt at the key that it reads first and then writes. See storage/src/runner/TurnCalls.ts.
 *
 * A turn is free if the first read goes to a store that takes the timestamp anyway, so such a read always asks for one.
 * Any other store must call the scheduler, and a store in this process could answer without a request. There, a read
 * asks only if its key is busy (BusyKeys.ts).
 *
 * Invariant: a turn decides only when the first read runs. The commit is checked like any other.
 */
import { type kvrpcpb, StoreFeature, TURN_MS_MAX } from "@reefkv/wire"
import type { Routing } from "../../routing/makeRouting.ts"
import { pageLimitOf } from "../../scan/pages.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Call } from "../call/Call.ts"
import { type FirstReadTurn, type Lookup, lookupCommand } from "../reads/Lookup.ts"
import { plainRead } from "../requests/commands.ts"
import { turnWaitMsOf } from "../requests/turnWait.ts"
import type { BusyKeys } from "./BusyKeys.ts"

/**
 * An update that loses despite its turns runs this many times before it takes a lock. A writer without a turn rarely wins
 * twice in a row, and a lock costs a write.
 */
const runsWithoutLockMax = 4

/** OpenTransaction.ts describes the members. */
interface Attempt {
  readonly call: Call
  readonly deadlineMs: number
  readonly startTs: bigint | undefined
  readonly writes: Pick<WriteBuffer, "find">
  readonly blocksOthers: boolean
  readonly hasInner: boolean
  readonly rerunLock: object | undefined
  readonly reservationLock: Uint8Array | undefined
  readonly winnerTs: bigint | undefined
  readonly parts: {
    readonly routing: Routing
    readonly busyKeys: BusyKeys
    readonly reruns: { isOwn(startTs: bigint): boolean }
  }
}

const nothing = (): void => {}

export class Turn implements FirstReadTurn {
  private readonly attempt: Attempt
  /** The key of the first read. */
  private key: Uint8Array | undefined
  private hasAsked = false
  private given: { readonly startTs: bigint; readonly sinceMs: number } | undefined
  private hasEnded = false

  /** An attempt that has locks gets no turn, because the holder of that turn may be waiting for them. */
  static of(attempt: Attempt): Turn | undefined {
    const { blocksOthers, call, rerunLock } = attempt
    const mayWait = call.isOwn === true && rerunLock === undefined && !blocksOthers && !call.nesting.isInner
    return mayWait ? new Turn(attempt) : undefined
  }

  private constructor(attempt: Attempt) {
    this.attempt = attempt
  }

  ask(read: Lookup): Lookup {
    const key = read.keys[0]
    this.key = key
    if (key === undefined || !this.isWanted(key)) return read
    this.hasAsked = true
    const { call, deadlineMs, parts } = this.attempt
    const { keptTurnTs } = call.contention
    return { ...read, turn: "take", turnWaitMs: turnWaitMsOf(parts.routing, deadlineMs - this.nowMs()), keptTurnTs }
  }

  private isWanted(key: Uint8Array): boolean {
    const { busyKeys, routing } = this.attempt.parts
    const isFree = routing.runner.savesRoundTrip(key, StoreFeature.timestamp)
    const isBusy = !busyKeys.isEmpty && busyKeys.has(key, this.nowMs())
    const isKept = this.attempt.call.contention.keptTurnTs !== undefined
    return (isFree || isBusy || isKept) && routing.runner.offers(key, StoreFeature.turns)
  }

  onReply(_read: Lookup, { hasTurn, version, waitedMs }: kvrpcpb.ReadResponse): void {
    const { attempt, key } = this
    if (key === undefined) return
    if (waitedMs > 0) {
      attempt.call.contention.onWaited(key, waitedMs)
      attempt.parts.busyKeys.add(key, this.nowMs())
    }
    if (!hasTurn) return
    // The attempt may have been abandoned during the wait, or have got its timestamp from another read.
    if (this.hasEnded || (attempt.startTs ?? version) !== version) this.giveUp(key, version)
    else this.given = { startTs: version, sinceMs: this.nowMs() }
  }

  /** True if the call should run again without a rerun lock, after this attempt has lost. */
  get retriesAtOnce(): boolean {
    const { attempt, given, key } = this
    const { call, parts, reservationLock } = attempt
    // No turn waits for a reservation, which belongs to the lock of another key.
    if (key === undefined || reservationLock !== undefined) return false
    // The function may have caused the conflict with a write of its own, which only Reruns.ts stops from repeating.
    if (attempt.hasInner) return false
    if (call.contention.attempts >= runsWithoutLockMax || call.contention.attempts + 1 >= call.attemptsMax) return false
    // A function that is too slow for one turn would also lose the next one, and stall the key once more.
    if (given !== undefined) return this.nowMs() - given.sinceMs < TURN_MS_MAX
    return !this.hasAsked && this.hasLostToOtherClient && parts.routing.runner.offers(key, StoreFeature.turns)
  }

  /**
   * Lets the next update of the key begin. A commit of the key ends the turn in the store. May be called twice.
   *
   * A loser that runs again at once keeps the turn. Otherwise each of its runs would wait for the whole queue.
   */
  onAttemptEnded({ hasLost, hasWritten }: { readonly hasLost: boolean; readonly hasWritten: boolean }): void {
    const { attempt, given, hasEnded, key } = this
    this.hasEnded = true
    if (hasEnded || key === undefined) return
    if (this.hasLostToOtherClient) attempt.parts.busyKeys.add(key, this.nowMs())
    if (given === undefined || (hasWritten && attempt.writes.find(key) !== undefined)) return
    const keepsTurn = hasLost && this.retriesAtOnce && this.nowMs() < attempt.deadlineMs
    if (keepsTurn) attempt.call.contention.keptTurnTs = given.startTs
    else this.giveUp(key, given.startTs)
  }

  private get hasLostToOtherClient(): boolean {
    const { parts, winnerTs } = this.attempt
    return winnerTs !== undefined && !parts.reruns.isOwn(winnerTs)
  }

  private giveUp(key: Uint8Array, startTs: bigint): void {
    const { routing } = this.attempt.parts
    if (routing.runner.isClosed) return
    const command = lookupCommand(routing.codec, { keys: [key], turn: "end" }, plainRead(startTs), pageLimitOf(routing))
    // Nothing depends on the answer, because a turn also expires. The call's own deadline may have passed.
    routing.runner.send(command, this.nowMs() + TURN_MS_MAX, { onReply: nothing, onFail: nothing })
  }

  private nowMs(): number {
    return this.attempt.parts.routing.runner.nowMs()
  }
}
