/**
 * Enforces unique fields while the stored index cannot: index entries are built from the stored form of a row, in which
 * the field can have another name or another value.
 *
 * The invariant: a write commits only if no other live row has its unique value, as the writing program reads that row.
 * 1. If `keeps` or `renames` states the field's name in each version that rows can have, the indexes of those names
 *    decide. That costs one read per version.
 * 2. Otherwise `down(value)` is looked up in the old index of the field. That misses the irregular rows, whose entry is
 *    not the one that a lookup of their migrated value reads, such as "A" if `up` converts to lower case. So the write
 *    also reads all rows of a small collection, or the irregular rows that a shared scan has found (IrregularRows.ts).
 * 3. If there is no such index, or it is suspended, or too many rows are irregular, the write scans all rows. Such
 *    writes commit one at a time.
 *
 * The gap is in case 2, in a large collection: a write misses an irregular row that the scan has not seen, because the
 * older program or another process has written it later, or the scan has not reached it. Case 2 also assumes there that
 * `down` computes the old value from this field alone. `upgrade` refuses these duplicates, like those of the older
 * program, which cannot check the new form. After a migration without `down`, the old rows count only once they are
 * rewritten.
 */
import type { Entry, KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import { recordedView, unrecordedView } from "@reefkv/client/internal"
import { decodeRow, decodeValue, join, rowsOf, tuplesWith, uniqueCheckKey } from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { onRowsRead } from "../../calls/CallMeter.ts"
import { pageBytesMax } from "../../store/PageSize.ts"
import { entryPages } from "../../store/read.ts"
import { areSameEntries } from "../definitions/indexEntries.ts"
import { type AnyCollection, type Need, needsOf, olderFieldsOf } from "../shapes/fitShape.ts"
import type { Shape } from "../shapes/shapes.ts"
import { readShape, suspendedIn } from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { Forms, idOf, oldestOf } from "./Forms.ts"
import { findRow, takenError, writeRow } from "./writeRow.ts"

export interface NewRow {
  readonly packed: Uint8Array
  /** The new value. Like `before`, it is in the newest schema version. */
  readonly encoded: Uint8Array
  /** The value that an update replaces. */
  readonly before?: unknown
}

/** Each write reads a collection of up to this many rows, if they fit into one page. */
const smallRowsMax = 256
const isSmall = (rows: number, bytes: number): boolean => rows <= smallRowsMax && bytes <= pageBytesMax
const bytesOf = (rows: ReadonlyArray<Entry>): number => rows.reduce((sum, [, value]) => sum + value.length, 0)

export const hasSeveralForms = (definition: AnyCollection, shape: Shape): boolean =>
  oldestOf(definition, shape) < definition.migrations.length || suspendedIn(shape.stored).length > 0

/**
 * Throws CollectionError if another row has the same value in a unique field. Must be called before the rows are
 * written. `kept` has the written form of the rows that can be irregular, because they keep parts of a stored value.
 */
export const checkUniqueAcrossVersions = async (
  txn: KvTransaction,
  definition: AnyCollection,
  shape: Shape,
  rows: ReadonlyArray<NewRow>,
  kept: ReadonlyArray<NewRow> = []
): Promise<void> => {
  const check = new UniqueCheck(txn, definition, shape, rows)
  for (const need of check.forms.changing(await needsOf(definition))) await check.checkDeclared(need)
  for (const name of suspendedIn(shape.stored)) {
    for (const row of check.changed(declaredNameOf(name), shape.version)) check.addToScan(row, true)
  }
  await check.scan(kept)
}

/** Looks for the irregular rows again, if the definition's writes depend on them. */
export const refreshIrregularRows = async (reader: KvSnapshot, definition: AnyCollection, shape: Shape) => {
  const forms = new Forms(definition, shape)
  const needs = forms.unlisted(await needsOf(definition))
  const isLarge = needs.length > 0 && (await rowsIfSmall(reader, definition.name)) === undefined
  await shape.shapes.irregular?.refresh(definition, shape.stored, isLarge ? forms.missedValues(needs) : undefined)
}

const rowsIfSmall = async (reader: KvSnapshot, collection: string): Promise<ReadonlyArray<Entry> | undefined> => {
  const rows: Array<Entry> = []
  for await (const page of entryPages(reader, tuplesWith(rowsOf(collection)), smallRowsMax + 1, false)) {
    rows.push(...page)
  }
  return isSmall(rows.length, bytesOf(rows)) ? rows : undefined
}

/** A new row whose values in the index `field` have changed. `values` are those of the form of `version`. */
interface Claim {
  readonly field: string
  readonly version: number
  readonly packed: Uint8Array
  /** In the newest version. */
  readonly value: unknown
  readonly values: ReadonlyArray<Uint8Array>
}

class UniqueCheck {
  private readonly txn: KvTransaction
  private readonly definition: AnyCollection
  private readonly shape: Shape
  private readonly rows: ReadonlyArray<NewRow>
  readonly forms: Forms
  private needsAllRows = false
  private readonly written: ReadonlySet<string>
  /** What the scan looks for: for each index and version, the claims by the `mapKey` of their values. */
  private readonly open = new Map<string, Pick<Claim, "field" | "version"> & { readonly claims: Map<string, Claim> }>()

  constructor(txn: KvTransaction, definition: AnyCollection, shape: Shape, rows: ReadonlyArray<NewRow>) {
    this.txn = txn
    this.definition = definition
    this.shape = shape
    this.rows = rows
    this.forms = new Forms(definition, shape)
    this.written = new Set(rows.map(({ packed }) => mapKey(packed)))
  }

  changed(field: string, version: number): ReadonlyArray<Claim> {
    return this.rows.flatMap(({ before, encoded, packed }) => {
      const value = decodeValue(encoded)
      const values = this.forms.valuesIn(field, this.forms.formOf(value, version), packed)
      const old = before === undefined ? [] : this.forms.valuesIn(field, this.forms.formOf(before, version), packed)
      return values.length === 0 || areSameEntries(values, old) ? [] : { field, version, packed, value, values }
    })
  }

  async checkDeclared(need: Need): Promise<void> {
    const { definition, forms, shape } = this
    const indexes = forms.versions.map((version) => forms.indexFor(need, version))
    for (const claim of this.changed(need.field, definition.migrations.length)) {
      let [isListed, hasIndex] = [true, true]
      for (const [at, version] of forms.versions.entries()) {
        const [name, form] = [indexes[at], forms.formOf(claim.value, version)]
        const isSame = name && areSameEntries(forms.valuesIn(declaredNameOf(name), form, claim.packed), claim.values)
        const names = isSame ? [name] : forms.sourcesOf(need, version, form, claim.packed, claim.values)
        for (const holder of await this.holdersOf(names, form, version, claim)) await this.refuseHolder(claim, holder)
        isListed &&= Boolean(isSame)
        if (names.length > 0) continue
        hasIndex = false
        // Conflict also with a writer that does not scan, such as the older program.
        if (version !== shape.version) await this.holdersOf(shape.stored.unique, form, version, claim)
      }
      if (isListed) continue
      if (olderFieldsOf(definition.migrations, need, shape.version) === undefined)
        shape.shapes.reportUnused(definition, shape.stored, need)
      this.addToScan(claim, !hasIndex || !indexes.includes(undefined))
    }
  }

  addToScan(claim: Claim, needsAllRows: boolean): void {
    const { field, packed, values, version } = claim
    const name = `${version} ${field}`
    const claims = this.open.get(name)?.claims ?? new Map<string, Claim>()
    this.open.set(name, { field, version, claims })
    this.needsAllRows ||= needsAllRows
    for (const id of values.map(mapKey)) {
      const holder = claims.get(id)?.packed ?? packed
      if (Buffer.compare(holder, packed) !== 0) throw takenError(this.shape.target, field, packed, holder)
      claims.set(id, claim)
    }
  }

  async scan(kept: ReadonlyArray<NewRow>): Promise<void> {
    const { definition, txn } = this
    if (this.open.size === 0) return
    const sharedKey = uniqueCheckKey(definition.name)
    const claims = [...this.open.values()].flatMap((one) => [...new Set(one.claims.values())])
    // Two writers of a value conflict at this key, even if they use different indexes, or one of them uses none.
    for (const { values } of claims) for (const value of values) txn.delete(join(sharedKey, value))
    if (!this.needsAllRows && (await this.checkIrregular(claims, kept))) return
    // Write a shared key, so that two transactions that both scan all rows conflict. Neither scan would see the other
    // transaction's new rows.
    txn.delete(sharedKey)
    let [count, bytes] = [0, 0]
    for await (const page of entryPages(txn, tuplesWith(rowsOf(definition.name)), Number.POSITIVE_INFINITY, false)) {
      await this.compare(page)
      count += page.length
      bytes += bytesOf(page)
    }
    if (!this.needsAllRows || kept.length === 0) return
    // Later writes may rely on the shared scan, so it must get these rows even if this write does not use it. Start it
    // if necessary, because a scan that another write starts before this one commits would miss them.
    const isUsed = !isSmall(count, bytes) && this.forms.unlisted(await needsOf(definition)).length > 0
    if (isUsed || this.shape.shapes.irregular?.hasScan(definition)) await this.checkIrregular([], kept)
  }

  /** Checks the rows that the indexes can have missed. Returns false if they are not known. */
  private async checkIrregular(claims: ReadonlyArray<Claim>, kept: ReadonlyArray<NewRow>): Promise<boolean> {
    const { definition, forms, shape, txn } = this
    const { irregular } = shape.shapes
    if (irregular === undefined) return false
    let { stored } = shape
    if (stored.upgradingFrom !== undefined) {
      // Rely on the shape of the snapshot, which tells whether it has the older program's last writes (`outlastScans`).
      const view = recordedView(txn)
      stored = (await readShape(view, definition.name).finally(view.release)) ?? stored
    }
    if (!irregular.hasScan(definition)) {
      const view = unrecordedView(txn)
      const rows = await rowsIfSmall(view, definition.name).finally(view.release)
      if (rows !== undefined) return this.compare(rows).then(() => true)
    }
    const missed = forms.missedValues(forms.unlisted(await needsOf(definition)))
    const scan = await irregular.forWrite(definition, stored, missed)
    // The scan has passed these rows, or cannot see them before their commit.
    for (const { encoded, packed } of kept)
      await scan.add(packed, { encoded, expiresMs: Number.POSITIVE_INFINITY, version: shape.version })
    for (const claim of claims) {
      for (const value of claim.values) {
        const holders = scan.holdersOf(idOf(claim.field, mapKey(value)))
        if (holders === undefined) return false
        for (const holder of holders) if (!this.written.has(mapKey(holder))) await this.refuseHolder(claim, holder)
      }
    }
    return true
  }

  private async compare(rows: ReadonlyArray<Entry>): Promise<void> {
    const { length } = rowsOf(this.definition.name)
    onRowsRead(this.txn, rows.length)
    for (const [key, bytes] of rows) {
      const holder = key.subarray(length)
      if (this.written.has(mapKey(holder))) continue
      for (const { claims, field, version } of this.open.values()) {
        for (const id of await this.forms.storedValues(field, version, holder, decodeRow(bytes))) {
          const claim = claims.get(id)
          if (claim !== undefined) await this.refuseHolder(claim, holder.slice())
        }
      }
    }
  }

  /** Returns the keys of the other rows that own the entries which `form` has in the indexes. */
  private async holdersOf(names: ReadonlyArray<string>, form: unknown, version: number, { packed }: Claim) {
    const { shape, txn } = this
    const entries = names.flatMap((name) => this.forms.entriesIn(name, form, packed))
    const holders = entries.length === 0 ? [] : await txn.getMany(entries)
    // Rewrite the entries of each other version, so that two processes that write the same value in different forms
    // conflict.
    for (const [i, entry] of version === shape.version ? [] : entries.entries()) {
      const holder = holders[i]
      if (holder === undefined) txn.delete(entry)
      else txn.put(entry, holder)
    }
    return holders.flatMap((holder) => (holder === undefined || this.written.has(mapKey(holder)) ? [] : [holder]))
  }

  /**
   * Throws `taken` if the row has one of the claimed values. The owner of an entry need not, because rows of two
   * versions can share an index. An expired row is deleted, because a transaction that has seen it alive could renew it.
   */
  private async refuseHolder({ field, packed, values, version }: Claim, holder: Uint8Array): Promise<void> {
    const { shape, txn } = this
    const row = await findRow(txn, this.definition.name, holder)
    if (row === undefined) return
    if (row.isExpired) return writeRow(txn, shape.target, holder, row, undefined)
    const held = await this.forms.storedValues(field, version, holder, row)
    if (values.some((one) => held.includes(mapKey(one)))) throw takenError(shape.target, field, packed, holder)
  }
}
