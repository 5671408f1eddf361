/** Computes the unique values of a row in each version that rows can have, and the indexes that hold them. */
import {
  copyOf,
  decodeValue,
  foldAlike,
  indexNameWith,
  indexOf,
  isLiteralInShape,
  optionsOfIndex,
  type Row,
  rowKeyOf,
  stepsOf
} from "@reefkv/format/internal"
import { mapKey } from "@reefkv/wire"
import { CollectionError } from "../../errors/errors.ts"
import { isEqual, orElse } from "../../schemas/compare.ts"
import { migrated, oldestVersionOf } from "../../schemas/upgraded.ts"
import { isFields } from "../../schemas/withDefaults.ts"
import { areSameEntries, entriesNotIn, entriesOf, fieldsOf } from "../definitions/indexEntries.ts"
import { unchangedSince } from "../definitions/references.ts"
import { type AnyCollection, isFreshIn, type Need, olderFieldsOf } from "../shapes/fitShape.ts"
import type { MissedValues } from "../shapes/IrregularRows.ts"
import type { Shape } from "../shapes/shapes.ts"
import { isDroppedIn } from "../shapes/storedShape.ts"
import { declaredNameOf } from "../shapes/twinIndex.ts"
import { valueToStore } from "./readValue.ts"

type Values = ReadonlyArray<Uint8Array>

/** The oldest version in which the index entries of a row can have been computed. */
export const oldestOf = ({ migrations }: AnyCollection, { stored, version }: Shape): number =>
  Math.max(Math.min(version, stored.upgradingFrom ?? version), oldestVersionOf(migrations))

/** Identifies a value, given as its `mapKey`, among the values of all unique fields. */
export const idOf = (field: string, value: string): string => `${field} ${value}`

/** Deletes the property at the end of a path, or the array at which the path branches. */
const deleteAt = (value: unknown, [step, ...rest]: ReadonlyArray<string>): void => {
  if (step === undefined || !isFields(value)) return
  if (rest.length > 0 && isFields(value[step])) deleteAt(value[step], rest)
  else Reflect.deleteProperty(value, step)
}

export class Forms {
  /** The versions that rows can have. */
  readonly versions: Array<number> = []
  private readonly definition: AnyCollection
  private readonly shape: Shape
  /** For each index, its name without `nulls` and the length of that prefix. A scan needs them for every row. */
  private readonly withoutNulls = new Map<string, { readonly field: string; readonly length: number }>()

  constructor(definition: AnyCollection, shape: Shape) {
    this.definition = definition
    this.shape = shape
    // The upgrade of an earlier release lets other processes write the newest form before this one has read the shape
    // that allows it.
    const newest = shape.stored.upgradingFrom === undefined ? shape.stored.migrations : definition.migrations.length
    for (let version = oldestOf(definition, shape); version <= newest; version++) this.versions.push(version)
  }

  /** Returns the unique fields for which the usual check does not suffice. */
  changing(needs: ReadonlyArray<Need>): ReadonlyArray<Need> {
    const { stored, version } = this.shape
    const oldest = oldestOf(this.definition, this.shape)
    return needs.filter((need) => {
      if (!need.unique || need.migrations <= oldest || isDroppedIn(stored, need)) return false
      // The usual check suffices once the rows are rewritten, although an interrupted upgrade has left its mark.
      const isWhole = stored.unique.some((name) => declaredNameOf(name) === need.field)
      return !(isWhole && need.migrations <= version && isFreshIn(stored, need))
    })
  }

  /** Returns those of the changing fields for which `keeps` and `renames` name no index in some version. */
  unlisted(needs: ReadonlyArray<Need>): ReadonlyArray<Need> {
    return this.changing(needs).filter((need) => this.versions.some((version) => !this.indexFor(need, version)))
  }

  /** Returns the stored unique index that has the field's values for all rows of this version, if there is one. */
  indexFor(need: Need, version: number): string | undefined {
    const { migrations } = this.definition
    const { stored } = this.shape
    const fields = olderFieldsOf(migrations, need, version)
    if (fields === undefined) return undefined
    // Rows that are older than all of `versions` must have been rewritten for the oldest index.
    const since = version === this.versions[0] ? unchangedSince(migrations.slice(0, version), fields) : 0
    return this.usableIn(version).find(
      (name) =>
        fieldsOf(declaredNameOf(name)).join() === fields.join() &&
        foldAlike(name, need.field) &&
        isFreshIn(stored, { field: declaredNameOf(name), migrations: since, hasDefault: false })
    )
  }

