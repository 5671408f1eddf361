/**
 * The types in the published declarations of `reefkv`. They must not refer to Effect, because users do not have it
 * installed.
 */
export type { Bytes } from "../contract/Bytes.ts"
export * from "../contract/options.ts"
export type { Presumption, TransactionOperations } from "../contract/TransactionOperations.ts"
