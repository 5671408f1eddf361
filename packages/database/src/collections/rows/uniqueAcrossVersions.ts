/**
 * Enforces unique fields while rows are stored in a schema version from before a migration that may change the field.
 * The usual check does not suffice then, because index entries are built from the stored form, in which the field can
 * have another name or be missing.
 *
 * If a stored unique index holds the same values in the old form, as after a rename, that index is checked. Otherwise
 * all rows are scanned.
 */
import type { KvTransaction } from "@reefkv/client/facade"
import {
  copyOf,
  decodeValue,
  indexNameWith,
  indexOf,
  isLiteralInShape,
  optionsOfIndex,
  rowsOf,
  tuplesWith,
  uniqueCheckKey
} from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { orElse } from "../../schemas/compare.ts"
import { migrated, oldestVersionOf } from "../../schemas/upgraded.ts"
import { scanRows } from "../../store/storedRows.ts"
import { areSameEntries, entriesOf, fieldsOf } from "../definitions/indexEntries.ts"
import { type AnyCollection, needsOf } from "../shapes/fitShape.ts"
import type { Shape } from "../shapes/shapes.ts"
import { isDroppedIn } from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { valueToStore } from "./readValue.ts"
import { findRow, takenError } from "./writeRow.ts"

export interface NewRow {
  readonly packed: Uint8Array
  /** The new value. Like `before`, it is in the newest schema version. */
  readonly encoded: Uint8Array
  /** The value that an update replaces. */
  readonly before?: unknown
}

const oldestStoredIn = ({ stored, version }: Shape): number => Math.min(version, stored.upgradingFrom ?? version)

export const hasSeveralForms = (definition: AnyCollection, shape: Shape): boolean =>
  Math.max(oldestStoredIn(shape), oldestVersionOf(definition.migrations)) < definition.migrations.length

const writeUnchanged = (txn: KvTransaction, key: Uint8Array, value: Uint8Array | undefined): void =>
  value === undefined ? txn.delete(key) : txn.put(key, value)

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
  const { migrations, name: collection } = definition
  const { stored } = shape
  const oldest = Math.max(oldestStoredIn(shape), oldestVersionOf(migrations))
  // During an upgrade, other processes can write the newest form before this one has read the shape that allows it.
  const newest = stored.upgradingFrom === undefined ? stored.migrations : migrations.length
  const needs = await needsOf(definition)
  const written = new Set(rows.map(({ packed }) => mapKey(packed)))
  const entriesIn = (field: string, value: unknown, packed: Uint8Array) =>
    entriesOf(collection, { field, isUnique: true, isLiteral: isLiteralInShape(stored, field) }, value, packed)
  const valuesIn = (name: string, value: unknown, packed: Uint8Array) => {
    // Leave out nulls. A null never violates uniqueness, so it must not cause any row to be read.
    const field = indexNameWith(fieldsOf(name), { ...optionsOfIndex(name), nulls: false })
    return entriesIn(field, value, packed).map((entry) => entry.subarray(indexOf(collection, field).length))
  }

  for (const need of needs) {
    if (!need.unique || need.migrations <= oldest || isDroppedIn(stored, need)) continue
    const { field } = need
    const taken = (packed: Uint8Array, holder: Uint8Array) => takenError(shape.target, field, packed, holder)
    // Decides whether a stored index can stand in for this field. An index of another declared field cannot, although
    // it may have the same value by chance. Neither can an index with a different `ignoreCase`.
    const isCandidate = (name: string) =>
      optionsOfIndex(name).ignoreCase === optionsOfIndex(field).ignoreCase &&
      needs.every((other) => other === need || other.field !== declaredNameOf(name))
    const whole = stored.unique.filter(isCandidate)
    // The unique indexes that a running upgrade adds. They are usable for the newer versions, because an upgrade fills
    // them before the first row in the newest form is written.
    const ofUpgrade = stored.adding.flatMap((one) => (one.unique && isCandidate(one.field) ? one.field : []))
    /**
     * Checks the value against a stored unique index for each version. Returns false if some version has no suitable
     * index.
     */
    const isDecided = async (packed: Uint8Array, value: unknown, values: ReadonlyArray<Uint8Array>) => {
      for (let version = oldest; version <= newest; version++) {
        const candidates = version > stored.migrations ? [...whole, ...ofUpgrade] : whole
        const down = () => migrated(migrations, copyOf(value), migrations.length, version, () => ({ collection }))
        const form = orElse(down, undefined)
        const same = (name: string) => areSameEntries(valuesIn(declaredNameOf(name), form, packed), values)
        const name = candidates.find(same) ?? candidates.find((one) => isSameField(one, form, packed))
        if (name === undefined) return false
        const entries = entriesIn(name, form, packed)
        const holders = await txn.getMany([...entries])
        for (const [i, entry] of entries.entries()) {
          const holder = holders[i]
          // Rewrite the entry of each other version too, so that two processes that write the same value in different
          // forms conflict.
          if (version !== shape.version) writeUnchanged(txn, entry, holder)
          if (holder === undefined || written.has(mapKey(holder))) continue
          if ((await findRow(txn, collection, holder))?.isExpired === false) throw taken(packed, holder)
        }
      }
      return true
    }
    const isSameField = (name: string, form: unknown, packed: Uint8Array) =>
      declaredNameOf(name) === field && valuesIn(name, form, packed).length > 0

    /**
     * The values that no index could check, each with the key of its new row. They are searched for in a scan of all
     * rows.
     */
    const open = new Map<string, Uint8Array>()
    for (const { before, encoded, packed } of rows) {
      const value = decodeValue(encoded)
      const values = valuesIn(field, value, packed)
      if (areSameEntries(values, valuesIn(field, before, packed)) || (await isDecided(packed, value, values))) continue
      for (const id of values.map(mapKey)) {
        const holder = open.get(id)
        if (holder !== undefined && Buffer.compare(holder, packed) !== 0) throw taken(packed, holder)
        open.set(id, packed)
      }
    }
    if (open.size === 0) continue
    // Write a shared key, so that two transactions that both scan all rows conflict. Neither scan would see the other
    // transaction's new rows.
    txn.delete(uniqueCheckKey(collection))
    const prefix = rowsOf(collection)
    for await (const page of scanRows(txn, tuplesWith(prefix), undefined)) {
      for (const [key, row] of page) {
        const holder = key.subarray(prefix.length)
        if (written.has(mapKey(holder))) continue
        for (const one of valuesIn(field, await valueToStore(definition, row, key), holder)) {
          const packed = open.get(mapKey(one))
          if (packed !== undefined) throw taken(packed, holder)
        }
      }
    }
  }
}
