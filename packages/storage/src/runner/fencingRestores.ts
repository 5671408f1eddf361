/**
 * Refuses the raw writes of a restore that another restore has replaced. They can arrive at any later time.
 *
 * Invariant: such a write is proposed only if its fence was in the scheduler at some moment of the last
 * `restoreFenceMs`. A restore that replaces the fence waits longer than that before it writes, so every write of the
 * earlier restore precedes its own in the region's log.
 */
import { fenceIn, regionError, restoreFenceMs } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { ClientCall, Done } from "../command/ClientCall.ts"
import type { CommandRequest } from "../command/Command.ts"
import type { Fork } from "../region/SlicedReads.ts"
import type { RunnerParts } from "./Runner.ts"

const unconfirmed = regionError.serverIsBusy("the scheduler has not confirmed that this restore is the current one")

const sourceOf = (request: CommandRequest): string => request.context?.requestSource ?? ""

export class RestoreFences {
  private readonly parts: Pick<RunnerParts, "clocks" | "scheduler">
  private readonly fork: Fork
  private confirmed = { source: "", untilMs: 0 }

  constructor(parts: Pick<RunnerParts, "clocks" | "scheduler">, fork: Fork) {
    this.parts = parts
    this.fork = fork
  }

  /** Returns true if the request has a fence that the scheduler has not confirmed recently. */
  mustConfirm(request: CommandRequest): boolean {
    const source = sourceOf(request)
    if (fenceIn(source) === undefined) return false
    return source !== this.confirmed.source || this.parts.clocks.monotonicMs() >= this.confirmed.untilMs
  }

  /** Asks the scheduler for the fence. Calls `start` if the fence is the request's, and otherwise refuses the request. */
  confirm<Request extends CommandRequest, Response>(
    { command, request }: ClientCall<Request, Response>,
    done: Done<Response>,
    start: () => void
  ): void {
    const { clocks, scheduler } = this.parts
    if (scheduler.backupRecord === undefined) {
      start()
      return
    }
    const source = sourceOf(request)
    const [name = "", fence] = fenceIn(source) ?? []
    const untilMs = clocks.monotonicMs() + restoreFenceMs
    const decide = (text: Exit.Exit<string | undefined, unknown>): void => {
      if (Exit.isFailure(text) || clocks.monotonicMs() >= untilMs) done(command.regionError(unconfirmed))
      else if (text.value !== fence) done(command.refused("another restore has taken over"))
      else {
        this.confirmed = { source, untilMs }
        start()
      }
    }
    const asking = Effect.timeout(scheduler.backupRecord(name), restoreFenceMs)
    this.fork(Effect.ignore(Effect.onExit(asking, (text) => Effect.sync(() => decide(text)))))
  }
}
