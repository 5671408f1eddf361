/** What the published declarations of `reefkv` need. The main entry would add the types of every protobuf message. */
export type { KvErrorCode } from "../errors/KvErrorCode.ts"
export type { KvErrorReason } from "../errors/KvErrorReason.ts"
export { shown, textOf } from "../text/shown.ts"
