/**
 * Lets a long scan wait for a slot (region/ScanSlots.ts) instead of failing with ServerIsBusy, which client-rust passes
 * on to the program. Source: `handle_region_error` in its request/plan.rs.
 */
import type { errorpb } from "@reefkv/wire"
import { type ScanSlots, scanWaitMsMax } from "../region/ScanSlots.ts"
import { type Fork, storeStopping } from "../region/SlicedReads.ts"
import type { RunForCaller, Runner } from "./Runner.ts"

/**
 * The fraction of the time until its deadline that a scan may wait. If it could wait until the deadline, every scan on
 * an overloaded store would start too late to finish.
 */
const waitShare = 0.5

/** When each request stops waiting. A request that also waits for reply memory runs again, and keeps its first limit. */
const waitEndsMs = new WeakMap<object, number>()

export const awaitingScanSlots =
  (run: Runner["run"], slots: ScanSlots, fork: Fork, monotonicMs: () => number): RunForCaller =>
  (command, request, deadlineMs, done, trace, reservation, caller) => {
    if (caller === undefined) return run(command, request, deadlineMs, done, trace, reservation)
    const onReply: typeof done = (response) => {
      const { regionError } = response as { readonly regionError?: errorpb.Error }
      if (!slots.mayWait(regionError, caller)) return done(response)
      const nowMs = monotonicMs()
      const waitMs = Math.min(caller.waitMsMax, deadlineMs === 0 ? scanWaitMsMax : (deadlineMs - nowMs) * waitShare)
      const endMs = waitEndsMs.get(request) ?? nowMs + waitMs
      waitEndsMs.set(request, endMs)
      if (nowMs >= endMs) return done(response)
      reservation?.release()
      const waiting = slots.wait(request, caller, endMs - nowMs, (how, leave) => {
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
