/**
 * Decides which failures end a writer. The writer retries all other failures, because an outage ends and an
 * administrator can repair credentials.
 */

import type { KvError } from "@reefkv/client"
import { Schema } from "effect"
import type { ArchiveError } from "../archive/Archive.ts"
import type { BackupError } from "../common/BackupError.ts"

/**
 * The error that ends a run of a writer, which must not append to the archive any more. For two reasons the writer then
 * starts a new run: `overtaken`, where another writer came first and this run has written nothing, and `damaged`, where
 * objects are missing.
 */
export class Fenced extends Schema.TaggedError<Fenced>()("Fenced", {
  reason: Schema.Literals(["overtaken", "damaged", "replaced", "refused", "lost-commits"]),
  message: Schema.String
}) {}

export type WriterError = ArchiveError | BackupError | Fenced | KvError

export const isFinal = (error: WriterError): boolean => {
  switch (error._tag) {
    case "Fenced":
      return true
    case "ArchiveError":
      return error.reason === "wrong-key" || error.reason === "unsupported" || error.reason === "invalid"
    case "KvError":
      return error.reason === "closed"
    case "BackupError":
      return false
  }
}
