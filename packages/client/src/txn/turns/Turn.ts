/**
 * The turn of one attempt at the key that it reads first and then writes. See storage/src/command/Turns.ts.
 *
 * Invariant: a turn decides only when the first read runs. The commit is checked like any other.
 */
import type { kvrpcpb } from "@reefkv/wire"
import type { Routing } from "../../routing/makeRouting.ts"
import { pageLimitOf } from "../../scan/pages.ts"
import { type Call, isLastAttempt } from "../call/Call.ts"
import { type FirstReadTurn, type Lookup, lookupCommand } from "../reads/Lookup.ts"
import { plainRead } from "../requests/commands.ts"

/**
 * An update that loses despite its turn takes this many turns before it takes a lock. If it locked at once, its lock
 * would make the next update lose too, and the key would never return to turns.
 */
const turnsMax = 4

interface Attempt {
  readonly call: Call
  readonly deadlineMs: number
  readonly parts: { readonly routing: Routing }
  readonly blocksOthers: boolean
  readonly rerunLock: object | undefined
}

const nothing = (): void => {}

export class Turn implements FirstReadTurn {
  private readonly attempt: Attempt
  private given: { readonly key: Uint8Array; readonly startTs: bigint } | undefined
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
    return { ...read, turn: "take" }
  }

  onReply({ keys: [key] }: Lookup, { hasTurn, version }: kvrpcpb.ReadResponse): void {
    if (hasTurn && key !== undefined) this.given = { key, startTs: version }
  }

  /** True if the call should run again without a rerun lock, after this attempt has lost. */
  get retriesAtOnce(): boolean {
    const { call } = this.attempt
    return this.given !== undefined && call.contention.attempts < turnsMax && !isLastAttempt(call)
  }

  /** Lets the next update of the key begin. A committed write has ended the turn in the store. May be called twice. */
  onAttemptEnded({ hasWritten }: { readonly hasWritten: boolean }): void {
    const { attempt, given, hasEnded } = this
    const { routing } = attempt.parts
    this.hasEnded = true
    if (hasWritten || hasEnded || given === undefined || routing.runner.isClosed) return
    const lookup: Lookup = { keys: [given.key], turn: "end" }
    const command = lookupCommand(routing.codec, lookup, plainRead(given.startTs), pageLimitOf(routing))
    // Nothing depends on the answer, because a turn also expires.
    routing.runner.send(command, attempt.deadlineMs, { onReply: nothing, onFail: nothing })
  }
}
