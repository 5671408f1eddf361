/**
 * Runs a command again if there was no memory for its reply. The first attempt is discarded before the wait, and the next one
 * starts from the request. So it checks leadership, epoch and safe point again, and no snapshot is open during the wait.
 *
 * A plan that finds no memory must not write.
 */
import { regionError } from "@reefkv/wire"
import { noMemoryText, waitersText } from "@reefkv/wire/internal/replies"
import type { Runner } from "./Runner.ts"

const reasons = { late: noMemoryText, full: waitersText, closed: "the call has ended" } as const

/** A wait ends at most this long before the deadline, so that the client learns why it has had no answer. */
const answerMsMax = 500

export const withinReplyMemory =
  (run: Runner["run"], monotonicMs: () => number): Runner["run"] =>
  (command, request, deadlineMs, done, trace, reservation) => {
    if (reservation === undefined) return run(command, request, deadlineMs, done, trace)
    const onReply: typeof done = (response) => {
      if (!reservation.isShort) return done(response)
      const lastMs = deadlineMs - Math.min(answerMsMax, (deadlineMs - monotonicMs()) / 4)
      reservation.wait(
        (end) => {
          if (end === "ready") run(command, request, deadlineMs, onReply, trace, reservation)
          else done(command.regionError(regionError.serverIsBusy(reasons[end])))
        },
        () => deadlineMs !== 0 && monotonicMs() > lastMs
      )
    }
    run(command, request, deadlineMs, onReply, trace, reservation)
  }