  /**
   * Returns the indexes in which to look for `form`, the old form of a row that has `values` in an unlisted field. An
   * index that matches by chance is left out: `up` gives the same values without its fields.
   */
  sourcesOf(need: Need, version: number, form: unknown, packed: Uint8Array, values: Values): ReadonlyArray<string> {
    const { migrations, name: collection } = this.definition
    const valuesWithout = (fields: ReadonlyArray<string>) => {
      const rest = copyOf(form)
      for (const field of fields) deleteAt(rest, isFields(rest) && field in rest ? [field] : (stepsOf(field) ?? []))
      const up = () => migrated(migrations, rest, version, migrations.length, () => ({ collection }))
      return this.valuesIn(need.field, orElse(up, undefined), packed)
    }
    const matching = this.matching(need, version, form, packed, values)
    return matching.filter((name) => !areSameEntries(valuesWithout(fieldsOf(name)), values))
  }

  /** Returns the function with which a scan recognizes the irregular rows. */
  missedValues(needs: ReadonlyArray<Need>): MissedValues {
    const { definition } = this
    return async (packed, row) => {
      if (row.version >= definition.migrations.length) return []
      const version = Math.max(row.version, oldestOf(definition, this.shape))
      const value = await this.storedIn(definition.migrations.length, packed, row)
      if (value === undefined) return []
      const [stored, form] = [decodeValue(row.encoded), this.formOf(value, version)]
      const isAsStored = isEqual(form, stored)
      const isOwned = (name: string) =>
        isAsStored ||
        entriesNotIn(this.entriesIn(name, form, packed), this.entriesIn(name, stored, packed)).length === 0
      return needs.flatMap((need) => {
        const values = this.valuesIn(need.field, value, packed)
        const names = this.matching(need, version, form, packed, values)
        return names.length > 0 && names.every(isOwned) ? [] : values.map((one) => idOf(need.field, mapKey(one)))
      })
    }
  }

  /** Returns the `mapKey` of each value that a stored row has in the index, in the form of `version`. */
  async storedValues(field: string, version: number, packed: Uint8Array, row: Row): Promise<ReadonlyArray<string>> {
    return this.valuesIn(field, await this.storedIn(version, packed, row), packed).map(mapKey)
  }

  /** Converts a value of the newest version. Returns undefined if `down` fails, which it may after an upgrade. */
  formOf(value: unknown, version: number): unknown {
    const { migrations, name: collection } = this.definition
    if (version === migrations.length) return value
    return orElse(
      () => migrated(migrations, copyOf(value), migrations.length, version, () => ({ collection })),
      undefined
    )
  }

  entriesIn(field: string, value: unknown, packed: Uint8Array): ReadonlyArray<Uint8Array> {
    const index = { field, isUnique: true, isLiteral: isLiteralInShape(this.shape.stored, field) }
    return entriesOf(this.definition.name, index, value, packed)
  }

  /** Leaves out nulls. A null never violates uniqueness, so it must not cause any row to be read. */
  valuesIn(name: string, value: unknown, packed: Uint8Array): ReadonlyArray<Uint8Array> {
    let known = this.withoutNulls.get(name)
    if (known === undefined) {
      const field = indexNameWith(fieldsOf(name), { ...optionsOfIndex(name), nulls: false })
      known = { field, length: indexOf(this.definition.name, field).length }
      this.withoutNulls.set(name, known)
    }
    const { field, length } = known
    return this.entriesIn(field, value, packed).map((entry) => entry.subarray(length))
  }

  private async storedIn(version: number, packed: Uint8Array, row: Row): Promise<unknown> {
    const { migrations, name: collection } = this.definition
    try {
      return version === migrations.length
        ? await valueToStore(this.definition, row, rowKeyOf(collection, packed))
        : migrated(migrations, decodeValue(row.encoded), row.version, version, () => ({ collection }))
    } catch (error) {
      // A row whose migration fails has no value in this form. It must not stop the writes that correct such rows.
      if (error instanceof CollectionError && error.reason === "invalid-value") return undefined
      throw error
    }
  }

  /**
   * An index that a running upgrade adds is usable for the newer versions, because the upgrade fills it before the first
   * row in such a version is written.
   */
  private usableIn(version: number): ReadonlyArray<string> {
    const { adding, migrations, unique } = this.shape.stored
    return version > migrations ? [...unique, ...adding.flatMap((one) => (one.unique ? one.field : []))] : unique
  }

  /** Returns the unique indexes in which `form` has the same values, or which have the name of the field. */
  private matching(need: Need, version: number, form: unknown, packed: Uint8Array, values: Values) {
    return this.usableIn(version).filter((name) => {
      if (!foldAlike(name, need.field)) return false
      const old = this.valuesIn(declaredNameOf(name), form, packed)
      return old.length > 0 && (declaredNameOf(name) === need.field || areSameEntries(old, values))
    })
  }
}
