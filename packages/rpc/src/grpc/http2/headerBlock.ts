/**
 * Encodes header lists without the dynamic table of HPACK. So a block can be encoded once and sent on every connection.
 * Responses have few headers; indexing would save little.
 */

/** A literal header field without indexing, with a literal name (RFC 7541, 6.2.2). */
const literal = (name: string, value: string): Buffer => {
  const nameBytes = Buffer.from(name, "latin1")
  const valueBytes = Buffer.from(value, "latin1")
  return Buffer.concat([Buffer.from([0]), length(nameBytes.length), nameBytes, length(valueBytes.length), valueBytes])
}

/**
 * Encodes a string's length as an HPACK integer with a 7-bit prefix. The first bit is 0, which means that the string is
 * not Huffman-coded.
 */
const length = (value: number): Buffer => {
  if (value < 0x7f) return Buffer.from([value])
  const bytes = [0x7f]
  let rest = value - 0x7f
  while (rest >= 0x80) {
    bytes.push((rest & 0x7f) | 0x80)
    rest >>>= 7
  }
  bytes.push(rest)
  return Buffer.from(bytes)
}

/** Entries of the static table. */
const indexed: Readonly<Record<string, number>> = {
  ":status 200": 8,
  ":method POST": 3,
  ":scheme http": 6
}

/** Encodes a list of headers. Values are encoded as latin1, one byte per character. */
export const headerBlock = (headers: ReadonlyArray<readonly [name: string, value: string]>): Buffer =>
  Buffer.concat(
    headers.map(([name, value]) => {
      const index = indexed[`${name} ${value}`]
      return index === undefined ? literal(name, value) : Buffer.from([0x80 | index])
    })
  )
