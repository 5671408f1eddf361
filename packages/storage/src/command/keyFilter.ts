/**
 * Applies the client's access rights to requests such as ResolveLock, whose keys are only known while they run. See
 * `Needs.showOnly`.
 *
 * The filter is a property of the request, so that a copy such as the one made by `withExactId` keeps it. The filter is
 * not serialized, so a filtered request must not be forwarded to another store.
 */
import type { LockRecord } from "../mvcc/LockRecord.ts"
import type { CommandRequest } from "./Command.ts"

/**
 * Returns true if the request may access the key, which is in the form of requests. `lock` is the lock that the request
 * would resolve at that key.
 */
export type KeyFilter = (key: Uint8Array, lock?: LockRecord) => boolean

const property: unique symbol = Symbol("keyFilter")
type Filtered = CommandRequest & { [property]?: KeyFilter }

export const setKeyFilter = (request: Filtered, filter: KeyFilter): void => {
  request[property] = filter
}

/** Returns the request's filter, or undefined if the request may access every key. */
export const keyFilterOf = (request: Filtered): KeyFilter | undefined => request[property]
