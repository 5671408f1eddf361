/** Reads and writes the table `row_digest` on one connection, and computes the totals of rows to compare with it. */
import { type ColumnFamily, compareBytes, isBytes, successor } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import { wrongContent } from "../file/corruption.ts"
import {
  type FamilyRange,
  familyTags,
  firstKey,
  noRows,
  positionOf,
  type RangeDigest,
  type Totals,
  taggedFamilies
} from "./RangeDigest.ts"

/** The SQL of queries/digests.ts. */
export interface TableStatements {
  readonly digests: Readonly<
    Record<"create" | "exists" | "before" | "after" | "unknownFrom" | "put" | "delete", string>
  >
  readonly allInfo: string
}
export interface DigestStatements extends TableStatements {
  readonly families: Readonly<
    Record<ColumnFamily, Readonly<Record<`${"totals" | "checkedTotals"}${"OfRange" | "From"}` | "keyAfter", string>>>
  >
}

/**
 * The header of the digests, stored in the row of `row_digest` whose key is empty. The digests are valid only while
 * this row exists.
 */
export interface DigestHeader {
  /** A copy of `last_batch` in `store_info`. If the two differ, one of their pages is outdated. */
  readonly lastBatch: number
  /** False while a range may be `unknown`. */
  readonly isComplete: boolean
}

type DigestRow = readonly [position: unknown, rows: unknown, bytes: unknown, sum: unknown]
type Parameters = Array<Uint8Array | number>

export const afterFamily = (cf: ColumnFamily): Uint8Array => Uint8Array.of(familyTags[cf] + 1)
const afterFamilies = Uint8Array.of(255)

const corruptTable = (): Error => wrongContent("the table of digests is corrupt")

/**
 * Throws unless `position` is a blob on the expected side of `sought`. A corrupt page can return any type, and
 * positions out of order, which would make a loop over the ranges run forever.
 */
const checkedPosition = (position: unknown, side: "before" | "after", sought: Uint8Array): Uint8Array => {
  if (!isBytes(position)) throw corruptTable()
  if (Math.sign(compareBytes(position, sought)) !== (side === "before" ? -1 : 1)) throw corruptTable()
  return position
}

const totalsOf = ([, rows, bytes, sum]: DigestRow): Totals => {
  if (!Number.isSafeInteger(rows) || !Number.isSafeInteger(bytes) || !Number.isSafeInteger(sum)) throw corruptTable()
  return { rows: Number(rows), bytes: Number(bytes), sum: Number(sum) }
}

export class DigestTable<Texts extends TableStatements = DigestStatements> {
  private readonly db: Database
  private readonly texts: Texts
  private readonly prepared = new Map<string, Statement<Parameters>>()

  constructor(db: Database, texts: Texts) {
    this.db = db
    this.texts = texts
  }

  exists(): boolean {
    return this.row(this.texts.digests.exists) !== undefined
  }

  /** Creates the table, or empties it. */
  reset(): void {
    if (this.exists()) this.statement(this.texts.digests.delete).run(firstKey, afterFamilies)
    else this.db.exec(this.texts.digests.create)
  }

  /**
   * Returns the header, or undefined if the file has no digests or an older release has written to the file since they
   * were updated.
   */
  header(): DigestHeader | undefined {
    const row = this.exists() ? this.row<DigestRow>(this.texts.digests.before, successor(firstKey)) : undefined
    if (row === undefined) return undefined
    checkedPosition(row[0], "before", successor(firstKey))
    const { bytes, rows, sum } = totalsOf(row)
    // `lastBatch` is stored twice to detect corruption, because the engine skips the journal up to that batch.
    if (rows !== bytes) throw corruptTable()
    return { lastBatch: rows, isComplete: sum === 1 }
  }

  putHeader(isComplete: boolean): void {
    const lastBatch = this.lastBatch()
    this.statement(this.texts.digests.put).run(firstKey, lastBatch, lastBatch, Number(isComplete))
  }

  deleteHeader(): void {
    this.statement(this.texts.digests.delete).run(firstKey, successor(firstKey))
  }

  /** Describes how the header differs from `store_info`. Returns undefined if they agree. */
  headerMismatch({ lastBatch }: DigestHeader): string | undefined {
    const stored = this.lastBatch()
    return stored === lastBatch ? undefined : `the digests are of batch ${lastBatch}, store_info has batch ${stored}`
  }

