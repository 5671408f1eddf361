/**
 * Read-only access to a data directory before it is opened. Opening converts old files and redoes what a crash
 * interrupted, so a program that may refuse the directory peeks first. A peek makes the same checks as an open, and
 * changes no byte.
 */
import { allFamilies, type ColumnFamily, columnFamilies } from "./ColumnFamily.ts"
import type { ReadView } from "./Engine.ts"

/** Its methods throw EngineError. */
export interface Peek {
  readonly get: (cf: ColumnFamily, key: Uint8Array) => Uint8Array | undefined
  /** As `get`, for a record that never changes. That can be much cheaper after a crash. */
  readonly getConstant: (cf: ColumnFamily, key: Uint8Array) => Uint8Array | undefined
  readonly isEmpty: () => boolean
  /**
   * Throws `corrupt` if a record that was not found may have been lost to damage. Call it before a directory that lacks a
   * record is refused or taken for a new one.
   */
  readonly confirmAbsences?: () => void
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
