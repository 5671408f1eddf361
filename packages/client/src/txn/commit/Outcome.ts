/** The results of a commit and of its steps. Inside a step, the error channel only carries failures. */
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { mayBeApplied } from "../../routing/callErrors.ts"

/** All writes are visible. */
export interface Committed {
  readonly type: "Committed"
}
/** No write is visible, or ever will be. The client runs the transaction again. */
export interface Conflict {
  readonly type: "Conflict"
  readonly error: KvError
}
/** No write is visible, or ever will be. The call fails. */
export interface Failed {
  readonly type: "Failed"
  readonly error: KvError
}
/** Either all writes are visible or none, and the client cannot find out which. The call fails. */
interface Undetermined {
  readonly type: "Undetermined"
  readonly error: KvError
}
export type Outcome = Committed | Conflict | Failed | Undetermined

/** An outcome after a prewrite was sent. `ending` selects the row of the table in cleanUp.ts. */
export type Decision = CommitDecision | AbortDecision | (Undetermined & { readonly ending: "unknown" })
export interface CommitDecision extends Committed {
  readonly ending: "onePhase" | "asyncCommit" | "primaryCommitted" | "committedAfterDoubt"
  readonly commitTs: bigint
}
export type AbortDecision = (Conflict | Failed) & {
  readonly ending: "prewriteRefused" | "prewriteUnconfirmed" | "secondPhaseAborted" | "failedAfterLostReply"
}

export const committed: Committed = { type: "Committed" }
export const conflict = (error: KvError): Conflict => ({ type: "Conflict", error })
export const failed = (error: KvError): Failed => ({ type: "Failed", error })
export const undetermined = (error: KvError): Decision => ({ type: "Undetermined", ending: "unknown", error })

/**
 * Adds "nothing was written" to a request's error. Use it only when the transaction can no longer commit, which the
 * request itself cannot know.
 */
export const notCommitted = (error: KvError): KvError => {
  const { cause, code, keyHex, message, reason } = error
  if (keyHex !== undefined || message.includes(nothingWritten)) return error
  return new KvError({ reason, code, message: `${message}${nothingWritten}`, cause })
}

/** Converts a request's error to the error of an undetermined transaction. */
export const outcomeUnknown = ({ code, message }: KvError): KvError => {
  // Remove the claim that nothing was written. It holds for the failed request, but an earlier request may have
  // written.
  const why = message.replaceAll(nothingWritten, "").replace(`; ${mayBeApplied}`, "")
  return new KvError({
    reason: "undetermined",
    code,
    message: `transaction: the outcome is unknown (${why}); ${mayBeApplied}`
  })
}

/** Creates the error for a deadline that has passed before the commit request was sent. */
export const timeIsOver = (): KvError =>
  new KvError({
    reason: "deadline",
    message: `transaction: timed out before the commit${nothingWritten}. Raise timeoutMs`
  })
