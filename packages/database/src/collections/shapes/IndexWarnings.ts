/** Sends the event `index-unused`, which tells a program why it cannot use an index that it declares. */

import type { OnEvent } from "../../events/events.ts"
import { plainNameOf } from "../../format/indexPaths.ts"
import { oldestVersionOf } from "../../schemas/migrations/upgraded.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { adviceBeforeUpgrade, type Need } from "./fitShape.ts"
import { indexIn, isDroppedIn, type StoredShape, writtenVersionOf } from "./storedShape.ts"
import type { FieldDefault } from "./Target.ts"

export class IndexWarnings {
  private readonly onEvent: OnEvent
  /** Whether the definition has begun to write, and so adds its indexes to the shape. */
  private readonly isWriter: (definition: AnyCollection) => boolean
  private readonly reported = new WeakSet<Need | FieldDefault>()

  constructor(onEvent: OnEvent, isWriter: (definition: AnyCollection) => boolean) {
    this.onEvent = onEvent
    this.isWriter = isWriter
  }

  /** Reports an index that will not become ready by itself, once for each definition. */
  reportUnused(definition: AnyCollection, shape: StoredShape, need: Need): void {
    const { name: collection } = definition
    const field = plainNameOf(need.field)
    const isDropped = isDroppedIn(shape, need)
    const waitsForUpgrade = need.migrations > writtenVersionOf(shape) && shape.upgradingFrom === undefined
    const waitsForWrite = !this.isWriter(definition) && !indexIn(shape, need.field)
    if (this.reported.has(need) || !(isDropped || waitsForUpgrade || waitsForWrite)) return
    this.reported.add(need)
    // A migration without `down` needs no upgrade, because the first write stores it.
    const message = isDropped
      ? `the ${need.unique ? "unique " : ""}index of ${field} was dropped, and this program still declares it. db.indexed adds it again`
      : !waitsForUpgrade || need.migrations <= oldestVersionOf(definition.migrations)
        ? `searches by ${field} read all rows until a write or db.indexed adds its index`
        : `searches by ${field} read all rows until db.upgrade. ${adviceBeforeUpgrade(shape, definition, need)}`
    this.onEvent({ type: "index-unused", collection, field, message })
  }

  /** Reports a default that makes searches read all rows, once for each definition. */
  reportUnlisted({ name: collection }: AnyCollection, own: FieldDefault): void {
    if (this.reported.has(own)) return
    this.reported.add(own)
    const message = `searches that can match the default of ${own.field} read all rows, because a program with an older reefkv package may write rows without that field. Call db.upgrade when no such program is left`
    this.onEvent({ type: "index-unused", collection, field: own.field, message })
  }
}
