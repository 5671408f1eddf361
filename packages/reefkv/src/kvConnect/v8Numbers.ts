/**
 * Numbers and bigints in V8's serialization format, which Deno KV uses for values. `node:v8` cannot replace this,
 * because it has another format on Bun. Source: V8's src/objects/value-serializer.cc.
 */

/** The tag of the version, and version 15. */
const header = [0xff, 15]
/** The tags `I`, `U`, `N` and `Z`. */
const [int32, uint32, double, bigint] = [0x49, 0x55, 0x4e, 0x5a] as const

/** Returns undefined if the bytes are anything else. */
export const readNumber = (bytes: Uint8Array): number | bigint | undefined => {
  let at = header.length + 1
  const varint = (): number => {
    let value = 0
    for (let scale = 1; ; scale *= 128) {
      const byte = bytes[at++] ?? 0
      value += (byte % 128) * scale
      if (byte < 128) return value
    }
  }
  const endsAfter = (length: number): boolean => at + length === bytes.length
  const tag = bytes[0] === header[0] ? bytes[header.length] : undefined
  if (tag === double) return endsAfter(8) ? Buffer.from(bytes).readDoubleLE(at) : undefined
  const first = varint()
  const [half, isNegative] = [Math.floor(first / 2), first % 2 === 1]
  if (tag === uint32 && endsAfter(0)) return first
  if (tag === int32 && endsAfter(0)) return isNegative ? -half - 1 : half
  if (tag !== bigint || !endsAfter(half)) return undefined
  const size = BigInt(`0x0${Uint8Array.from(bytes.subarray(at)).reverse().toHex()}`)
  return isNegative ? -size : size
}

const varintOf = (value: number): Array<number> =>
  value < 128 ? [value] : [(value % 128) + 128, ...varintOf(Math.floor(value / 128))]

export const writeNumber = (value: number | bigint): Uint8Array => {
  if (typeof value === "number") {
    const bytes = Buffer.of(...header, double, ...new Uint8Array(8))
    bytes.writeDoubleLE(value, header.length + 1)
    return bytes
  }
  // The digits have 64 bits each, and zero has none.
  const hex = value === 0n ? "" : (value < 0n ? -value : value).toString(16)
  const digits = Uint8Array.fromHex(hex.padStart(Math.ceil(hex.length / 16) * 16, "0")).reverse()
  return Buffer.concat([Buffer.of(...header, bigint, ...varintOf(digits.length * 2 + Number(value < 0n))), digits])
}
