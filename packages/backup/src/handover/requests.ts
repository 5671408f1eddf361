/**
 * A standby asks whether the holder is alive by creating a small object. All requests of one handover round use the same
 * object name.
 */

import { Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { createOrRecognize } from "../archive/createOrRecognize.ts"
import type { LogHead } from "../log/LogObject.ts"

/**
 * Makes a database's rank. Ranks sort in the order in which the databases were opened: first by the number of the last
 * log object, and by the wall clock only if the log has not grown in between.
 */
export const rankOf = (lastNumber: number, openedMs: number, chance: number): string =>
  [lastNumber, openedMs, chance * 1e9].map((part) => String(Math.floor(part)).padStart(14, "0")).join("-")

/** Sorts before the rank of every database. It is also the content of every request. */
export const lowestRank = "0"

export const requestName = ({ holder, log, number }: LogHead): string => `handover/${log}-${holder?.turn ?? number}`

/**
 * Sends a request. If another request of this round exists already, the holder answers that request. The answer begins
 * a new handover round, in which this sender asks again.
 */
export const sendRequest = (archive: Archive, last: LogHead) =>
  createOrRecognize(archive, requestName(last), new TextEncoder().encode(lowestRank))

/** True if the current round has a request, even one with another encryption key. */
export const hasRequest = (archive: Archive, last: LogHead) =>
  Effect.catchIf(
    hasObject(archive, requestName(last)),
    ({ reason }) => reason === "wrong-key" || reason === "damaged",
    () => Effect.succeed(true)
  )

/** Deletes an answered request. A failure is only logged, because an answered request is never read again. */
export const removeRequest = (archive: Archive, asked: LogHead) =>
  Effect.catch(archive.delete(requestName(asked)), ({ message }) =>
    Effect.logDebug(`an answered request was not deleted: ${message}`)
  )

/** True if the object exists. This costs one GET, whose body is not read. */
export const hasObject = (archive: Archive, name: string) =>
  Effect.scoped(Effect.map(archive.read(name), (found) => found !== undefined))
