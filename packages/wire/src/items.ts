/**
 * Keys and values as in the files of a backup, one after the other:
 *
 *   type (1 byte), key length, value length (4 bytes each, big-endian), key, value
 *
 * Type 0 is a value, 1 a deleted key, 2 a value followed by the Unix second of its expiry (8 bytes, a double).
 * Stores write this form too, so that a backup does not have to touch each key.
 */
import { WireError } from "./codec/WireError.ts"
import { ownedUninitialized, shortenOwned } from "./ownedBytes.ts"

/** The type is named only here, because the declarations of the package must not need those of Node. */
const ownedBuffer = (length: number): Buffer => ownedUninitialized(length) as Buffer

const headBytes = 9
const expiryBytes = 8
const types = { value: 0, deleted: 1, expiring: 2 } as const

export interface Item {
  readonly key: Uint8Array
  /** Undefined: the key is deleted, which only incremental backups have. */
  readonly value: Uint8Array | undefined
  /** Unix seconds; 0 if the value does not expire. */
  readonly expiresAt: number
}

/** Bytes behind the expected end, so that the last item seldom makes the buffer grow. */
const slackBytes = 64 * 1024

/** Appends items to a buffer that grows. */
export class ItemsWriter {
  private buffer: Buffer
  private at = 0
  count = 0

  /** `bytes`: the expected size. */
  constructor(bytes: number) {
    this.buffer = ownedBuffer(bytes + slackBytes)
  }

  get bytes(): number {
    return this.at
  }

  /** Leaves out the first `keyFrom` bytes of the key. */
  add(key: Uint8Array, value: Uint8Array | undefined, expiresAt = 0, keyFrom = 0): void {
    // A client chooses `keyFrom`. With a negative length, `finish` would return memory that this writer has not written.
    const keyBytes = Math.max(0, key.length - keyFrom)
    const valueBytes = value?.length ?? 0
    const start = this.at
    const hasExpiry = value !== undefined && expiresAt !== 0
    const end = start + headBytes + keyBytes + valueBytes + (hasExpiry ? expiryBytes : 0)
    if (end > this.buffer.length) this.grow(end)
    const { buffer } = this
    buffer[start] = value === undefined ? types.deleted : hasExpiry ? types.expiring : types.value
    putUint32(buffer, start + 1, keyBytes)
    putUint32(buffer, start + 5, valueBytes)
    // Keys are short, and for them a loop takes less time than a view and a copy.
    for (let i = 0; i < keyBytes; i++) buffer[start + headBytes + i] = key[keyFrom + i] as number
    if (value !== undefined) buffer.set(value, start + headBytes + keyBytes)
    if (hasExpiry) buffer.writeDoubleBE(expiresAt, end - expiryBytes)
    this.at = end
    this.count++
  }

  /** The written bytes, a view. The first result owns the buffer (`releaseOwned`). */
  finish(): Uint8Array {
    return shortenOwned(this.buffer, this.at)
  }

  private grow(needed: number): void {
    const larger = ownedBuffer(Math.max(needed, this.buffer.length * 2))
    larger.set(this.buffer.subarray(0, this.at))
    this.buffer = larger
  }
}

const putUint32 = (buffer: Uint8Array, at: number, value: number): void => {
  buffer[at] = value >>> 24
  buffer[at + 1] = value >>> 16
  buffer[at + 2] = value >>> 8
  buffer[at + 3] = value
}

/** The complete items at the start of `data`, as views, and the number of bytes that they take. Throws WireError. */
export const decodeItems = (data: Uint8Array): readonly [Array<Item>, number] => {
  const items: Array<Item> = []
  const view = new DataView(data.buffer, data.byteOffset, data.length)
  let at = 0
  while (at + headBytes <= data.length) {
    const type = data[at] as number
    if (type > types.expiring) throw new WireError("malformed-key", `unknown type ${type} of an item`, at, "items")
    const valueAt = at + headBytes + view.getUint32(at + 1)
    const valueEnd = valueAt + view.getUint32(at + 5)
    const end = valueEnd + (type === types.expiring ? expiryBytes : 0)
    if (end > data.length) break
    items.push({
      key: data.subarray(at + headBytes, valueAt),
      value: type === types.deleted ? undefined : data.subarray(valueAt, valueEnd),
      expiresAt: type === types.expiring ? view.getFloat64(valueEnd) : 0
    })
    at = end
  }
  return [items, at]
}

/** Smaller buffers may be a pool that other arrays use too. */
const releasedBytesMin = 256 * 1024

/**
 * Detaches the whole buffer of a large block. The caller must be its sole owner, which is not so for a received block.
 *
 * @deprecated It cannot check that. ReefKV's own packages use `releaseOwned`.
 */
export const releaseItems = ({ buffer, length }: Uint8Array): void => {
  if (length >= releasedBytesMin && buffer instanceof ArrayBuffer) buffer.transfer(0)
}
