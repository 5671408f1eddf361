/**
 * Read-only access to a data directory before it is opened. Opening converts old files and redoes what a crash
 * interrupted, so a program that may refuse the directory peeks first. A peek makes the same checks as an open, and
 * changes no byte.
 */
import { allFamilies, type ColumnFamily, columnFamilies } from "./ColumnFamily.ts"
import type { ReadView } from "./Engine.ts"

/** Reads records from a directory that is not open. The methods throw EngineError. */
export interface Peek {
  readonly get: (cf: ColumnFamily, key: Uint8Array) => Uint8Array | undefined
  /**
   * Like `get`, for a record that never changes. After a crash this can be much cheaper, because a record found in the
   * file needs no lookup in the journal.
   */
  readonly getConstant: (cf: ColumnFamily, key: Uint8Array) => Uint8Array | undefined
  readonly isEmpty: () => boolean
}

/** The Peek of a directory that does not exist or has no data yet. */
export const emptyPeek: Peek = { get: () => undefined, getConstant: () => undefined, isEmpty: () => true }

export const peekOfView = (view: ReadView, hasRawFamilies: boolean): Peek => {
  const get: Peek["get"] = (cf, key) => view.get(cf, key)
  const isEmpty = () => {
    let hasRow = false
    const first = { start: new Uint8Array(), end: new Uint8Array(), limit: 1, keyOnly: true }
    for (const cf of hasRawFamilies ? allFamilies : columnFamilies) {
      view.scan(cf, first, () => {
        hasRow = true
        return false
      })
    }
    return !hasRow
  }
  return { get, getConstant: get, isEmpty }
}
