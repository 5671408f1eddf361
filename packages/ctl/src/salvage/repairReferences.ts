/**
 * A reference is stored in two shapes, and a salvage can lose either or bring back an older one. The child's shape has
 * the whole reference, so the parent's list of children is derived from it. What cannot be derived is reported.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { findOrphans, type ShapeChange, type StoredShape, updateShape } from "@reefkv/database/internal/rows"
import type { Relations } from "@reefkv/format/internal/browse"
import { messageOf } from "../CtlError.ts"
import { orphanText } from "../orphanText.ts"

const lostLine = (child: string, parent: string): string =>
  `${child}: its reference to ${parent} is lost. Call db.checkReferences before you write, which stores it again`

const orphanLines = async (store: ByteStore, name: string, signal: AbortSignal): Promise<ReadonlyArray<string>> => {
  try {
    const {
      missing,
      orphans: [first]
    } = await findOrphans(store.snapshot(), name, signal)
    if (first === undefined) return []
    return [`${name}: missing parents: ${missing}. For example, ${orphanText(first)}. ctl check-references lists them`]
  } catch (error) {
    // A failed report must not cost the user the salvaged rows.
    return [`${name}: its references could not be checked: ${messageOf(error)}`]
  }
}

/** `shapes` has all collections. Returns lines for the user. */
export const repairReferences = async (
  store: ByteStore,
  shapes: ReadonlyMap<string, Relations>,
  signal: AbortSignal
): Promise<ReadonlyArray<string>> => {
  const lines: Array<string> = []
  for (const [name, { referencedBy = [], references = [] }] of shapes) {
    const children = [...shapes].flatMap(([child, shape]) =>
      shape.references?.some(({ parent }) => parent === name) ? [child] : []
    )
    const lostChildren = referencedBy.filter((child) => !children.includes(child))
    // Without rows, the parent's key types are unknown, so it cannot get a shape.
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
