/** The only events and errors that are no failures. */
import { collectedAt } from "./ApplicationProcess.ts"
import { plannedFailure } from "./app/jobCalls.ts"

export const isPlanned = ({ error, field, message, queue, type }) => {
  if (type === "job-failed" || type === "job-dead") return error.message === plannedFailure || queue === "imports"
  // Most lives begin with the directory of an earlier release.
  if (type === "upgrade-progress") return true
  // Only this queue has messages that end their process.
  if (type === "job-suspected") return queue === "imports"
  // A new version can search before its first write has added the index.
  if (type === "index-unused" && message.includes("until a write")) return true
  // Version 3 has no index on `town` until the upgrade, and the older ones have none on `city` after `dropIndex`.
  return type === "indexes-filled" || (type === "index-unused" && ["town", "city"].includes(field))
}

/**
 * On a busy machine, a takeover or a call can take longer than the test's short leases and history. The lease then ends, and the call is
 * refused without a write. The model holds all the same.
 */
export const isStall = ({ error, work }, historyMs: number) => {
  const isLate = ["deadline", "unavailable", "undetermined"].includes(error?.reason)
  if (isLate && work?.startsWith("renewing the lease")) return true
  if (error?.message.endsWith("another consumer has taken the message")) return true
  return Date.now() - (collectedAt(error) ?? Date.now()) > historyMs
}

/** More stalls than this in one life are no accident. */
export const stallsMax = 20
