/**
 * Enforces unique fields while the stored index cannot: index entries are built from the stored form of a row, in which
 * the field can have another name or another value.
 *
 * The invariant: a write commits only if no other live row has its unique value, as the writing program reads that row.
 * - If `keeps` or `renames` states the field's name in each version that rows can have, the indexes of those names
 *   decide. That costs one read per version.
 * - Otherwise all rows are scanned, and such writes commit one at a time. An index cannot decide, because nothing says
 *   that `up` gives different results for different values. A suspended index is replaced by the scan too.
 *
 * Two cases are outside the invariant, and deploys.md states them. The older program cannot check the new form, so
 * `upgrade` looks for its duplicates. After a migration without `down`, the old rows count only once they are rewritten.
 */
import type { KvTransaction } from "@reefkv/client/facade"
import {
  copyOf,
  decodeRow,
  decodeValue,
  indexNameWith,
  indexOf,
  isLiteralInShape,
  optionsOfIndex,
  type Row,
  rowKeyOf,
  rowsOf,
  tuplesWith,
  uniqueCheckKey
} from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { onRowsRead } from "../../calls/CallMeter.ts"
import { CollectionError } from "../../errors/errors.ts"
import { orElse } from "../../schemas/compare.ts"
import { migrated, oldestVersionOf } from "../../schemas/upgraded.ts"
import { entryPages } from "../../store/read.ts"
import { areSameEntries, entriesOf, fieldsOf } from "../definitions/indexEntries.ts"
import { unchangedSince } from "../definitions/references.ts"
import { type AnyCollection, isFreshIn, type Need, needsOf, olderFieldsOf } from "../shapes/fitShape.ts"
import type { Shape } from "../shapes/shapes.ts"
import { isDroppedIn, suspendedIn } from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { valueToStore } from "./readValue.ts"
import { findRow, takenError, writeRow } from "./writeRow.ts"

export interface NewRow {
  readonly packed: Uint8Array
  /** The new value. Like `before`, it is in the newest schema version. */
  readonly encoded: Uint8Array
  /** The value that an update replaces. */
  readonly before?: unknown
}

/** The oldest version in which the index entries of a row can have been computed. */
const oldestOf = ({ migrations }: AnyCollection, { stored, version }: Shape): number =>
  Math.max(Math.min(version, stored.upgradingFrom ?? version), oldestVersionOf(migrations))

export const hasSeveralForms = (definition: AnyCollection, shape: Shape): boolean =>
  oldestOf(definition, shape) < definition.migrations.length || suspendedIn(shape.stored).length > 0

/**
 * Throws CollectionError if another row has the same value in a unique field. Must be called before the rows are
 * written.
 */
