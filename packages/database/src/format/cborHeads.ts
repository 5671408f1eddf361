/** Constants for the head of a CBOR item, named as in RFC 8949, section 3. */

/** The high three bits of an item's initial byte. */
export const majorTypes = { positive: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5 } as const
export const initialBytes = {
  positive64: 0x1b,
  negative64: 0x3b,
  map16: 0xb9,
  time: 0xc1,
  false: 0xf4,
  true: 0xf5,
  null: 0xf6,
  undefined: 0xf7,
  single: 0xfa,
  double: 0xfb
} as const
/**
 * If the low five bits of the initial byte have this value or one of the next two, the argument follows in 1, 2 or 4
 * bytes.
 */
export const argumentFollows = 24
export const headBytesMax = 9
