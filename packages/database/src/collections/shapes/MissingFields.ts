/** Sends the event `field-missing` when a read finds a row without a required field. */
import { outsideTransaction } from "@reefkv/client/internal"
import { describeKey, rowsOf, shown, unpackKey } from "@reefkv/format/internal"
import type { OnEvent } from "../../events/events.ts"
import { lacksAnyOf, requiredFieldsOf } from "../../schemas/requiredFields.ts"
import type { AnyCollection } from "../definitions/Collection.ts"

/** The most collections that are reported. A program can define any number of them. */
const collectionsMax = 1_024
/**
 * A list checks each of its first `firstRows` rows, and then every `sampleStep`th row. The step is prime, so that
 * periodic patterns in the rows rarely escape the check.
 */
const firstRows = 100
const sampleStep = 17

/** Whether a list checks all fields of the row at this position. */
export const isSampled = (position: number): boolean => position < firstRows || position % sampleStep === 0

export class MissingFields {
  private readonly onEvent: OnEvent
  /** The reported fields of each collection. */
  private readonly reported = new Map<string, Set<string>>()
  /**
   * Caches the definition of the last checked row and its required fields, which saves a lookup for each row of a list.
   */
  private last: AnyCollection | undefined
  private required: ReadonlyArray<string> = []

  constructor(onEvent: OnEvent) {
    this.onEvent = onEvent
  }

  /**
   * Reports the required fields that the row lacks. `value` is the row after migrations and defaults, and `stored` is
   * its stored key.
   */
  check(definition: AnyCollection, value: unknown, stored: Uint8Array): void {
    if (definition !== this.last) {
      this.required = requiredFieldsOf(definition.schema)
      this.last = definition
    }
    if (!lacksAnyOf(this.required, value)) return
    for (const field of this.required) {
      if (value[field] === undefined) this.report(definition, field, stored)
    }
  }

  report({ keyTypes, name: collection }: AnyCollection, field: string, stored: Uint8Array): void {
    const fields = this.reported.get(collection)
    if (fields === undefined ? this.reported.size >= collectionsMax : fields.has(field)) return
    this.reported.set(collection, (fields ?? new Set<string>()).add(field))
    const key = unpackKey(stored, keyTypes, rowsOf(collection).length)
    const message = `the row ${describeKey(key)} lacks the required field ${shown(field)}. Add a default or a migration for it. db.checkIndexes(collection) finds all such rows`
    // Call the listener outside the reading transaction's context, so that the listener may use the database.
    outsideTransaction(() => this.onEvent({ type: "field-missing", collection, field, key, message }))
  }
}
