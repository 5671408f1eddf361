/**
 * A small entry point for the worker thread of a node, which reports errors but does not load the rest of the library.
 */

export type { S3Credentials } from "../database/BackupCalls.ts"
export { codeOf } from "../errors/codeOf.ts"
export type { KvErrorReason } from "../errors/errors.ts"
