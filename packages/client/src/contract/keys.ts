/** Keys of one call, and ranges of keys. All are user keys. */
import { compareBytes, type KeyCodec } from "@reefkv/wire"

export interface KeyItem {
  readonly key: Uint8Array
  readonly value?: Uint8Array | undefined
  /** A precomputed result for `sizeOf`, for an item whose key and value are expensive to access. */
  readonly size?: number
}
export interface PairItem extends KeyItem {
  readonly value: Uint8Array
}
/** The size of key and value in bytes. */
export const sizeOf = (item: KeyItem): number => item.size ?? item.key.length + (item.value?.length ?? 0)

/** The keys of the items, in the form that requests have. */
export const encodeKeys = (codec: KeyCodec, items: ReadonlyArray<KeyItem>): Array<Uint8Array> =>
  items.map(({ key }) => codec.encodeKey(key))

/** The range `[start, end)`. An empty end means no upper bound. */
export interface Range {
  readonly start: Uint8Array
  readonly end: Uint8Array
}

/** The part of the range that is inside the region. */
export const clip = (region: Range, { start, end }: Range): Range => ({
  start: compareBytes(region.start, start) > 0 ? region.start : start,
  end: region.end.length > 0 && (end.length === 0 || compareBytes(region.end, end) < 0) ? region.end : end
})

/** Returns true if the range ends within the region. The range must start in the region. */
export const endsWithin = ({ end }: Range, region: Range): boolean =>
  region.end.length === 0 || (end.length > 0 && compareBytes(end, region.end) <= 0)

/**
 * The longest key that the client expects every store to accept, allowing for the four-byte prefix of API version V2.
 * The default limit is higher, but a configuration file from before 0.14 can still set 4,096 bytes.
 */
export const usualKeyBytesMax = 4_092

/**
 * Returns the part of the range that is inside the region, as the bounds of a request. For a reverse scan the bounds
 * are swapped.
 */
export const requestBounds = (codec: KeyCodec, region: Range, range: Range, reverse = false) => {
  const { end, start } = codec.encodeRange(clip(region, range))
  return reverse ? { startKey: end, endKey: start } : { startKey: start, endKey: end }
}
