/**
 * The hash of a key in deadlock errors: FarmHash's `Fingerprint64`. Clients compare it with the hashes of their own
 * keys, to decide whether the failed statement may be retried. It must therefore match their function bit for bit.
 *
 * This implementation uses bigint and is slow, so use it only for keys. Source: google/farmhash `farmhashna`.
 */
const k0 = 0xc3a5c85c97cb3127n
const k1 = 0xb492b66fbe98f273n
const k2 = 0x9ae16a3b2f90404fn

const u64 = (value: bigint): bigint => BigInt.asUintN(64, value)
const rotate = (value: bigint, bits: bigint): bigint => u64((value >> bits) | (value << (64n - bits)))
const shiftMix = (value: bigint): bigint => value ^ (value >> 47n)

const mix = (u: bigint, v: bigint, factor: bigint): bigint => {
  const a = shiftMix(u64((u ^ v) * factor))
  return u64(shiftMix(u64((v ^ a) * factor)) * factor)
}

export const fingerprint64 = (bytes: Uint8Array): bigint => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const { length } = bytes
  if (length > 64) return ofLong(view)
  const factor = u64(k2 + 2n * BigInt(length))
  if (length > 16) return ofMiddle(view, factor)
  if (length >= 8) {
    const a = u64(word(view, 0) + k2)
    const b = word(view, length - 8)
    return mix(u64(rotate(b, 37n) * factor + a), u64((rotate(a, 25n) + b) * factor), factor)
  }
  if (length >= 4) {
    const start = BigInt(view.getUint32(0, true))
    return mix(BigInt(length) + (start << 3n), BigInt(view.getUint32(length - 4, true)), factor)
  }
  if (length === 0) return k2
  const y = BigInt(view.getUint8(0) + (view.getUint8(length >> 1) << 8))
  const z = BigInt(length + (view.getUint8(length - 1) << 2))
  return u64(shiftMix(u64(y * k2) ^ u64(z * k0)) * k2)
}

const word = (view: DataView, at: number): bigint => view.getBigUint64(at, true)

/** Hashes an input of 17 to 64 bytes. */
const ofMiddle = (view: DataView, factor: bigint): bigint => {
  const length = view.byteLength
  const isShort = length <= 32
  const a = u64(word(view, 0) * (isShort ? k1 : k2))
  const b = word(view, 8)
  const c = u64(word(view, length - 8) * factor)
  const d = u64(word(view, length - 16) * k2)
  const y = u64(rotate(u64(a + b), 43n) + rotate(c, 30n) + d)
  const z = mix(y, u64(a + rotate(u64(b + k2), 18n) + c), factor)
  if (isShort) return z
  const e = u64(word(view, 16) * factor)
  const f = word(view, 24)
  const g = u64((y + word(view, length - 32)) * factor)
  const h = u64((z + word(view, length - 24)) * factor)
  return mix(u64(rotate(u64(e + f), 43n) + rotate(g, 30n) + h), u64(e + rotate(u64(f + a), 18n) + g), factor)
}

type Pair = readonly [bigint, bigint]

/** Mixes the 32 bytes at offset `at` into two words. */
const mix32 = (view: DataView, at: number, a: bigint, b: bigint): Pair => {
  const last = word(view, at + 24)
  const first = u64(a + word(view, at))
  const sum = u64(first + word(view, at + 8) + word(view, at + 16))
  return [u64(sum + last), u64(rotate(u64(b + first + last), 21n) + rotate(sum, 44n) + first)]
}

const ofLong = (view: DataView): bigint => {
  const seed = 81n
  let x = u64(seed * k2 + word(view, 0))
  let y = u64(seed * k1 + 113n)
  let z = u64(shiftMix(u64(y * k2 + 113n)) * k2)
  let v: Pair = [0n, 0n]
  let w: Pair = [0n, 0n]
  const round = (at: number, factor: bigint, weight: bigint): void => {
    x = u64(rotate(u64(x + y + v[0] + word(view, at + 8)), 37n) * factor)
    y = u64(rotate(u64(y + v[1] + word(view, at + 48)), 42n) * factor)
    x ^= u64(w[1] * weight)
    y = u64(y + v[0] * weight + word(view, at + 40))
    z = u64(rotate(u64(z + w[0]), 33n) * factor)
    v = mix32(view, at, u64(v[1] * factor), u64(x + w[0]))
    w = mix32(view, at + 32, u64(z + w[1]), u64(y + word(view, at + 16)))
    const swapped = z
    z = x
    x = swapped
  }
  const rest = (view.byteLength - 1) % 64
  const end = view.byteLength - 1 - rest
  for (let at = 0; at < end; at += 64) round(at, k1, 1n)
  // The last round covers the last 64 bytes, and so some bytes a second time.
  const factor = u64(k1 + ((z & 0xffn) << 1n))
  w = [u64(w[0] + BigInt(rest)), w[1]]
  v = [u64(v[0] + w[0]), v[1]]
  w = [u64(w[0] + v[0]), w[1]]
  round(view.byteLength - 64, factor, 9n)
  return mix(u64(mix(v[0], w[0], factor) + shiftMix(y) * k0 + z), u64(mix(v[1], w[1], factor) + x), factor)
}
