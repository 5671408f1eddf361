/**
 * Sends the event `reference-not-stored` when a read uses a definition whose reference is not stored yet. The read must
 * not store the reference itself, because that could lock out the previous version of the program.
 */
import { outsideTransaction, type Store } from "@reefkv/client"
import { KvError } from "../../errors/errors.ts"
import type { OnEvent } from "../../events/events.ts"
import { rowsOf, tuplesWith } from "../../format/layout.ts"
import { read, storable } from "../../store/read.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { isSameReference, shownReference } from "../definitions/references.ts"
import { referenceIn } from "./storedReferences.ts"
import type { StoredShape } from "./storedShape.ts"

/** The most collections that are reported. A program can define any number. */
const reportedMax = 1_024

export class UnstoredReferences {
  private readonly store: Store
  private readonly onEvent: OnEvent
  private readonly reported = new Set<string>()

  constructor(store: Store, onEvent: OnEvent) {
    this.store = store
    this.onEvent = onEvent
  }

  onRead(definition: AnyCollection, shape: StoredShape): void {
    const { name: collection, references = [] } = definition
    const missing = references.filter(
      ({ stored }) => !shape.references?.some((one) => isSameReference(one, referenceIn(shape, definition, stored)))
    )
    if (missing.length === 0 || this.reported.has(collection) || this.reported.size === reportedMax) return
    this.reported.add(collection)
    const what = missing.map(({ stored }) => shownReference(stored)).join(" and ")
    const message = `${what} will protect no rows until stored by a write with this definition. Call db.checkReferences at the deploy`
    // Report in the background, so that the program's read does not wait.
    void outsideTransaction(async () => {
      // Do not warn about a new, empty collection. Such a collection has a shape only because a child's reference has
      // stored one.
      if (shape.referencedBy === undefined || (await this.mayHaveRows(collection)))
        this.onEvent({ type: "reference-not-stored", collection, message })
    })
  }

  /**
   * Returns whether the collection may have rows. It reads in a separate snapshot, so that no transaction or live query
   * depends on the range.
   */
  private async mayHaveRows(collection: string): Promise<boolean> {
    const range = storable(tuplesWith(rowsOf(collection)))
    try {
      return (await read(this.store.snapshot(), { range, limit: 1, reverse: false })).length > 0
    } catch (error) {
      // After an error, such as a missing right to scan, warn anyway, because the warning is still true. A closed
      // database, however, sends no events.
      return !(error instanceof KvError && error.reason === "closed")
    }
  }
}
