/**
 * Repairs references after a salvage. A reference is stored in the shapes of both the child and the parent collection,
 * and a salvage can lose either shape or bring back an older version. The child's shape has the whole reference, so the
 * parent's list of children is rebuilt from it. References that cannot be rebuilt are reported.
 */
import type { Store } from "@reefkv/client"
import type { Relations } from "@reefkv/database"
import { findOrphans, type ShapeChange, type StoredShape, updateShape } from "@reefkv/database"
import { messageOf } from "@reefkv/wire"
import { orphanText } from "../orphanText.ts"

const lostLine = (child: string, parent: string): string =>
  `${child}: its reference to ${parent} is lost. Call db.checkReferences before you write, which stores it again`

const orphanLines = async (store: Store, name: string, signal: AbortSignal): Promise<ReadonlyArray<string>> => {
  try {
    const {
      missing,
      orphans: [first]
    } = await findOrphans(store.snapshot(), name, signal)
    if (first === undefined) return []
    return [`${name}: missing parents: ${missing}. For example, ${orphanText(first)}. ctl check-references lists them`]
  } catch (error) {
    // Report the error instead of throwing, because a failed check must not abort the salvage.
    return [`${name}: its references could not be checked: ${messageOf(error)}`]
  }
}

/** `shapes` must contain all collections. Returns report lines for the user. */
export const repairReferences = async (
  store: Store,
  shapes: ReadonlyMap<string, Relations>,
  signal: AbortSignal
): Promise<ReadonlyArray<string>> => {
  const lines: Array<string> = []
  for (const [name, { referencedBy = [], references = [] }] of shapes) {
    const children = [...shapes].flatMap(([child, shape]) =>
      shape.references?.some(({ parent }) => parent === name) ? [child] : []
    )
    const lostChildren = referencedBy.filter((child) => !children.includes(child))
    // A parent that has no rows left cannot get a new shape, because its key types are unknown.
    const lostParents = references.map(({ parent }) => parent).filter((parent) => !shapes.has(parent))
    lines.push(
      ...lostChildren.map((child) => lostLine(child, name)),
      ...lostParents.map((parent) => lostLine(name, parent))
    )
    const repaired = (shape: StoredShape): ShapeChange => ({
      references: shape.references?.filter(({ parent }) => shapes.has(parent)),
      referencedBy: children
    })
    if (lostChildren.length + lostParents.length > 0 || children.length !== referencedBy.length)
      await updateShape(store, name, repaired)
    if (references.length > lostParents.length) lines.push(...(await orphanLines(store, name, signal)))
  }
  return [...new Set(lines)]
}
