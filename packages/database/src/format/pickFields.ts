/**
 * Decodes selected top-level fields of a value, and skips the other fields without building them. It handles the same
 * kinds of CBOR items as decodePlain.ts, and declines any other value. The tests compare it with `decodeValue`.
 *
 * It always walks to the end of the value. A malformed item after the wanted fields is therefore still detected, and if
 * a name occurs twice, the last field wins, as in the decoder.
 */
import { argumentFollows, initialBytes, majorTypes } from "./cborHeads.ts"
import { decodeValueAt } from "./values.ts"

/**
 * Stores the value of each wanted field in `values`, in the order of the names, with undefined for a missing field.
 * Returns false if the whole value has to be decoded instead.
 */
export type FieldPicker = (encoded: Uint8Array, values: Array<unknown>) => boolean

const declined = -1

/**
 * Returns how many bytes of argument follow the initial byte. The caller must have excluded the reserved and indefinite
 * forms.
 */
const argumentBytesOf = (initial: number): number => {
  const bits = initial & 0x1f
  return bits < argumentFollows ? 0 : 1 << (bits - argumentFollows)
}

const hasShortArgument = (initial: number): boolean => (initial & 0x1f) <= argumentFollows + 2

/**
 * Reads the argument (a number or a length) of the item at `at`, which must have at most 32 bits. Returns NaN if the
 * bytes end too early.
 */
const argumentAt = (bytes: Uint8Array, at: number): number => {
  const bits = (bytes[at] as number) & 0x1f
  if (bits < argumentFollows) return bits
  let argument = 0
  for (let left = 1 << (bits - argumentFollows); left > 0; left--) argument = argument * 256 + (bytes[++at] as number)
  return argument
}

const isNumber = (initial: number): boolean =>
  initial === initialBytes.double ||
  initial === initialBytes.single ||
  (initial >> 5 <= majorTypes.negative && hasShortArgument(initial))

/** The size of an item by its initial byte. 0 if the size depends on further bytes, or if the item is declined. */
const itemSizes = new Uint8Array(256).map((_, initial) => {
  const majorType = initial >> 5
  if (majorType === majorTypes.bytes || majorType === majorTypes.text)
    return argumentBytesOf(initial) === 0 ? 1 + (initial & 0x1f) : 0
  const isSimple = initial >= initialBytes.false && initial <= initialBytes.undefined
  const isBigint = initial === initialBytes.positive64 || initial === initialBytes.negative64
  return isSimple || isBigint || isNumber(initial) ? 1 + argumentBytesOf(initial) : 0
})

const double = new DataView(new ArrayBuffer(8))

/** Decodes one item. Numbers and dates are decoded directly, because `decodeValueAt` would first copy the bytes. */
const itemAt = (bytes: Uint8Array, start: number, end: number): unknown => {
  const initial = bytes[start] as number
  if (initial >> 5 <= majorTypes.negative && hasShortArgument(initial)) {
    return initial >> 5 === majorTypes.positive ? argumentAt(bytes, start) : -1 - argumentAt(bytes, start)
  }
  if (initial === initialBytes.time) return new Date(Math.round((itemAt(bytes, start + 1, end) as number) * 1_000))
  if (initial !== initialBytes.double) return decodeValueAt(bytes, start, end)
  for (let i = 0; i < 8; i++) double.setUint8(i, bytes[start + 1 + i] as number)
  return double.getFloat64(0)
}

const isAt = (name: Uint8Array, bytes: Uint8Array, start: number): boolean => {
  for (let i = 0; i < name.length; i++) if (name[i] !== bytes[start + i]) return false
  return true
}

/**
 * Caches the UTF-8 bytes of field names, because encoding a name takes as long as picking from several rows. The cache
 * is bounded, because names can come from a request.
 */
const encodedNames = new Map<string, Uint8Array>()
const encodedNamesMax = 1_024
const cachedLengthMax = 256

const encodedName = (name: string): Uint8Array => {
  const known = encodedNames.get(name)
  if (known !== undefined) return known
  const encoded = new TextEncoder().encode(name)
  if (encodedNames.size === encodedNamesMax) encodedNames.clear()
  if (name.length <= cachedLengthMax) encodedNames.set(name, encoded)
  return encoded
}

/**
 * Creates the picking function. Its constants are passed as parameters, because bundlers turn module-level constants
 * into variables, which V8 checks at each use.
 */
const makePick = (sizes: Uint8Array, { array, map, text }: typeof majorTypes, { time }: typeof initialBytes) => {
  /** Returns the position after the item that begins at `start`, which may be beyond `end`, or `declined`. */
  const endOfItem = (bytes: Uint8Array, start: number, end: number): number => {
    let at = start
    for (let left = 1; left > 0; left--) {
      if (at >= end) return declined
      const initial = bytes[at] as number
      const size = sizes[initial] as number
      if (size !== 0) at += size
      else if (initial === time) {
        if (!isNumber(bytes[++at] as number)) return declined
        left += 1
      } else {
        const majorType = initial >> 5
        let argument = initial & 0x1f
        const follows = argument - argumentFollows
        if (majorType > map || follows > 2) return declined
        at += 1
        if (follows >= 0) {
          const headEnd = at + (1 << follows)
          if (headEnd > end) return declined
          for (argument = 0; at < headEnd; at++) argument = argument * 256 + (bytes[at] as number)
        }
        if (majorType < array) at += argument
        else left += majorType === map ? 2 * argument : argument
      }
    }
    return at
  }

  /** `lengthBits` has a bit for the length of each wanted name, modulo 32. */
  return (
    wanted: ReadonlyArray<Uint8Array>,
    lengthBits: number,
    bytes: Uint8Array,
    values: Array<unknown>
  ): boolean => {
    const end = bytes.length
    const initial = bytes[0] as number
    if (initial >> 5 !== map || !hasShortArgument(initial)) return false
    for (let i = 0; i < wanted.length; i++) values[i] = undefined
    let at = 1 + argumentBytesOf(initial)
    for (let left = argumentAt(bytes, 0); left > 0; left--) {
      const head = bytes[at] as number
      if (head >> 5 !== text) return false
      let length = (sizes[head] as number) - 1
      if (length < 0) {
        if (!hasShortArgument(head)) return false
        length = argumentAt(bytes, at)
        at += argumentBytesOf(head)
      }
      const start = at + 1 + length
      if (!(start < end)) return false
      const size = sizes[bytes[start] as number] as number
      at = size === 0 ? endOfItem(bytes, start, end) : start + size
      if (at < 0 || at > end) return false
      if ((lengthBits & (1 << length)) === 0) continue
      for (let i = 0; i < wanted.length; i++) {
        const name = wanted[i] as Uint8Array
        if (name.length === length && isAt(name, bytes, start - length)) values[i] = itemAt(bytes, start, at)
      }
    }
    return at === end
  }
}

const pick = makePick(itemSizes, majorTypes, initialBytes)

export const fieldPickerOf = (names: ReadonlyArray<string>): FieldPicker => {
  // Decline a name with a lone surrogate. UTF-8 cannot represent it, so its bytes would match a different name.
  if (!names.every((name) => name.isWellFormed())) return () => false
  const wanted = names.map(encodedName)
  const lengthBits = wanted.reduce((bits, { length }) => bits | (1 << length), 0)
  return (bytes, values) => pick(wanted, lengthBits, bytes, values)
}
