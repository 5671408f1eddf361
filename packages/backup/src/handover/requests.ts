/**
 * A standby requests the archive from its holder by creating a small object that contains the standby's rank. All
 * requests of one handover round use the same object name.
 */
import { type Archive, createOrRecognize, encryptionBytes, readWhole } from "@reefkv/archive/internal"
import { Effect, Stream } from "effect"
import type { LogHead } from "../log/LogObject.ts"
import { logName } from "../log/readLog.ts"

/**
 * Makes a database's rank. Ranks sort in the order in which the databases were opened: first by the number of the last
 * log object, and by the wall clock only if the log has not grown in between.
 */
export const rankOf = (lastNumber: number, openedMs: number, chance: number): string =>
  [lastNumber, openedMs, chance * 1e9].map((part) => String(Math.floor(part)).padStart(14, "0")).join("-")

/** A rank that every holder declines. It is used to check whether the holder is alive. */
export const lowestRank = "0"

export const requestName = ({ holder, log, number }: LogHead): string => `handover/${log}-${holder?.turn ?? number}`

/**
 * Sends a request. If another request of this round exists already, the holder answers that request. The answer begins
 * a new handover round, in which this sender asks again.
 */
export const sendRequest = (archive: Archive, last: LogHead, rank: string) =>
  createOrRecognize(archive, requestName(last), new TextEncoder().encode(rank))

/**
 * Guesses the rank of a request that cannot be decrypted, which comes from a deploy that rotates the encryption key. If
 * the object's size fits `lowestRank`, that is its rank. Otherwise it ranks just above the holder.
 */
const rankBySize = (archive: Archive, last: LogHead) =>
  Effect.map(Stream.runCollect(archive.list(requestName(last), { limit: 1 })), ([found]) =>
    [0, encryptionBytes].some((added) => found?.bytes === lowestRank.length + added)
      ? lowestRank
      : `${last.holder?.rank}+`
  )

/** Returns the rank in the current round's request, or undefined if there is no request. */
export const readRequest = (archive: Archive, last: LogHead) =>
  readWhole(archive, requestName(last)).pipe(
    Effect.map((bytes) => bytes && new TextDecoder().decode(bytes)),
    Effect.catchIf(
      ({ reason }) => reason === "wrong-key" || reason === "damaged",
      () => rankBySize(archive, last)
    )
  )

/** Deletes an answered request. A failure is only logged, because an answered request is never read again. */
export const removeRequest = (archive: Archive, asked: LogHead) =>
  Effect.catch(archive.delete(requestName(asked)), ({ message }) =>
    Effect.logDebug(`an answered request was not deleted: ${message}`)
  )

/** True if the log object exists. This costs one GET, whose body is not read. */
export const hasLogObject = (archive: Archive, number: number) =>
  Effect.scoped(Effect.map(archive.read(logName(number)), (found) => found !== undefined))
