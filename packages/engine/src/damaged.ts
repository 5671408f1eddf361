/** The errors for data whose checksum does not match. */
import { failedReadAdvice } from "@reefkv/base"
import type { ColumnFamily } from "./ColumnFamily.ts"
import type { KeyRange } from "./Engine.ts"
import { EngineError, rejoinAdvice } from "./EngineError.ts"

const rowsOf = (cf: ColumnFamily, { end, start }: KeyRange): string =>
  `the rows from ${start.length === 0 ? "the first key" : start.toHex()} to ${end.length === 0 ? "the last key" : end.toHex()} in ${cf}`

/** One value is corrupt. Only the region of this key is affected; the store continues. */
export const damagedRow = (cf: ColumnFamily, key: Uint8Array, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `the value of ${key.toHex()} in ${cf} is corrupt: its checksum does not match`,
    cf,
    key: new Uint8Array(key),
    ...(path === undefined ? {} : { path })
  })
/** The rows in a range are not those that were written. `cause` says which check has failed. */
export const damagedRange = (cf: ColumnFamily, range: KeyRange, cause: string, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `the disk has lost or damaged a write: ${rowsOf(cf, range)} do not match their checksums (${cause}), so rows may be missing or outdated`,
    cf,
    range,
    ...(path === undefined ? {} : { path })
  })
/** The rows in a range could not be read. `cause` is the error of the database library. */
export const unreadableRange = (cf: ColumnFamily, range: KeyRange, cause: string, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${rowsOf(cf, range)} cannot be read (${cause}); ${failedReadAdvice}`,
    cf,
    range,
    isUnreadable: true,
    ...(path === undefined ? {} : { path })
  })
/** Log or state of one group is corrupt. */
export const damagedGroup = (groupId: number, what: string, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${what} of group ${groupId} is corrupt: its checksum does not match`,
    groupId,
    ...(path === undefined ? {} : { path })
  })
/**
 * The error for corruption that may make any data of the file unreadable. The store then stops, unless a region depends
 * on the store, for example because the store holds the region's only voter.
 */
export const damagedFile = (what: string, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${what} is corrupt, and other data of the file may be unreadable; ${rejoinAdvice}`,
    ...(path === undefined ? {} : { path })
  })
