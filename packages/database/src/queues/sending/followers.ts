/**
 * Decides what a send does whose id is in use. A *follower* is a message that was sent while a job with its id was
 * running. It waits until that job's message is done, dead or deleted.
 *
 * Invariant: after a send whose id `keepId` does not reserve, a job with that id starts later than the send, unless the
 * program deletes its message. A follower is not leased while another message has its id.
 *
 * A follower is stored as a delayed message that is due after the job's lease, and the id's claim names it as `next`:
 *
 *  - `QueueRows.forget` passes the claim on when the job's message ends, and makes the follower due.
 *  - A renewal of the job's lease delays the follower further.
 *  - A take that finds the follower due while the job's message exists, as during a retry, delays it again.
 *
 * A *replacement*, which `replace` sends, is never dropped, and only a call that asks for it deletes it. So it is not
 * stored as a follower, whose place `job.again` would take. It is stored as the successor of the running jobs: it has the
 * claim, which lists them as `earlier`, so their `again` sends nothing, also in 0.14. A take lets it wait while they run,
 * and deletes their retries when it starts. A job that would run again after the replacement's time deletes its own
 * message, because it could otherwise keep the replacement waiting forever. A consumer of 0.14 just starts it on time.
 *
 * A queue can still hold followers whose claim a consumer of 0.13 has rewritten or deleted. `mayStart` repairs that.
 */
import { attemptsOf, type IdClaim, isTaken, queueKeys, type Serial, serialOf, stateOf } from "../../format/messages.ts"
import { claimOf, isSame, type QueueRows, type Stored } from "../stored/QueueRows.ts"
import type { Caller } from "./jobContext.ts"

/** A follower is due this long after the job's lease, so that the job's own message is taken first after a crash. */
const afterLeaseMs = 1_000
/** How long a follower is delayed while the message before it is not running. */
const lookAgainMs = 30_000

/** How long a due replacement is delayed while a job with its id runs. */
const replacementWaitMs = 1_000

/** What a send has to do. */
export type Admission =
  | {
      readonly type: "add"
      readonly inherited?: Pick<IdClaim, "earlier" | "keepMs">
      readonly replacement?: { readonly replaced: boolean; readonly running: boolean }
    }
  | { readonly type: "follow"; readonly claim: IdClaim; readonly notBeforeMs: number }
  /** `waiting` is the message whose job will start later, and so makes the send unnecessary. */
  | { readonly type: "drop"; readonly waiting?: Stored | undefined }

/**
 * The most unfinished jobs that are remembered after they have passed their id on to a successor. `cancel` does not
 * find older jobs.
 */
const earlierMax = 100

/** A handler whose lease was lost may still run, and its success deletes the message. So it counts as running too. */
const mayBeRunning = ([key, message]: Stored): boolean => isTaken(key, message) || (message.interrupted ?? 0) > 0

const isUnstarted = (stored: Stored): boolean => attemptsOf(stored[1]) === 0 && !mayBeRunning(stored)

const followerOf = async (rows: QueueRows, claim: IdClaim): Promise<Stored | undefined> => {
  const found = claim.next && (await rows.peek(claim.next))
  return found && isUnstarted(found) ? found : undefined
}

const dueAfter = (job: Stored, nowMs: number): number =>
  stateOf(...job, nowMs) === "running" ? job[0][1] + afterLeaseMs : nowMs + lookAgainMs

const remove = async (rows: QueueRows, stored: Stored | undefined): Promise<void> => {
  if (stored === undefined) return
  await rows.messages.delete(...stored[0])
  await rows.forget([stored], "dropped")
}

/**
 * `caller` is the job that makes the call. The call sends a successor if the job's message has the id, and always
 * if `isAgain` says that the id is the job's own. Deletes the message whose place the successor takes.
 */
export const admit = async (
  rows: QueueRows,
  id: string,
  caller: Caller | undefined,
  isAgain: boolean
): Promise<Admission> => {
  const claim = await rows.claims.get(...queueKeys.id(id))
  if (claim === undefined) return { type: "add" }
  const sender = caller?.serial
  if (sender !== undefined && [claim.serial, ...(claim.ended ?? [])].some((serial) => isSame(serial, sender))) {
    await remove(rows, await followerOf(rows, claim))
    const earlier = claim.untilMs === undefined ? [claim.serial, ...(claim.earlier ?? [])].slice(0, earlierMax) : []
    return { type: "add", inherited: { ...claim, earlier } }
  }
  const nowMs = await rows.nowMs()
  if (claim.untilMs !== undefined) {
    const isReserved = nowMs < claim.untilMs
    if (!isReserved) return { type: "add" }
    // After `done`, another message has taken the id and has finished. Without `done`, the caller has lost its message
    // to another attempt, so its successor is a duplicate.
    return isAgain && caller?.hasCalledDone ? { type: "add", inherited: { ...claim, earlier: [] } } : { type: "drop" }
  }
  const holder = await rows.find(claim.serial)
  if (holder === undefined) return { type: "add" }
  const follower = await followerOf(rows, claim)
  const follow: Admission = { type: "follow", claim, notBeforeMs: dueAfter(holder, nowMs) }
  if (sender === undefined || !isAgain) {
    if (claim.keepMs !== undefined) return { type: "drop" }
    const waiting = follower ?? (mayBeRunning(holder) ? undefined : holder)
    return waiting === undefined ? follow : { type: "drop", waiting }
  }
  // A job has one successor at a time. One from before 0.14 lacks `isSuccessor`, so `earlier` is checked too.
  const hasSuccessor = holder[1].isSuccessor || follower?.[1].isSuccessor
  if (hasSuccessor || claim.earlier?.some((serial) => isSame(serial, sender))) return { type: "drop" }
  // The job has called `done` before `again`, and a send has taken the id in between.
  await remove(rows, follower)
  // `keepId` protects that message, unless it was kept during the job: `again` before `done` would have replaced it too.
  const isReserved = claim.keepMs !== undefined && holder[1].followsAtMs === undefined
  if (isReserved || !isUnstarted(holder)) return follow
  await remove(rows, holder)
  return { type: "add" }
}

