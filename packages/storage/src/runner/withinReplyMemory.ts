/**
 * Retries a command if there was no memory for its reply. The first attempt is discarded before the wait for memory,
 * and the retry starts again from the request. So the retry checks leadership, epoch and safe point again, and no
 * snapshot is open during the wait.
 *
 * A plan that fails to reserve memory must not write.
 */
import { noMemoryText, type Reservation, regionError, waitersText } from "@reefkv/wire"
import type { ClientCall, Done } from "../command/ClientCall.ts"
import type { CommandRequest } from "../command/Command.ts"

const reasons = { late: noMemoryText, full: waitersText, closed: "the call has ended" } as const

/**
 * A wait for memory ends up to this long before the deadline, so that the client gets the reason instead of a timeout.
 */
const answerMsMax = 500

/** Returns the callback for the reply. It calls `runAgain` once there is memory for a reply that lacked it. */
export const withinReplyMemory =
  <Request extends CommandRequest, Response>(
    { command, deadlineMs }: ClientCall<Request, Response>,
    reservation: Reservation,
    done: Done<Response>,
    runAgain: () => void,
    monotonicMs: () => number
  ): Done<Response> =>
  (response) => {
    if (!reservation.isShort) return done(response)
    const lastMs = deadlineMs - Math.min(answerMsMax, (deadlineMs - monotonicMs()) / 4)
    reservation.wait(
      (end) => {
        if (end === "ready") runAgain()
        else done(command.regionError(regionError.serverIsBusy(reasons[end])))
      },
      () => deadlineMs !== 0 && monotonicMs() > lastMs
    )
  }
