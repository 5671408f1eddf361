/** Sends the event `reference-not-stored`. A read must not store the reference, because that could lock out the previous program. */
import type { ByteStore } from "@reefkv/client/facade"
import { outsideTransaction } from "@reefkv/client/internal"
import { rowsOf, tuplesWith } from "@reefkv/format/internal"
import { KvError } from "../../common/errors.ts"
import type { OnEvent } from "../../common/events.ts"
import { read, storable } from "../../common/read.ts"
import { isSameReference, shownReference } from "../definitions/references.ts"
import type { AnyCollection } from "./fitShape.ts"
import type { StoredShape } from "./storedShape.ts"

/** The most collections that are reported. A program can define any number. */
const reportedMax = 1_024

export class UnstoredReferences {
  private readonly store: ByteStore
  private readonly onEvent: OnEvent
  private readonly reported = new Set<string>()

  constructor(store: ByteStore, onEvent: OnEvent) {
    this.store = store
    this.onEvent = onEvent
  }

  onRead({ name: collection, references = [] }: AnyCollection, shape: StoredShape): void {
    const missing = references.filter(({ stored }) => !shape.references?.some((one) => isSameReference(one, stored)))
    if (missing.length === 0 || this.reported.has(collection) || this.reported.size === reportedMax) return
    this.reported.add(collection)
    const what = missing.map(({ stored }) => shownReference(stored)).join(" and ")
    const message = `${what} will protect no rows until stored by a write with this definition. Call db.checkReferences at the deploy`
    // The program's read does not wait for this.
    void outsideTransaction(async () => {
      // A new collection has no shape, unless a child's reference has stored one.
      if (shape.referencedBy === undefined || (await this.mayHaveRows(collection)))
        this.onEvent({ type: "reference-not-stored", collection, message })
    })
  }

  /** Uses its own snapshot, so no transaction or live query depends on the range. */
  private async mayHaveRows(collection: string): Promise<boolean> {
    const range = storable(tuplesWith(rowsOf(collection)))
    try {
      return (await read(this.store.snapshot(), { range, limit: 1, reverse: false })).length > 0
    } catch (error) {
      // The client may lack the right to scan. The warning is true in any case, but a closed database sends no events.
      return !(error instanceof KvError && error.reason === "closed")
    }
  }
}
