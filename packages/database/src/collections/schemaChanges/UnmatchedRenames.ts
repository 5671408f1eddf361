/**
 * Finds the names in `{ rename }` steps that no row has, during the dry run of an upgrade. Such a name is probably
 * misspelled. It can also be an optional field that was never set, so it is reported, and not refused.
 */

import type { OnEvent } from "../../events/events.ts"
import type { Row } from "../../format/layout.ts"
import { shown } from "../../format/shown.ts"
import { decodeValue } from "../../format/values.ts"
import { migrated } from "../../schemas/migrations/upgraded.ts"
import { partAt } from "../../schemas/values/leaves.ts"
import type { AnyCollection } from "../definitions/Collection.ts"

export class UnmatchedRenames {
  private readonly definition: AnyCollection
  /** The old names that no row has had so far, each with the version of the values that its step gets. */
  private unmatched: ReadonlyArray<{ readonly name: string; readonly version: number }>
  private hasRows = false

  /** `from` is the version in which rows are written before the upgrade. */
  constructor(definition: AnyCollection, from: number) {
    this.definition = definition
    this.unmatched = definition.migrations.flatMap((one, version) =>
      version < from || typeof one === "function" || one["~changes"] === undefined
        ? []
        : Object.keys(one.renames ?? {}).map((name) => ({ name, version }))
    )
  }

  /** The row's migrations must already have succeeded. */
  check(row: Row): void {
    const { migrations, name: collection } = this.definition
    const valueIn = (version: number) =>
      migrated(migrations, decodeValue(row.encoded), row.version, version, () => ({ collection }))
    this.hasRows = true
    this.unmatched = this.unmatched.filter(
      ({ name, version }) => row.version <= version && partAt(valueIn(version), name) === undefined
    )
  }

  report(onEvent: OnEvent): void {
    for (const { name, version } of this.hasRows ? this.unmatched : []) {
      const message = `migration ${version + 1} renames ${shown(name)}, but no row has that field. If the name is misspelled, call db.downgrade, and correct it`
      onEvent({ type: "migration-suspect", collection: this.definition.name, message })
    }
  }
}
