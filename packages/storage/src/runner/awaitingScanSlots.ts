/**
 * Lets a long scan wait for a slot (region/ScanSlots.ts) instead of failing with ServerIsBusy, which client-rust passes
 * on to the program. Source: `handle_region_error` in its request/plan.rs.
 */
import type { errorpb } from "@reefkv/wire"
import { type ScanSlots, scanWaitMsMax } from "../region/ScanSlots.ts"
import { type Fork, storeStopping } from "../region/SlicedReads.ts"
import type { RunForCaller, Runner } from "./Runner.ts"

export const awaitingScanSlots =
  (run: Runner["run"], slots: ScanSlots, fork: Fork, monotonicMs: () => number): RunForCaller =>
  (command, request, deadlineMs, done, trace, reservation, caller) => {
    if (caller === undefined) return run(command, request, deadlineMs, done, trace, reservation)
    let endMs = deadlineMs
    const onReply: typeof done = (response) => {
      const { regionError } = response as { readonly regionError?: errorpb.Error }
      if (!slots.mayWait(regionError, caller)) return done(response)
      endMs ||= monotonicMs() + scanWaitMsMax
      if (monotonicMs() >= endMs) return done(response)
      reservation?.release()
      const waiting = slots.wait(request, caller, endMs - monotonicMs(), (how, leave) => {
        if (how !== "ready") return done(how === "stopping" ? command.regionError(storeStopping()) : response)
        const onRetried: typeof done = (retried) => {
          leave()
          onReply(retried)
        }
        run(command, request, deadlineMs, onRetried, trace, reservation)
      })
      fork(waiting)
    }
    run(command, request, deadlineMs, onReply, trace, reservation)
  }
