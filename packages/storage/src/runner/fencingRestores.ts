/**
 * Refuses the raw writes of a restore that another restore has replaced. They can arrive at any later time.
 *
 * Invariant: such a write is proposed only if its fence was in the scheduler at some moment of the last
 * `restoreFenceMs`. A restore that replaces the fence waits longer than that before it writes, so every write of the
 * earlier restore precedes its own in the region's log.
 */
import { regionError } from "@reefkv/wire"
import { fenceIn, restoreFenceMs } from "@reefkv/wire/internal"
import { Effect, Exit } from "effect"
import type { Fork } from "../region/SlicedReads.ts"
import type { RunForCaller, RunnerParts } from "./Runner.ts"

const unconfirmed = regionError.serverIsBusy("the scheduler has not confirmed that this restore is the current one")

export const fencingRestores = (run: RunForCaller, { clocks, scheduler }: RunnerParts, fork: Fork): RunForCaller => {
  const { backupRecord } = scheduler
  if (backupRecord === undefined) return run
  let confirmed = { source: "", untilMs: 0 }
  return (command, request, deadlineMs, done, trace, reservation, caller) => {
    const source = request.context?.requestSource ?? ""
    const fence = fenceIn(source)
    if (fence === undefined || (source === confirmed.source && clocks.monotonicMs() < confirmed.untilMs))
      return run(command, request, deadlineMs, done, trace, reservation, caller)
    const untilMs = clocks.monotonicMs() + restoreFenceMs
    const decide = (text: Exit.Exit<string | undefined, unknown>): void => {
      if (Exit.isFailure(text) || clocks.monotonicMs() >= untilMs) done(command.regionError(unconfirmed))
      else if (text.value !== fence[1]) done(command.refused("another restore has taken over"))
      else {
        confirmed = { source, untilMs }
        run(command, request, deadlineMs, done, trace, reservation, caller)
      }
    }
    const asking = Effect.timeout(backupRecord(fence[0] ?? ""), restoreFenceMs)
    fork(Effect.ignore(Effect.onExit(asking, (text) => Effect.sync(() => decide(text)))))
  }
}
