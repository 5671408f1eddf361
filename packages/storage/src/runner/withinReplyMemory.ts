/**
 * Retries a command if there was no memory for its reply. The first attempt is discarded before the wait for memory,
 * and the retry starts again from the request. So the retry checks leadership, epoch and safe point again, and no
 * snapshot is open during the wait.
 *
 * A plan that fails to reserve memory must not write.
 */
import { regionError } from "@reefkv/wire"
import { noMemoryText, waitersText } from "@reefkv/wire/internal/replies"
import type { RunForCaller } from "./Runner.ts"

const reasons = { late: noMemoryText, full: waitersText, closed: "the call has ended" } as const

/**
 * A wait for memory ends up to this long before the deadline, so that the client gets the reason instead of a timeout.
 */
const answerMsMax = 500

export const withinReplyMemory =
  (run: RunForCaller, monotonicMs: () => number): RunForCaller =>
  (command, request, deadlineMs, done, trace, reservation, caller) => {
    if (reservation === undefined) return run(command, request, deadlineMs, done, trace, undefined, caller)
    const onReply: typeof done = (response) => {
      if (!reservation.isShort) return done(response)
      const lastMs = deadlineMs - Math.min(answerMsMax, (deadlineMs - monotonicMs()) / 4)
      reservation.wait(
        (end) => {
          if (end === "ready") run(command, request, deadlineMs, onReply, trace, reservation, caller)
          else done(command.regionError(regionError.serverIsBusy(reasons[end])))
        },
        () => deadlineMs !== 0 && monotonicMs() > lastMs
      )
    }
    run(command, request, deadlineMs, onReply, trace, reservation, caller)
  }
