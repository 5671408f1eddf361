/**
 * Compares one page of rows with their index entries, within one transaction. A repair writes only index entries. It is
 * safe beside other writers: a concurrent write that changes whether an entry should exist also writes that entry, so
 * one of the two transactions conflicts and is retried.
 */
import { equalBytes, startsWith } from "@reefkv/wire"
import { addConstant, type DefaultedField, lacksField } from "../../format/gaps.ts"
import { type Index, newEntriesOf, storedEntriesOf } from "../../format/indexEntries.ts"
import { fieldsOfIndex, plainNameOf } from "../../format/indexPaths.ts"
import { unpackKey } from "../../format/key.ts"
import {
  decodeRow,
  expiryKey,
  gapsOf,
  indexOf,
  join,
  keyBytesMax,
  type Range,
  type Row,
  rowsOf
} from "../../format/layout.ts"
import { isLiteralInShape, withoutGuards } from "../../format/pathsInShape.ts"
import { whyUnknownShape } from "../../format/shapeVersion.ts"
import { decodeValue } from "../../format/values.ts"
import { unlessForeign } from "../browse/storedRow.ts"
import type { IndexFault } from "./IndexReport.ts"

export type Pair = readonly [key: Uint8Array, value: Uint8Array]

/** A transaction of `@reefkv/client`. */
export interface CheckTransaction {
  timestamp(): Promise<bigint>
  get(key: Uint8Array): Promise<Uint8Array | undefined>
  getMany(keys: Array<Uint8Array>): Promise<ReadonlyArray<Uint8Array | undefined>>
  scan(options: Range & { readonly limit: number }): { toArray(): Promise<ReadonlyArray<Pair>> }
  put(key: Uint8Array, value: Uint8Array): void
  delete(key: Uint8Array): void
}

interface Shape {
  readonly key: ReadonlyArray<string>
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  readonly adding?: ReadonlyArray<{ readonly field: string; readonly unique: boolean; readonly state: string }>
  readonly fresh?: ReadonlyArray<{ readonly field: string; readonly hasDefault: boolean }>
  readonly defaulted?: ReadonlyArray<DefaultedField>
}

export class PageCheck {
  readonly faults: Array<IndexFault> = []
  /**
   * The number of rows that cannot be checked, because they lack an indexed field whose default only the program knows.
   */
  undecided = 0
  /** The number of keys and bytes that were read in addition to the page itself. */
  readonly work = { keys: 0, bytes: 0 }
  private readonly txn: CheckTransaction
  private readonly collection: string
  private readonly shape: Required<Shape>
  /** The complete indexes. Indexes that are being filled or dropped are not checked. */
  private readonly indexes: ReadonlyArray<Index>
  private readonly nowMs: number
  private readonly repairs: boolean

  constructor(txn: CheckTransaction, collection: string, shapeBytes: Uint8Array, nowMs: number, repairs: boolean) {
    const stored = decodeValue(shapeBytes) as Shape
    const problem = whyUnknownShape(stored)
    if (problem !== undefined) throw new Error(`${collection}: ${problem}`)
    const shape = withoutGuards({ adding: [], fresh: [], defaulted: [], ...stored })
    this.txn = txn
    this.collection = collection
    this.shape = shape
    this.nowMs = nowMs
    this.repairs = repairs
    this.indexes = [...shape.unique, ...shape.index].map((field) => ({
      field,
      isUnique: shape.unique.includes(field),
      isLiteral: isLiteralInShape(shape, field)
    }))
  }

  /**
   * Returns the keys that can be derived from a row: its index entries, its gap entries (gaps.ts) and its expiry entry.
   */
  keysOfRow(packed: Uint8Array, bytes: Uint8Array): ReadonlyArray<Uint8Array> {
    const { collection, indexes, shape } = this
    const { encoded, expiresMs } = decodeRow(bytes)
    const value = unlessForeign(() => decodeValue(encoded))
    return [
      ...indexes.flatMap((index) => storedEntriesOf(collection, index, value, packed)),
      ...shape.defaulted.map(({ field }) => join(gapsOf(collection, field), packed)),
      ...(Number.isFinite(expiresMs) ? [expiryKey(expiresMs, collection, packed)] : [])
    ]
  }

