/** The two kinds of keys: those of transactions, and raw ones. */
import { Schema } from "effect"

export const Kind = Schema.Literals(["txn", "raw"])
export type Kind = typeof Kind.Type
