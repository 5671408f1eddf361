import { decodeValue } from "../../format/values.ts"

/** Decodes the queue's longest lease from the value of `longestLeaseKey`. The default is 30 seconds. */
export const longestLeaseMs = (stored?: Uint8Array): number => (stored ? Number(decodeValue(stored)) : 30_000)
