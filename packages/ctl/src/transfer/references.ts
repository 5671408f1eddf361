/** How the export and import of one collection treat its references. */
import type { AnyCollection, Database, StoredShape } from "@reefkv/database"
import { orphanText } from "../orphanText.ts"
import { BadInput } from "./FileRow.ts"

/**
 * Removes the references from a shape. A reference is stored in the shapes of both collections, so an import that
 * copied a single shape, as release 0.9 does, would store only half of the reference.
 */
export const withoutReferences = ({ referencedBy: _, references: __, ...shape }: StoredShape): StoredShape => shape

export const refersToItself = (name: string, shape: StoredShape | undefined): boolean =>
  shape?.references?.some(({ parent }) => parent === name) === true

/**
 * Returns the definition without its references to itself, or `definition` itself if it has none. An export is in key
 * order, so a row can precede its parent by any distance. The import therefore writes with the returned definition and
 * calls `addSelfReferences` at the end.
 */
export const withoutSelfReferences = (definition: AnyCollection): AnyCollection => {
  const { name, references: all = [] } = definition
  const references = all.filter(({ stored }) => stored.parent !== name)
  return references.length === all.length ? definition : { ...definition, references }
}

export const addSelfReferences = async (db: Database, definition: AnyCollection): Promise<void> => {
  const {
    missing,
    orphans: [first]
  } = await db.checkReferences(definition)
  if (first === undefined) return
  throw new BadInput(
    `missing parents after the last row: ${missing}. For example, ${orphanText(first)}. ctl check-references lists them`
  )
}
