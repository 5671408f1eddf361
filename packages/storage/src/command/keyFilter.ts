/**
 * Limits a request that finds its keys as it runs to those for which its client has the right: `Needs.showOnly`.
 *
 * The filter is a property of the request, so that a copy such as that of `withExactId` keeps it. It is not encoded, so
 * such a request must not be sent to another store.
 */
import type { LockRecord } from "../mvcc/LockRecord.ts"
import type { CommandRequest } from "./Command.ts"

/** Takes a key in the form of requests, and the lock that the request would end there. */
export type KeyFilter = (key: Uint8Array, lock?: LockRecord) => boolean

const property: unique symbol = Symbol("keyFilter")
type Filtered = CommandRequest & { [property]?: KeyFilter }

export const setKeyFilter = (request: Filtered, filter: KeyFilter): void => {
  request[property] = filter
}

/** Undefined: the request has all keys. */
export const keyFilterOf = (request: Filtered): KeyFilter | undefined => request[property]
