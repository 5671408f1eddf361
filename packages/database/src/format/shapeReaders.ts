/**
 * Compiles a reader for a shape that occurs very often. The reader compares the field names without a loop, and decodes
 * short strings and small integers inline. These rules hold:
 *
 * 1. The generated code consists only of the fixed snippets below and of integers. It never contains stored text.
 * 2. A reader returns exactly what decodePlain.ts would. It delegates all other items to that decoder. At the first
 *    name that differs, it delegates the rest of the object, so no byte is decoded twice.
 * 3. A reader checks each position against `end`, because beyond `end` the decoder's buffer still holds earlier values.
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
  /** Reads the fields after `matched`. `values` contains the `count` values read so far. */
  fieldsAfter(matched: ShapeField, values: Array<unknown>, count: number, depth: number): unknown
}

/**
 * Returns the source of a condition that is true if the bytes at `at` are not this field's name. It compares four bytes
 * at a time.
 */
const nameDiffers = ({ lastMask, length, words }: ShapeField): string => {
  const wordDiffers = (word: number, i: number): string => {
    const mask = i === length >> 2 ? lastMask : -1
    return `(view.getInt32(at + ${4 * i}, true) & ${mask}) !== ${word}`
  }
  return [`${length} > end - at`, ...words.map(wordDiffers)].join(" || ")
}

// The next three code snippets expect an item's initial byte in `head`. Each sets `value`, and moves `at` past the
// item.

/**
 * Reads a short string. For the initial bytes 96 to 119, the length is the byte minus 96; for 120, the length is in the
 * next byte. The snippet stores the length in `head`.
 */
const shortText = `
  if (head >= 96 && head <= 120) {
    head = head < 120 ? head - 96 : bytes[++at];
    at += 1 + head;
    if (at > end) return notPlain;
    value = textAt(at - head, at);
  }`

/**
 * Reads a small integer. An initial byte below 24 is the value itself. After 24 the value is in the next byte, and
 * after 25 in the next two bytes.
 */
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

/**
 * Returns the source that reads one field. The first field's name is not checked, because the reader's caller has
 * already matched it.
 */
const readField = (field: ShapeField, index: number, sampleValue: unknown): string => `
  ${index === 0 ? "" : checkName(field, index)}
  at += ${field.length};
  head = bytes[at];
  ${readValue(sampleValue)}
  if (at > end || typeof value === "symbol") return notPlain;
  value${index} = value;`

/**
 * Compiles the reader for a shape. `sample` contains the field values of one object, whose types select the fast paths.
 * Throws if the runtime forbids generating code.
 */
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
