/**
 * Caches all rows of a column family, as long as the family is small. It is used for locks: every transactional read
 * looks for a lock, and there are few locks at any time, usually none. The answer "no lock" then needs no search in the
 * engine.
 *
 * If the rows are too many or too large, nothing is cached. The family is loaded again once so many rows have been
 * deleted that it may fit.
 */
import type { ColumnFamily } from "../ColumnFamily.ts"
import type { ReadView } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"
import type { WriteOp } from "../WriteBatch.ts"
import { latin1Key, owned } from "./latin1Key.ts"

const rowsMax = 4_096
/** The limit for all values together. Locks are small, but raw clients of API V1 can write anything to their family. */
const bytesMax = 4 * 1024 * 1024
const everything = { start: new Uint8Array(0), end: new Uint8Array(0) }

export class FewRows {
  private readonly cf: ColumnFamily
  private rows: Map<string, Uint8Array> | undefined
  private bytes = 0
  /** The number of rows that must be deleted before the family is read again. */
  private deletesLeft = 0

  constructor(cf: ColumnFamily) {
    this.cf = cf
  }

  /**
   * Returns all values by the text of their keys, and loads them from `view` if necessary. Returns undefined if the
   * family is too large to cache.
   */
  in(view: ReadView): ReadonlyMap<string, Uint8Array> | undefined {
    if (this.rows === undefined && this.deletesLeft === 0) this.load(view)
    return this.rows
  }

  /** Must be called for each change of the family, after it is visible. */
  onWrite(op: WriteOp): void {
    const { rows } = this
    if (op.type === "put") {
      if (rows === undefined) return
      const name = latin1Key(op.key)
      this.bytes += op.value.length - (rows.get(name)?.length ?? 0)
      rows.set(name, owned(op.value))
      if (rows.size > rowsMax || this.bytes > bytesMax) this.giveUp()
    } else if (op.type === "delete") {
      if (rows !== undefined && rows.size > 0) {
        const name = latin1Key(op.key)
        this.bytes -= rows.get(name)?.length ?? 0
        rows.delete(name)
      }
      if (this.deletesLeft > 0) this.deletesLeft--
    } else {
      this.rows = undefined
      this.deletesLeft = 0
    }
  }

  private load(view: ReadView): void {
    const rows = new Map<string, Uint8Array>()
    let bytes = 0
    try {
      view.scan(this.cf, { ...everything, limit: rowsMax + 1 }, (key, value) => {
        rows.set(latin1Key(key), value)
        bytes += value.length
        return bytes <= bytesMax
      })
    } catch (cause) {
      // Stop caching, because one corrupt row must not fail the reads of all other rows.
      if (!(cause instanceof EngineError && cause.reason === "corrupt")) throw cause
      this.giveUp()
      return
    }
    if (rows.size > rowsMax || bytes > bytesMax) {
      this.giveUp()
      return
    }
    this.rows = rows
    this.bytes = bytes
  }

  private giveUp(): void {
    this.rows = undefined
    this.deletesLeft = rowsMax
  }
}
