/**
 * Fetches the GC safe point after a registration's initial scan, with one request at a time. The scan is known to have
 * found every change after that safe point.
 */
import { Effect, Result } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { isTokenOutage } from "../contract/tokenOutage.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { gcSafePointOf } from "../txn/history/safePoints.ts"
import type { Registration } from "./Registration.ts"

/** The longest wait for the scheduler's safe point before it is asked again. */
const safePointMs = 5_000
/** The pause after a failure of the token function. */
const tokenPauseMs = 1_000

interface CheckParts {
  readonly routing: Routing
  readonly fork: (effect: Effect.Effect<void>) => void
  readonly onRead: (registrations: ReadonlyArray<Registration>, safePoint: bigint) => void
  readonly onFailure: (error: KvError) => void
}

export class SafePointCheck {
  private readonly parts: CheckParts
  private unchecked: Array<Registration> = []
  private isChecking = false

  constructor(parts: CheckParts) {
    this.parts = parts
  }

  check(registration: Registration): void {
    this.unchecked.push(registration)
    if (this.isChecking) return
    this.isChecking = true
    this.parts.fork(this.checks)
  }

  private readonly checks: Effect.Effect<void> = Effect.suspend(() => {
    const registrations = this.unchecked
    this.unchecked = []
    if (registrations.length === 0) {
      this.isChecking = false
      return Effect.void
    }
    const { onFailure, onRead, routing } = this.parts
    return Effect.flatMap(Effect.result(gcSafePointOf(routing, routing.runner.nowMs() + safePointMs)), (answer) => {
      if (Result.isSuccess(answer)) onRead(registrations, answer.success)
      else if (answer.failure.reason === "unavailable") this.unchecked.push(...registrations)
      else if (isTokenOutage(answer.failure)) {
        this.unchecked.push(...registrations)
        return Effect.andThen(Effect.sleep(tokenPauseMs), this.checks)
      } else onFailure(answer.failure)
      return this.checks
    })
  })
}
