/**
 * Runs a command again if there was no memory for its reply. The first attempt is discarded before the wait, and the next one
 * starts from the request. So it checks leadership, epoch and safe point again, and no snapshot is open during the wait.
 *
 * A plan that finds no memory must not write.
 */
import { type errorpb, regionError } from "@reefkv/wire"
import { type WaitEnd, waitersText } from "@reefkv/wire/internal/replies"
import type { Runner } from "./Runner.ts"

const errorOf = (end: WaitEnd): errorpb.Error =>
  end === "late"
    ? regionError.deadlineExceeded()
    : regionError.serverIsBusy(end === "full" ? waitersText : "the call has ended")

export const withinReplyMemory =
  (run: Runner["run"], monotonicMs: () => number): Runner["run"] =>
  (command, request, deadlineMs, done, trace, reservation) => {
    if (reservation === undefined) return run(command, request, deadlineMs, done, trace)
    const onReply: typeof done = (response) => {
      if (!reservation.isShort) return done(response)
      reservation.wait(
        (end) => {
          if (end === "ready") run(command, request, deadlineMs, onReply, trace, reservation)
          else done(command.regionError(errorOf(end)))
        },
        () => deadlineMs !== 0 && monotonicMs() > deadlineMs
      )
    }
    run(command, request, deadlineMs, onReply, trace, reservation)
  }
