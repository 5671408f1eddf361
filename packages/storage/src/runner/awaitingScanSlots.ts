/**
 * Lets a long scan wait for a slot (region/ScanSlots.ts) instead of failing with ServerIsBusy, which client-rust passes
 * on to the program. Source: `handle_region_error` in its request/plan.rs.
 */
import type { errorpb } from "@reefkv/wire"
import type { ClientCall, Done } from "../command/ClientCall.ts"
import type { CommandRequest } from "../command/Command.ts"
import { type ScanCaller, type ScanSlots, scanWaitMsMax } from "../region/ScanSlots.ts"
import { type Fork, storeStopping } from "../region/SlicedReads.ts"

/**
 * The fraction of the time until its deadline that a scan may wait. If it could wait until the deadline, every scan on
 * an overloaded store would start too late to finish.
 */
const waitShare = 0.5

/** Returns the callback for the reply. It calls `runAgain` once a scan that has found no slot has one. */
export const awaitingScanSlots = <Request extends CommandRequest, Response>(
  { command, deadlineMs, options, request }: ClientCall<Request, Response>,
  caller: ScanCaller,
  done: Done<Response>,
  runAgain: (onRetried: Done<Response>) => void,
  { fork, monotonicMs, slots }: { readonly slots: ScanSlots; readonly fork: Fork; readonly monotonicMs: () => number }
): Done<Response> => {
  /** When the request stops waiting. A request that also waits for reply memory runs again, and keeps its first limit. */
  let endMs: number | undefined
  const onReply: Done<Response> = (response) => {
    const { regionError } = response as { readonly regionError?: errorpb.Error }
    if (!slots.mayWait(regionError, caller)) return done(response)
    const nowMs = monotonicMs()
    endMs ??= nowMs + Math.min(caller.waitMsMax, deadlineMs === 0 ? scanWaitMsMax : (deadlineMs - nowMs) * waitShare)
    if (nowMs >= endMs) return done(response)
    options?.reservation?.release()
    const waiting = slots.wait(request, caller, endMs - nowMs, (how, leave) => {
      if (how !== "ready") return done(how === "stopping" ? command.regionError(storeStopping()) : response)
      runAgain((retried) => {
        leave()
        onReply(retried)
      })
    })
    fork(waiting)
  }
  return onReply
}
