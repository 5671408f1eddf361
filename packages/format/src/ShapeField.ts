/** The nodes of the trees in objectShapes.ts. */

/** Reads the object whose first name is at `at`, and moves the decoder behind it. The caller has compared that name. */
export type ShapeReader = (at: number, end: number, depth: number) => unknown

export type Create = (values: ReadonlyArray<unknown>) => object

/** A field name at one position in a tree of shapes. */
export interface ShapeField {
  /** The length of the encoded name, with its head. */
  readonly length: number
  /** Its bytes as little-endian words. The last word has 0 to 3 bytes, which `lastMask` selects. */
  readonly words: ReadonlyArray<number>
  readonly lastMask: number
  /** The names of a shape that this field belongs to. Up to this position they are the same for all such shapes. */
  readonly names: ReadonlyArray<string>
  /** Another name at the same position. */
  alternative: ShapeField | undefined
  next: ShapeField | undefined
  /** Only the last field of a shape has it. */
  create: Create | undefined
  /** The last field of a shape counts it down to 0. */
  objectsUntilReader: number
  /** Only a first field has it. It reads one of the shapes that begin with this field, and hands over the others. */
  read: ShapeReader | undefined
}
