/** How an item of CBOR begins, in the terms of RFC 8949, section 3. */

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
/** From this value on, the low five bits say that 1, 2 or 4 bytes follow. */
export const argumentFollows = 24
export const headBytesMax = 9