  private lastBatch(): number {
    const info = this.statement(this.texts.allInfo).all() as Array<[string, string]>
    return Number(new Map(info).get("last_batch")) || 0
  }

  /**
   * Returns the digest of the range that contains `key`. For a key before the family's first stored digest, returns a
   * digest of zero rows.
   */
  at(cf: ColumnFamily, key: Uint8Array): RangeDigest {
    const sought = positionOf(cf, key)
    const next = this.row<[unknown]>(this.texts.digests.after, sought)
    const after = next && checkedPosition(next[0], "after", sought)
    return this.lastBefore(cf, successor(sought), after?.[0] === familyTags[cf] ? after.subarray(1) : undefined)
  }

  /** The range that ends at `start`, which must be the start of a range and not the first key. */
  before(cf: ColumnFamily, start: Uint8Array): RangeDigest {
    return this.lastBefore(cf, positionOf(cf, start), start)
  }

  private lastBefore(cf: ColumnFamily, sought: Uint8Array, end: Uint8Array | undefined): RangeDigest {
    const row = this.row<DigestRow>(this.texts.digests.before, sought)
    const position = row && checkedPosition(row[0], "before", sought)
    if (row === undefined || position?.[0] !== familyTags[cf]) return { cf, start: firstKey, end, ...noRows }
    return { cf, start: position.subarray(1), end, ...totalsOf(row) }
  }

  /** The ranges that overlap `range`. The caller may change each range before taking the next. */
  *overlapping({ cf, end, start }: FamilyRange): Generator<RangeDigest> {
    for (let key: Uint8Array | undefined = start; key !== undefined;) {
      if (end !== undefined && compareBytes(key, end) >= 0) return
      const digest: RangeDigest = this.at(cf, key)
      yield digest
      key = digest.end
    }
  }

  /** The first `unknown` range at or after the start of `from`. Without `from`, searches all families. */
  firstUnknown(from: FamilyRange | undefined): RangeDigest | undefined {
    const sought = from === undefined ? successor(firstKey) : positionOf(from.cf, from.start)
    const [position] = this.row<[unknown]>(this.texts.digests.unknownFrom, sought) ?? []
    if (position === undefined) return undefined
    const cf = isBytes(position) && taggedFamilies.find((one) => familyTags[one] === position[0])
    if (!cf) throw corruptTable()
    return this.at(cf, position.subarray(1))
  }

  put({ bytes, cf, rows, start, sum }: RangeDigest): void {
    this.statement(this.texts.digests.put).run(positionOf(cf, start), rows, bytes, sum)
  }

  /** Deletes the digests that start in `range`. */
  delete({ cf, end, start }: FamilyRange): void {
    const last = end === undefined ? afterFamily(cf) : positionOf(cf, end)
    this.statement(this.texts.digests.delete).run(positionOf(cf, start), last)
  }

  /**
   * Computes the totals of the rows in a range. `checkedTotals` requires the SQL function `check_row` on the
   * connection.
   */
  measure(this: DigestTable, { cf, end, start }: FamilyRange, kind: "totals" | "checkedTotals" = "totals"): Totals {
    const texts = this.texts.families[cf]
    const [rows, bytes, sum] =
      end === undefined
        ? this.row<[number, number, number]>(texts[`${kind}From`], start)!
        : this.row<[number, number, number]>(texts[`${kind}OfRange`], start, end)!
    return { rows, bytes, sum }
  }

  /** The key that is `count` rows after `start`, or undefined if the family ends before. */
  keyAfter(this: DigestTable, cf: ColumnFamily, start: Uint8Array, count: number): Uint8Array | undefined {
    const row = this.row<[unknown]>(this.texts.families[cf].keyAfter, start, count)
    if (row === undefined) return undefined
    const [key] = row
    if (isBytes(key) && Math.sign(compareBytes(key, start)) >= Math.sign(count)) return key
    throw wrongContent("the keys are out of order")
  }

  private row<Row>(text: string, ...parameters: Parameters): Row | undefined {
    return this.statement(text).get(...parameters) as Row | undefined
  }

  private statement(text: string): Statement<Parameters> {
    let statement = this.prepared.get(text)
    if (statement === undefined) {
      statement = this.db.prepare<Parameters>(text)
      if (statement.reader) statement.raw()
      this.prepared.set(text, statement)
    }
    return statement
  }
}
