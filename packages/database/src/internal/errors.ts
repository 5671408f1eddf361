/**
 * A small entry point for the worker thread of a node, which reports errors but does not load the rest of the library.
 */

export type { S3Credentials } from "../common/BackupCalls.ts"
export { codeOf } from "../common/codeOf.ts"
export type { KvErrorReason } from "../common/errors.ts"
