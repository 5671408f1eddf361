/** Minimal protobuf encoding of length-delimited fields, for the requests to etcd and to count the fields of replies. */

export interface Field {
  readonly number: number
  readonly bytes: Uint8Array
}

const varintBytes = (value: number): number => {
  let bytes = 1
  while (value >= 0x80) {
    value = Math.floor(value / 0x80)
    bytes++
  }
  return bytes
}

const writeVarint = (into: Uint8Array, at: number, value: number): number => {
  while (value >= 0x80) {
    into[at++] = (value % 0x80) | 0x80
    value = Math.floor(value / 0x80)
  }
  into[at++] = value
  return at
}

const lengthDelimited = 2

/** A message of byte fields, in this order. */
export const message = (fields: ReadonlyArray<Field>): Uint8Array => {
  let length = 0
  for (const { bytes, number } of fields) length += varintBytes(number * 8) + varintBytes(bytes.length) + bytes.length
  const into = new Uint8Array(length)
  let at = 0
  for (const { bytes, number } of fields) {
    at = writeVarint(into, at, number * 8 + lengthDelimited)
    at = writeVarint(into, at, bytes.length)
    into.set(bytes, at)
    at += bytes.length
  }
  return into
}

/** The bytes of a field whose value is a small number, below 128. Concatenated with others they are a message. */
export const smallNumber = (number: number, value: number): Uint8Array => Uint8Array.of(number * 8, value)

/** Calls `onField` for each field with a length. Fields that are numbers are passed over. */
const eachField = (bytes: Uint8Array, onField: (number: number, content: Uint8Array) => void): void => {
  for (let at = 0; at < bytes.length;) {
    const tag = readVarint(bytes, at)
    const next = readVarint(bytes, tag.end)
    const kind = tag.value % 8
    if (kind === lengthDelimited) {
      at = next.end + next.value
      onField(Math.floor(tag.value / 8), bytes.subarray(next.end, at))
    } else if (kind === 0) at = next.end
    else throw new Error(`a message has a field of kind ${kind}`)
  }
}

/** How often a message has this field. Only the tags and lengths are read, so a large reply costs the client little. */
export const countFields = (bytes: Uint8Array, field: number): number => {
  let count = 0
  eachField(bytes, (number) => {
    if (number === field) count++
  })
  return count
}

const readVarint = (bytes: Uint8Array, at: number): { readonly value: number; readonly end: number } => {
  let value = 0
  for (let scale = 1; ; scale *= 0x80) {
    const byte = bytes[at++]
    if (byte === undefined) throw new Error("a message ends inside a number")
    value += (byte & 0x7f) * scale
    if (byte < 0x80) return { value, end: at }
  }
}
