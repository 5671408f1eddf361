/**
 * The errors of an engine or a Raft log, which come from the disk, a file or another process. Reads throw them, and
 * writes fail with them in Effect's error channel.
 */

import { failedReadAdvice } from "@reefkv/base"
import { Data, Schema } from "effect"
import type { ColumnFamily } from "./ColumnFamily.ts"

/** The cause of a failure. If opening fails, the files are left unchanged. */
export const EngineErrorReason = /* @__PURE__ */ Schema.Literals([
  /**
   * Stored data does not match its checksum. The other fields of the error say what is lost:
   *
   * - `cf` and `key`: one value.
   * - `cf` and `range`: any row in that range.
   * - `cf` alone: some of the rows that the read has visited.
   * - `groupId`: the log or state of one group.
   * - None of these: no data in the file can be trusted.
   */
  "corrupt",
  /** The file was written by a newer version of this software. */
  "newer-version",
  /** The directory was written by a version that this one cannot read any more. */
  "older-version",
  /** The directory belongs to another store or cluster. */
  "other-store",
  /** The directory was written by another engine. */
  "other-engine",
  /** A running process has the file open. */
  "locked",
  /** No space left on the device. */
  "disk-full",
  /** The file or directory does not allow writing. */
  "read-only",
  /** The engine, log or snapshot is closed. */
  "closed",
  /** Any other failure of the disk or the database library. */
  "io"
])
export type EngineErrorReason = typeof EngineErrorReason.Type

const salvageAdvice =
  "restore a backup, or copy what is readable with `reefkv ctl --data DIR salvage NEW_DIR`. Keep the damaged directory"

const rejoinLead =
  "restore the store from its peers: if every region has a quorum without it, start it with a new directory. If it has no peers, "
const onlyCopyLead = "the store has no other replica, so "

/**
 * The advice for a corrupt store. An engine does not know whether the store has other replicas, so the advice covers
 * both cases.
 */
export const rejoinAdvice = rejoinLead + salvageAdvice

/** The text that precedes the advice for a corrupt store if the error has `isUnreadable` set. */
export const restartAdvice = `${failedReadAdvice}. If the error returns, `

/**
 * True if `ctl salvage` can read this engine's files. Also true for a store that does not name its engine, so that its
 * advice mentions the command.
 */
export const isSalvageable = (kind: string | undefined): boolean => !kind || kind === "sqlite" || kind === "rocksdb"

/**
 * Removes the advice to run `ctl salvage` from a message if that command cannot read this engine. The message may
 * contain that advice even then, because the store's Raft log may be on SQLite.
 */
export const adviceForEngine = (message: string, kind: string | undefined): string =>
  isSalvageable(kind) ? message : withoutSalvageAdvice(message)

export const withoutSalvageAdvice = (message: string): string =>
  message.replaceAll(salvageAdvice, "restore a backup. If the store has a directory, keep it")

/**
 * Replaces the advice to restore from peers, if the message contains it, with a note that the store has no other
 * replica.
 */
export const asOnlyCopy = (message: string): string => message.replace(rejoinLead, onlyCopyLead)

/** Adapts the message of a corruption error for a store that is known to have no other replica. */
export const withOnlyCopyAdvice = (message: string, kind: string | undefined): string =>
  adviceForEngine(
    message.includes(rejoinLead) ? asOnlyCopy(message) : `${message}; ${onlyCopyLead}${salvageAdvice}`,
    kind
  )

export class EngineError extends Data.TaggedError("EngineError")<{
  readonly reason: EngineErrorReason
  /** Says what was expected, what was found, and what to do. */
  readonly message: string
  /** The directory or file, if there is one. */
  readonly path?: string | undefined
  /** Column family and key of the corrupt value, if only that value is lost. */
  readonly cf?: ColumnFamily | undefined
  readonly key?: Uint8Array | undefined
  /** With `cf`: the keys `[start, end)` whose rows differ from what was written. An empty `end` is +∞. */
  readonly range?: { readonly start: Uint8Array; readonly end: Uint8Array } | undefined
  /** The group whose log or state is corrupt, if only that is lost. */
  readonly groupId?: number | undefined
  /**
   * With "corrupt": the database library could not read or parse a page, so nothing was compared. A failed read of a healthy
   * disk looks the same, so this alone proves no damage, and a later check that passes disproves it.
   */
  readonly isUnreadable?: boolean | undefined
  /**
   * True if `checkPages` has found this error. That check also reads pages without rows, so only another `checkPages`
   * can disprove the error.
   */
  readonly isOfPageCheck?: boolean | undefined
  readonly cause?: unknown
}> {}

/** Returns the corruption error that is `error` itself or one of its causes, if there is one. */
const corruptionIn = (error: unknown): EngineError | undefined => {
  if (error instanceof EngineError) return isCorruption(error) ? error : undefined
  return error instanceof Error ? corruptionIn(error.cause) : undefined
}

/**
 * Adds recovery advice to the message of a corruption error that stops a store or a process. An error about one row or
 * range has no advice of its own, because it usually halts only one replica. The default advice applies to every
 * engine, and to a scheduler.
 */
export const withFinalAdvice = (
  message: string,
  error: unknown,
  advice = `${rejoinLead}see docs/guide/recovery.md, "Repair damaged files"`
): string => {
  const corruption = corruptionIn(error)
  if (corruption === undefined || message.includes(rejoinLead) || message.includes(onlyCopyLead)) return message
  if (message.endsWith(failedReadAdvice)) return `${message}. If the error returns, ${advice}`
  return `${message}; ${corruption.isUnreadable ? restartAdvice : ""}${advice}`
}

/** Returns the error with the recovery advice that suits this engine. Use it for an error that stops the store. */
export const errorForEngine = (error: EngineError, kind: string | undefined): EngineError => {
  const message = adviceForEngine(withFinalAdvice(error.message, error, rejoinAdvice), kind)
  if (message === error.message) return error
  const { cause, cf, groupId, isUnreadable, key, path, range, reason } = error
  return new EngineError({ reason, message, path, cf, key, range, groupId, isUnreadable, cause })
}

export const closedError = (what: string, path?: string): EngineError =>
  new EngineError({ reason: "closed", message: `the ${what} is closed`, path })

export const isCorruption = (error: unknown): error is EngineError & { readonly reason: "corrupt" } =>
  error instanceof EngineError && error.reason === "corrupt"