  /**
   * Checks that a row has its expiry entry and its index entries. Returns the row, unless it has expired or cannot be
   * read.
   */
  async checkRow(packed: Uint8Array, bytes: Uint8Array): Promise<Row | undefined> {
    const { collection, txn } = this
    const row = decodeRow(bytes)
    const decoded = Number.isNaN(row.expiresMs) ? undefined : unlessForeign(() => [decodeValue(row.encoded)])
    if (decoded === undefined) return void this.note("invalid", packed)
    // Only a missing expiry entry is a fault. An expiry entry without its row is harmless: writes may leave it behind,
    // and it is deleted when it is due.
    const expiry = Number.isFinite(row.expiresMs) ? expiryKey(row.expiresMs, collection, packed) : undefined
    if (expiry !== undefined && (await txn.get(expiry)) === undefined) {
      this.note("missing-expiry", packed, undefined, () => txn.put(expiry, packed))
    }
    if (row.expiresMs <= this.nowMs) return undefined
    for (const index of this.indexes) {
      const entries = unlessForeign(() => newEntriesOf(collection, index, decoded[0], packed))
      if (entries === undefined) this.note("invalid", packed, index.field)
      else if (entries.length > 0) await this.findEntries(index, entries, packed)
    }
    return row
  }

  /**
   * Checks that a row which lacks a defaulted field has its gap entry (gaps.ts). Without the program's schema, that can
   * be decided only if the stored shape contains the default.
   */
  async checkGaps(packed: Uint8Array, { encoded, version }: Row): Promise<void> {
    const { collection, indexes, shape, txn } = this
    const filled = shape.fresh.filter(
      ({ field, hasDefault }) => hasDefault && indexes.some((one) => one.field === field)
    )
    const value = filled.length === 0 ? undefined : decodeValue(encoded)
    let isUndecided = false
    for (const field of new Set(filled.flatMap((one) => fieldsOfIndex(one.field)))) {
      const known = shape.defaulted.find((one) => one.field === field)
      if (!lacksField(value, field) || (known === undefined && shape.defaulted.length > 0)) continue
      const gap = join(gapsOf(collection, field), packed)
      if (known !== undefined && (await txn.get(gap)) !== undefined) continue
      if (known?.isListed !== true || known.version !== version || known.constants.length === 0) isUndecided = true
      else if (known.constants.some((constant) => addConstant(decodeValue(encoded), constant))) {
        this.note("missing", packed, field, () => txn.put(gap, packed))
      }
    }
    if (isUndecided) this.undecided += 1
  }

  async checkEntry([entry, packed]: Pair): Promise<void> {
    const hasEntry = ({ field }: { readonly field: string }) => startsWith(entry, indexOf(this.collection, field))
    if (this.shape.adding.some(hasEntry)) return
    const index = this.indexes.find(hasEntry)
    if (index !== undefined && (await this.rowWith(index, entry, packed)) !== undefined) return
    this.note("stale", packed, index?.field, () => this.txn.delete(entry))
  }

  private async findEntries(index: Index, entries: ReadonlyArray<Uint8Array>, packed: Uint8Array): Promise<void> {
    const holders = await this.txn.getMany([...entries])
    this.work.keys += entries.length
    for (const [i, entry] of entries.entries()) {
      const holder = holders[i]
      if (holder !== undefined && equalBytes(holder, packed)) continue
      const other = holder && (await this.rowWith(index, entry, holder))
      if (other !== undefined && other.expiresMs > this.nowMs) this.note("duplicate", packed, index.field)
      else this.note("missing", packed, index.field, () => this.txn.put(entry, packed))
    }
  }

  /**
   * Returns the row with the key `packed` if `entry` is one of its index entries. An unreadable row is returned too, so
   * that its entries are not deleted as stale.
   */
  private async rowWith(index: Index, entry: Uint8Array, packed: Uint8Array): Promise<Row | undefined> {
    const key = join(rowsOf(this.collection), packed)
    const bytes = key.length > keyBytesMax ? undefined : await this.txn.get(key)
    if (bytes === undefined) return undefined
    const row = decodeRow(bytes)
    const entries = unlessForeign(() => storedEntriesOf(this.collection, index, decodeValue(row.encoded), packed))
    this.work.bytes += bytes.length
    this.work.keys += entries?.length ?? 0
    return entries === undefined || entries.some((one) => equalBytes(one, entry)) ? row : undefined
  }

  private note(type: IndexFault["type"], packed: Uint8Array, field?: string, repair?: () => void): void {
    if (this.repairs) repair?.()
    const key = unlessForeign(() => unpackKey(packed, this.shape.key)) ?? [packed]
    this.faults.push({
      type,
      key,
      field: field && plainNameOf(field),
      isRepaired: this.repairs && repair !== undefined
    })
  }
}
