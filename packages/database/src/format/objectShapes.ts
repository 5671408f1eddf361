/**
 * Learns the shapes of the objects that `decodePlain` meets often. A shape is a sequence of field names, so an optional
 * field makes two shapes, and a nested object has its own shape. Shapes with the same number of fields form a prefix
 * tree of their names.
 *
 * The creation of a shape's objects is compiled as an object literal, because adding properties by computed names takes
 * several times as long.
 */
import { argumentFollows, majorTypes } from "./cborHeads.ts"

type Create = (values: ReadonlyArray<unknown>) => object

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
}

export const shapeFieldsMax = 64
export const shapeNameBytesMax = 128
/**
 * The maximum number of shapes. When it is reached, all shapes are forgotten, and the shapes that are still in use are
 * learned again.
 */
export const shapesMax = 512
/** The maximum number of different names at one position of the tree. A further name replaces the oldest. */
export const alternativesMax = 16
/** On average, one of this many objects of unknown shapes is sampled. A power of two. */
const objectsPerSample = 64
/**
 * A shape is compiled after this many samples, or about 500 objects. By then decoding them has taken ten times as long
 * as the compilation.
 */
const samplesToCompile = 8
/**
 * The maximum number of shapes whose samples are being counted. When it is reached, all counts are reset, so objects
 * with ever-changing names are never compiled.
 */
const candidatesMax = 256

const trees = Array.from({ length: shapeFieldsMax + 1 }, (): Pick<ShapeField, "next"> => ({ next: undefined }))
let shapes = 0
/** The number of samples of each shape that is not compiled yet. */
const candidates = new Map<string, number>()
let mayGenerateCode = true
let sampler = 0

/** The first field of the shapes with this many fields. */
export const firstFieldOf = (size: number): ShapeField | undefined =>
  size <= shapeFieldsMax ? trees[size]?.next : undefined

/** Samples objects to learn new shapes. Call it with each decoded object that had no known shape. */
export const onUnknownShape = (object: object, size: number): void => {
  // Sample pseudo-randomly, because a fixed interval could hit the same nested object in every row.
  sampler = (Math.imul(sampler, 1_664_525) + 1_013_904_223) | 0
  if ((sampler >>> 24) % objectsPerSample === 0 && mayGenerateCode && size > 0 && size <= shapeFieldsMax)
    sample(Object.keys(object))
}

/**
 * True if a name may appear in a compiled shape. The names of `Object.prototype`, above all `__proto__`, are excluded
 * because an object literal treats them differently from an assignment.
 */
const isCompilable = (name: string): boolean =>
  !(name in Object.prototype) && Buffer.byteLength(name) <= shapeNameBytesMax

const sample = (names: ReadonlyArray<string>): void => {
  if (!names.every(isCompilable)) return
  const id = JSON.stringify(names)
  const samples = (candidates.get(id) ?? 0) + 1
  if (samples < samplesToCompile) {
    if (candidates.size === candidatesMax && samples === 1) candidates.clear()
    candidates.set(id, samples)
  } else {
    candidates.delete(id)
    addShape(names)
  }
}

export const forgetShapes = (): void => {
  for (const tree of trees) tree.next = undefined
  shapes = 0
}

const addShape = (names: ReadonlyArray<string>): void => {
  if (shapes === shapesMax) forgetShapes()
  let parent = trees[names.length] as Pick<ShapeField, "next">
  let last: ShapeField | undefined
  for (let position = 0; position < names.length; position++) parent = last = fieldAfter(parent, names, position)
  if (last === undefined || last.create !== undefined) return
  last.create = compile(names)
  shapes += 1
}

/** Finds or adds the field with the name at this position. */
const fieldAfter = (parent: Pick<ShapeField, "next">, names: ReadonlyArray<string>, position: number): ShapeField => {
  const name = names[position] as string
  for (let field = parent.next, count = 1; field !== undefined; field = field.alternative, count++) {
    if (field.names[position] === name) return field
    if (count === alternativesMax - 1 && field.alternative?.names[position] !== name) field.alternative = undefined
  }
  const text = Buffer.from(name)
  const initial = majorTypes.text << 5
  const head = text.length < argumentFollows ? [initial | text.length] : [initial | argumentFollows, text.length]
  const length = head.length + text.length
  const padded = Buffer.from([...head, ...text, 0, 0, 0, 0])
  const words = Array.from({ length: (length >> 2) + 1 }, (_, i) => padded.readInt32LE(4 * i))
  const lastMask = (1 << (8 * (length & 3))) - 1
  parent.next = { length, words, lastMask, names, alternative: parent.next, next: undefined, create: undefined }
  return parent.next
}

const compile = (names: ReadonlyArray<string>): Create | undefined => {
  // This is safe from code injection: only the names enter the code, and a JSON string is a valid JavaScript string
  // literal, even with U+2028 or a lone surrogate.
  const fields = names.map((name, i) => `${JSON.stringify(name)}:values[${i}]`)
  try {
    return new Function("values", `return{${fields.join(",")}}`) as Create
  } catch {
    // A content security policy or a runtime flag forbids generating code. The error differs between runtimes, so any
    // error is caught. Decoding also works without compiled shapes.
    mayGenerateCode = false
    return undefined
  }
}
