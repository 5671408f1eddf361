/** The kinds of keys that a database has. */
import { Schema } from "effect"

/** The two usual kinds: the keys of transactions, and raw keys. */
export const Kind = Schema.Literals(["txn", "raw"])
export type Kind = typeof Kind.Type

/** All that a backup can have, in the order of its files. `raw-lock` and `raw-write` are column families of raw keys. */
export const DataKind = Schema.Literals([...Kind.literals, "raw-lock", "raw-write", "etcd"])
export type DataKind = typeof DataKind.Type

export const isRaw = (kind: DataKind): boolean => kind.startsWith("raw")