export const checkUniqueAcrossVersions = async (
  txn: KvTransaction,
  definition: AnyCollection,
  shape: Shape,
  rows: ReadonlyArray<NewRow>
): Promise<void> => {
  const { stored, version } = shape
  const check = new UniqueCheck(txn, definition, shape, rows)
  for (const need of await needsOf(definition)) {
    if (!need.unique || need.migrations <= oldestOf(definition, shape) || isDroppedIn(stored, need)) continue
    // The usual check suffices once the rows are rewritten, although an interrupted upgrade has left its mark.
    const isWhole = stored.unique.some((name) => declaredNameOf(name) === need.field)
    if (!(isWhole && need.migrations <= version && isFreshIn(stored, need))) await check.checkDeclared(need)
  }
  for (const name of suspendedIn(stored)) {
    for (const row of check.changed(declaredNameOf(name), version)) check.addToScan(row)
  }
  await check.scan()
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
  private readonly written: ReadonlySet<string>
  /** The versions that rows can have. */
  private readonly versions: Array<number> = []
  /** What the scan looks for: for each index and version, the claims by the `mapKey` of their values. */
  private readonly open = new Map<string, Pick<Claim, "field" | "version"> & { readonly claims: Map<string, Claim> }>()

  constructor(txn: KvTransaction, definition: AnyCollection, shape: Shape, rows: ReadonlyArray<NewRow>) {
    this.txn = txn
    this.definition = definition
    this.shape = shape
    this.rows = rows
    this.written = new Set(rows.map(({ packed }) => mapKey(packed)))
    // The upgrade of an earlier release lets other processes write the newest form before this one has read the shape
    // that allows it.
    const newest = shape.stored.upgradingFrom === undefined ? shape.stored.migrations : definition.migrations.length
    for (let version = oldestOf(definition, shape); version <= newest; version++) this.versions.push(version)
  }

  changed(field: string, version: number): ReadonlyArray<Claim> {
    return this.rows.flatMap(({ before, encoded, packed }) => {
      const value = decodeValue(encoded)
      const values = this.valuesIn(field, this.formOf(value, version), packed)
      const old = before === undefined ? [] : this.valuesIn(field, this.formOf(before, version), packed)
      return values.length === 0 || areSameEntries(values, old) ? [] : { field, version, packed, value, values }
    })
  }

  async checkDeclared(need: Need): Promise<void> {
    const { shape, versions } = this
    const indexes = versions.map((version) => this.indexFor(need, version))
    for (const claim of this.changed(need.field, this.definition.migrations.length)) {
      let isDecided = true
      for (const [at, version] of versions.entries()) {
        const [name, form] = [indexes[at], this.formOf(claim.value, version)]
        if (name && areSameEntries(this.valuesIn(declaredNameOf(name), form, claim.packed), claim.values)) {
          for (const holder of await this.holdersOf([name], form, version, claim))
            await this.refuseHolder(claim, holder)
          continue
        }
        isDecided = false
        // Conflict also with a writer that does not scan, such as the older program.
        if (version !== shape.version) await this.holdersOf(shape.stored.unique, form, version, claim)
      }
      if (!isDecided) this.addToScan(claim)
    }
  }

  addToScan(claim: Claim): void {
    const { field, packed, values, version } = claim
    const name = `${version} ${field}`
    const claims = this.open.get(name)?.claims ?? new Map<string, Claim>()
    this.open.set(name, { field, version, claims })
    for (const id of values.map(mapKey)) {
      const holder = claims.get(id)?.packed ?? packed
      if (Buffer.compare(holder, packed) !== 0) throw takenError(this.shape.target, field, packed, holder)
      claims.set(id, claim)
    }
  }

  async scan(): Promise<void> {
    const { definition, open, txn } = this
    if (open.size === 0) return
    // Write a shared key, so that two transactions that both scan all rows conflict. Neither scan would see the other
    // transaction's new rows.
    txn.delete(uniqueCheckKey(definition.name))
    const prefix = rowsOf(definition.name)
    for await (const page of entryPages(txn, tuplesWith(prefix), Number.POSITIVE_INFINITY, false)) {
      onRowsRead(txn, page.length)
      for (const [key, bytes] of page) {
        const holder = key.subarray(prefix.length)
        if (this.written.has(mapKey(holder))) continue
        for (const { claims, field, version } of open.values()) {
          for (const id of await this.storedValues(field, version, holder, decodeRow(bytes))) {
            const claim = claims.get(id)
            if (claim !== undefined) await this.refuseHolder(claim, holder.slice())
          }
        }
      }
    }
  }

  /** Returns the stored unique index that has the field's values for all rows of this version, if there is one. */
  private indexFor(need: Need, version: number): string | undefined {
    const { migrations } = this.definition
    const { stored } = this.shape
    const fields = olderFieldsOf(migrations, need, version)
    if (fields === undefined) return undefined
    // An index that a running upgrade adds is usable for the newer versions, because the upgrade fills it before the
    // first row in such a version is written.
    const added = version > stored.migrations ? stored.adding.filter(({ unique }) => unique) : []
    // Rows that are older than all of `versions` must have been rewritten for the oldest index.
    const since = version === this.versions[0] ? unchangedSince(migrations.slice(0, version), fields) : 0
    return [...stored.unique, ...added.map(({ field }) => field)].find(
      (name) =>
        fieldsOf(declaredNameOf(name)).join() === fields.join() &&
        optionsOfIndex(name).ignoreCase === optionsOfIndex(need.field).ignoreCase &&
        isFreshIn(stored, { field: declaredNameOf(name), migrations: since, hasDefault: false })
    )
  }

  /** Returns the keys of the other rows that own the entries which `form` has in the indexes. */
  private async holdersOf(names: ReadonlyArray<string>, form: unknown, version: number, { packed }: Claim) {
    const { shape, txn } = this
    const entries = names.flatMap((name) => this.entriesIn(name, form, packed))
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
    const held = await this.storedValues(field, version, holder, row)
    if (values.some((one) => held.includes(mapKey(one)))) throw takenError(shape.target, field, packed, holder)
  }

  /** Returns the `mapKey` of each value that a stored row has in the index, in the form of `version`. */
  private async storedValues(field: string, version: number, packed: Uint8Array, row: Row) {
    const { migrations, name: collection } = this.definition
    try {
      const form =
        version === migrations.length
          ? await valueToStore(this.definition, row, rowKeyOf(collection, packed))
          : migrated(migrations, decodeValue(row.encoded), row.version, version, () => ({ collection }))
      return this.valuesIn(field, form, packed).map(mapKey)
    } catch (error) {
      // A row whose migration fails has no value in this form. It must not stop the writes that correct such rows.
      if (error instanceof CollectionError && error.reason === "invalid-value") return []
      throw error
    }
  }

  /** Converts a value of the newest version. Returns undefined if `down` fails, which it may after an upgrade. */
  private formOf(value: unknown, version: number): unknown {
    const { migrations, name: collection } = this.definition
    if (version === migrations.length) return value
    return orElse(
      () => migrated(migrations, copyOf(value), migrations.length, version, () => ({ collection })),
      undefined
    )
  }

  private entriesIn(field: string, value: unknown, packed: Uint8Array): ReadonlyArray<Uint8Array> {
    const index = { field, isUnique: true, isLiteral: isLiteralInShape(this.shape.stored, field) }
    return entriesOf(this.definition.name, index, value, packed)
  }

  /** Leaves out nulls. A null never violates uniqueness, so it must not cause any row to be read. */
  private valuesIn(name: string, value: unknown, packed: Uint8Array): ReadonlyArray<Uint8Array> {
    const field = indexNameWith(fieldsOf(name), { ...optionsOfIndex(name), nulls: false })
    const { length } = indexOf(this.definition.name, field)
    return this.entriesIn(field, value, packed).map((entry) => entry.subarray(length))
  }
}
