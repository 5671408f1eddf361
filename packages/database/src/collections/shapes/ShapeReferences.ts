/**
 * Keeps the references in the shapes of a database: it stores those of a definition, and finds those that point to a
 * collection. storedReferences.ts has their stored form.
 */

import { aheadOfOthers, type CommitLimit, type Store } from "@reefkv/client"
import { explainMissingRight, isOutsideRights } from "../../errors/errors.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { shownReference } from "../definitions/references.ts"
import { checkKeyTypes } from "./fitShape.ts"
import { addReferences, hasReference, readyIndexesFor, referenceIn } from "./storedReferences.ts"
import type { StoredShape } from "./storedShape.ts"
import type { IncomingReference, Target } from "./Target.ts"

interface LeasedShape {
  readonly stored: StoredShape
  readonly limit: CommitLimit
}

/** What this class needs of `Shapes`. */
interface Host {
  leased(collection: string): LeasedShape | undefined
  read(collection: string): Promise<LeasedShape | undefined>
  onReferencesChanged(collections: ReadonlyArray<string>): void
}

export class ShapeReferences {
  private readonly shapes: Host
  private readonly store: Store

  constructor(shapes: Host, store: Store) {
    this.shapes = shapes
    this.store = store
  }

  /** Stores the references of the definition. If they are stored already, it only reads the shapes of the parents. */
  async declare(definition: AnyCollection, shape: StoredShape): Promise<void> {
    const { name, references = [] } = definition
    const areStored = await Promise.all(
      references.map(
        ({ stored, to }) => hasReference(shape, referenceIn(shape, definition, stored)) && this.listsChild(to, name)
      )
    )
    const missing = references.filter((_, i) => !areStored[i])
    if (missing.length === 0) return
    try {
      await aheadOfOthers(() => this.store.transaction((txn) => addReferences(txn, definition, missing)))
    } catch (error) {
      const what = missing.map(({ stored }) => shownReference(stored)).join(" and ")
      throw explainMissingRight(error, name, `storing ${what} needs the right to write both collections`)
    } finally {
      this.shapes.onReferencesChanged([name, ...missing.map(({ to }) => to.name)])
    }
  }

  private async listsChild(parent: AnyCollection, child: string): Promise<boolean> {
    try {
      const shape = (await this.shapes.read(parent.name))?.stored
      if (shape !== undefined) checkKeyTypes(shape, parent)
      return shape?.referencedBy?.includes(child) === true
    } catch (error) {
      // Treat the reference as stored if the client may not read the parent. Such a client is refused anyway at each
      // write that needs a check.
      if (isOutsideRights(error)) return true
      throw error
    }
  }

  /** Adds to a target the parents and children that a write must check. */
  withLinks(target: Target, { referencedBy: children = [], references: parents = [] }: StoredShape): Target {
    if (children.length + parents.length === 0) return target
    const referencesFrom = (child: string) => this.referencesBetween(child, target.collection)
    return { ...target, links: { parents, children, referencesFrom } }
  }

  private async referencesBetween(child: string, parent: string): Promise<ReadonlyArray<IncomingReference>> {
    const listedIn = (shape: LeasedShape | undefined): ReadonlyArray<IncomingReference> =>
      shape?.stored.references
        ?.filter((reference) => reference.parent === parent)
        .map((reference) => {
          const index = reference.isInKey ? undefined : readyIndexesFor(shape.stored, reference)[0]?.field
          return { child, keyTypes: shape.stored.key, reference, index, limit: shape.limit }
        }) ?? []
    const leased = listedIn(this.shapes.leased(child))
    // Read the child's shape again unless the cached shape is usable, because it can predate the reference or the end
    // of a backfill.
    const isUsable = leased.length > 0 && leased.every((one) => one.reference.isInKey || one.index !== undefined)
    return isUsable ? leased : listedIn(await this.shapes.read(child))
  }
}
