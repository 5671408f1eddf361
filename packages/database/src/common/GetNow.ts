import type { FoundNow } from "@reefkv/client/facade"

/** Reads the same as a snapshot's `get`, within the call. Undefined: not possible now. */
export type GetNow = (key: Uint8Array) => FoundNow | undefined
