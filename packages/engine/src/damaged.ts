/** The errors for data whose checksum does not match. */
import type { ColumnFamily } from "./ColumnFamily.ts"
import { EngineError, rejoinAdvice } from "./EngineError.ts"

const hex = (bytes: Uint8Array): string => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex")

/** One value is corrupt. Only the region of this key is affected; the store continues. */
export const damagedRow = (cf: ColumnFamily, key: Uint8Array, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `the value of ${hex(key)} in ${cf} is corrupt: its checksum does not match`,
    cf,
    key: new Uint8Array(key),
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
/** Any data of the file may be unreadable. A store with other replicas does not continue with it. */
export const damagedFile = (what: string, path?: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    message: `${what} is corrupt, and other data of the file may be unreadable; ${rejoinAdvice}`,
    ...(path === undefined ? {} : { path })
  })
