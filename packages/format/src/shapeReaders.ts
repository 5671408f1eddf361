/**
 * Compiles a reader for a shape that occurs very often. It compares the names without a loop, and reads short texts and
 * small integers itself. These rules hold:
 *
 * 1. The code consists of the fixed pieces below and of integers. It never contains stored text.
 * 2. A reader returns exactly what decodePlain.ts would. It leaves all other items to that decoder, and at the first name
 *    that differs, the rest of the object too. So no byte is decoded twice.
 * 3. A reader compares each position with `end`, because the decoder's buffer still holds earlier values there.
 */
import type { ShapeField, ShapeReader } from "./ShapeField.ts"

/** What a reader needs of the decoder. */
export interface DecoderParts {
  readonly bytes: Uint8Array
  readonly view: DataView
  readonly notPlain: symbol
  position(): number
  moveTo(at: number): void
  item(depth: number): unknown
  textAt(start: number, end: number): unknown
  /** Reads the fields after `matched`. `values` has the `count` values so far. */
  fieldsAfter(matched: ShapeField, values: Array<unknown>, count: number, depth: number): unknown
}

/** A condition that holds unless the field's name is at `at`. It compares four bytes at a time. */
const nameDiffers = ({ lastMask, length, words }: ShapeField): string => {
  const wordDiffers = (word: number, i: number): string => {
    const mask = i === length >> 2 ? lastMask : -1
    return `(view.getInt32(at + ${4 * i}, true) & ${mask}) !== ${word}`
  }
  return [`${length} > end - at`, ...words.map(wordDiffers)].join(" || ")
}

// The next three pieces get an item's initial byte in `head`. Each sets `value`, and moves `at` behind the item.

/** The initial bytes 96 to 119 hold the length of a text, and after 120 the next byte does. `head` becomes that length. */
const shortText = `
  if (head >= 96 && head <= 120) {
    head = head < 120 ? head - 96 : bytes[++at];
    at += 1 + head;
    if (at > end) return notPlain;
    value = textAt(at - head, at);
  }`

/** An integer below 24 is its initial byte. One byte follows after 24, and two after 25. */
const smallInteger = `
  if (head < 24) {
    value = head;
    at++;
  } else if (head < 26) {
    value = head < 25 ? bytes[at + 1] : view.getUint16(at + 1);
    at += head - 22;
  }`

const anyItem = `
  {
    moveTo(at);
    value = item(depth);
    at = position();
  }`

const readValue = (sampleValue: unknown): string => {
  if (typeof sampleValue === "string") return `${shortText} else ${anyItem}`
  if (typeof sampleValue === "number") return `${smallInteger} else ${anyItem}`
  return anyItem
}

const checkName = (field: ShapeField, index: number): string => `
  fieldsRead = ${index};
  if (${nameDiffers(field)}) break knownShape;`

/** The reader's caller has compared the first name. */
const readField = (field: ShapeField, index: number, sampleValue: unknown): string => `
  ${index === 0 ? "" : checkName(field, index)}
  at += ${field.length};
  head = bytes[at];
  ${readValue(sampleValue)}
  if (at > end || typeof value === "symbol") return notPlain;
  value${index} = value;`

/** `sample` has the values of one object, whose types choose the fast paths. Throws where generating code is forbidden. */
export const compileReader = (
  decoder: DecoderParts,
  fields: ReadonlyArray<ShapeField>,
  sample: ReadonlyArray<unknown>
): ShapeReader => {
  const values = fields.map((_, i) => `value${i}`).join(", ")
  const code = `
    const { bytes, view, notPlain, position, moveTo, item, textAt, fieldsAfter } = decoder;
    const { create } = fields.at(-1);
    return (at, end, depth) => {
      let head, value, fieldsRead, ${values};
      knownShape: {
        ${fields.map((field, i) => readField(field, i, sample[i])).join("")}
        moveTo(at);
        return create([${values}]);
      }
      moveTo(at);
      return fieldsAfter(fields[fieldsRead - 1], [${values}], fieldsRead, depth);
    };`
  return new Function("decoder", "fields", code)(decoder, fields) as ShapeReader
}
