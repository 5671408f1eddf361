/** A request for the archive is a small object with the rank of its sender. Each handover round has one name for it. */
import { type Archive, createOrRecognize, encryptionBytes, readWhole } from "@reefkv/archive/internal"
import { Effect, Stream } from "effect"
import type { LogHead } from "../log/LogObject.ts"
import { logName } from "../log/readLog.ts"

/** Ranks sort in the order in which the databases were opened. The clock decides only if the log has not grown in between. */
export const rankOf = (lastNumber: number, openedMs: number, chance: number): string =>
  [lastNumber, openedMs, chance * 1e9].map((part) => String(Math.floor(part)).padStart(14, "0")).join("-")

/** Every holder declines a request with this rank, and so shows that it lives. */
export const lowestRank = "0"

export const requestName = ({ holder, log, number }: LogHead): string => `handover/${log}-${holder?.turn ?? number}`

/** If the name is taken, the holder answers the other request. That begins a new handover round, in which the sender asks again. */
export const sendRequest = (archive: Archive, last: LogHead, rank: string) =>
  createOrRecognize(archive, requestName(last), new TextEncoder().encode(rank))

/** A request with an unknown key is from a deploy that rotates the key. It ranks just above the holder, unless it has the lowest rank's size. */
const rankBySize = (archive: Archive, last: LogHead) =>
  Effect.map(Stream.runCollect(archive.list(requestName(last), { limit: 1 })), ([found]) =>
    [0, encryptionBytes].some((added) => found?.bytes === lowestRank.length + added)
      ? lowestRank
      : `${last.holder?.rank}+`
  )

/** Returns the sender's rank. */
export const readRequest = (archive: Archive, last: LogHead) =>
  readWhole(archive, requestName(last)).pipe(
    Effect.map((bytes) => bytes && new TextDecoder().decode(bytes)),
    Effect.catchIf(
      ({ reason }) => reason === "wrong-key" || reason === "damaged",
      () => rankBySize(archive, last)
    )
  )

/** An answered request is never read again, so it may stay. */
export const removeRequest = (archive: Archive, asked: LogHead) =>
  Effect.catch(archive.delete(requestName(asked)), ({ message }) =>
    Effect.logDebug(`an answered request was not deleted: ${message}`)
  )

/** One GET, whose body is not read. */
export const hasLogObject = (archive: Archive, number: number) =>
  Effect.scoped(Effect.map(archive.read(logName(number)), (found) => found !== undefined))
