/** The nodes of the trees in objectShapes.ts. */

/**
 * Reads the object whose first field name is at offset `at`, and moves the decoder past the object. The caller has
 * already matched that name.
 */
export type ShapeReader = (at: number, end: number, depth: number) => unknown

export type Create = (values: ReadonlyArray<unknown>) => object

/** A field name at one position in a tree of shapes. */
export interface ShapeField {
  /** The length of the encoded name, including its CBOR header. */
  readonly length: number
  /** The encoded name as little-endian words. The last word has 0 to 3 bytes, which `lastMask` selects. */
  readonly words: ReadonlyArray<number>
  readonly lastMask: number
  /**
   * The field names of one of the shapes that contain this field. All such shapes have the same names up to this
   * position.
   */
  readonly names: ReadonlyArray<string>
  /** The next sibling in the tree: a field with another name at the same position. */
  alternative: ShapeField | undefined
  next: ShapeField | undefined
  /** Builds the object from its field values. Set only on the last field of a shape. */
  create: Create | undefined
  /** On the last field of a shape: how many more objects are decoded before the shape gets a specialized reader. */
  objectsUntilReader: number
  /**
   * A specialized reader for one of the shapes that begin with this field. It passes objects of other shapes on to the
   * general decoder. Set only on a first field.
   */
  read: ShapeReader | undefined
}
