/** The kinds of keys that a database has. */
import { Schema } from "effect"

/** The two usual kinds: the keys of transactions, and raw keys. */
export const Kind = Schema.Literals(["txn", "raw"])
export type Kind = typeof Kind.Type

/**
 * All kinds of keys that a backup can contain, in the order of its files. `raw-lock` and `raw-write` are the raw keys
 * in the column families `lock` and `write`.
 */
export const DataKind = Schema.Literals([...Kind.literals, "raw-lock", "raw-write", "etcd"])
export type DataKind = typeof DataKind.Type

export const isRaw = (kind: DataKind): boolean => kind.startsWith("raw")