/** Deletes those of the id's messages that are not running. `sender` is the job that replaces its own id. */
export const admitReplacement = async (
  rows: QueueRows,
  id: string,
  found: ReadonlyArray<Stored>,
  sender: Caller | undefined
): Promise<Admission> => {
  const nowMs = await rows.nowMs()
  const keepMs = sender && (await rows.claims.get(...queueKeys.id(id)))?.keepMs
  const isOwn = ([key]: Stored): boolean => sender !== undefined && isSame(serialOf(key), sender.serial)
  // The sender keeps its message even if its lease has ended, so that it can still call `done`.
  const jobs = found.filter((one) => (isOwn(one) ? isTaken(...one) : stateOf(...one, nowMs) === "running"))
  for (const one of found) if (!jobs.includes(one)) await remove(rows, one)
  return {
    type: "add",
    inherited: { earlier: jobs.slice(0, earlierMax).map(([key]) => serialOf(key)), ...(keepMs && { keepMs }) },
    replacement: { replaced: jobs.length < found.length, running: !jobs.every(isOwn) }
  }
}

/** Like `mayStart`, for a replacement that was sent while the jobs `earlier` ran. */
const mayReplace = async (rows: QueueRows, stored: Stored, earlier: ReadonlyArray<Serial>): Promise<boolean> => {
  const laterMs = (await rows.nowMs()) + replacementWaitMs
  const jobs = await Promise.all(earlier.map((serial) => rows.peek(serial)))
  // A retry that is due must stay, because this take may have chosen it too.
  if (jobs.some((job) => job !== undefined && (isTaken(...job) || job[0][1] < laterMs))) {
    await rows.move(stored, laterMs)
    return false
  }
  for (const job of jobs) await remove(rows, job)
  return true
}

/** Deletes a message that its job has just put back for a retry or a postponement, if its replacement is due by then. */
export const dropIfReplaced = async (rows: QueueRows, [key, { id }]: Stored): Promise<void> => {
  const claim = id === undefined ? undefined : await rows.claims.get(...queueKeys.id(id))
  if (!claim?.earlier?.some((serial) => isSame(serial, serialOf(key)))) return
  // Unlike a replacement, a successor has no `followsAtMs`.
  const replacedAtMs = (await rows.peek(claim.serial))?.[1].followsAtMs
  if (replacedAtMs !== undefined && replacedAtMs <= key[1]) await remove(rows, await rows.peek(serialOf(key)))
}

/** Keeps the follower of a job from becoming due during the lease that the job has just renewed. */
export const delayFollower = async (rows: QueueRows, job: Stored): Promise<void> => {
  const { id } = job[1]
  const claim = id === undefined ? undefined : await rows.claims.get(...queueKeys.id(id))
  const follower = claim && (await followerOf(rows, claim))
  const dueMs = dueAfter(job, await rows.nowMs())
  if (follower !== undefined && follower[0][1] < dueMs) await rows.move(follower, dueMs)
}

/**
 * Returns whether a take may lease a due message that was sent as a follower. Otherwise it delays the message again, or
 * deletes it. Each change also writes the claim, in order to conflict with the end of the job before it.
 */
export const mayStart = async (rows: QueueRows, stored: Stored): Promise<boolean> => {
  const [key, message] = stored
  if (message.id === undefined || !isUnstarted(stored)) return true
  const [row, serial, nowMs] = [queueKeys.id(message.id), serialOf(key), await rows.nowMs()]
  const claim = await rows.claims.get(...row)
  const holders = claim === undefined ? [] : [claim.serial, ...(claim.earlier ?? [])]
  if (claim?.earlier !== undefined && isSame(claim.serial, serial)) return mayReplace(rows, stored, claim.earlier)
  if (holders.some((one) => isSame(one, serial))) return true
  const job = (await Promise.all(holders.map((one) => rows.peek(one)))).find((found) => found !== undefined)
  if (claim === undefined || (job === undefined && nowMs >= (claim.untilMs ?? 0))) {
    // A consumer of 0.13 has ended the job, and has deleted the claim.
    await rows.claims.put(row, claimOf(stored))
    return true
  }
  const next = await followerOf(rows, claim)
  if (job === undefined || claim.next === undefined || (next !== undefined && !isSame(serialOf(next[0]), serial))) {
    // While 0.13 had forgotten this follower, a later message was sent with its id. That message takes its place.
    await rows.claims.put(row, claim)
    await remove(rows, stored)
    return false
  }
  await rows.claims.put(row, { ...claim, next: serial })
  await rows.move(stored, dueAfter(job, nowMs))
  return false
}
