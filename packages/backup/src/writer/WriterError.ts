/** Which failures end a writer. It retries all others, because an outage ends and an operator can repair credentials. */
import type { ArchiveError } from "@reefkv/archive/internal"
import type { KvError } from "@reefkv/client"
import { Schema } from "effect"
import type { BackupError } from "../common/BackupError.ts"

/**
 * This run must not add to the archive. After `overtaken` the writer joins the archive again, because the run has written nothing.
 * It does so after `damaged` too, which means that objects are missing.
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
