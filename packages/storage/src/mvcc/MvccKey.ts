/** A transactional key in its two forms. */
import { versionBytes } from "@reefkv/engine"
import { slabMemcomparable } from "@reefkv/wire"

export interface MvccKey {
  /** The key in requests, in locks and in errors. */
  readonly user: Uint8Array
  /**
   * The memcomparable encoding of the key, as used in the `lock` column family. The `write` and `default` families
   * append a timestamp to it.
   */
  readonly stored: Uint8Array
}

/**
 * Creates both forms of a key. The stored form is a view into a shared slab, so it should not be kept beyond the
 * request.
 */
export const mvccKey = (user: Uint8Array): MvccKey => ({ user, stored: slabMemcomparable(user) })

/** Compares the timestamps of two versioned keys without decoding them. */
export const haveSameTimestamp = (a: Uint8Array, b: Uint8Array): boolean => {
  const endA = a.length
  const endB = b.length
  for (let i = 1; i <= versionBytes; i++) if (a[endA - i] !== b[endB - i]) return false
  return true
}

/**
 * Returns true if `versioned` is a version of `stored`. It compares from the end, where neighbouring keys differ. A
 * native comparison would need a new view for each row.
 */
export const isVersionOf = (stored: Uint8Array, versioned: Uint8Array): boolean => {
  if (versioned.length !== stored.length + versionBytes) return false
  for (let at = stored.length - 1; at >= 0; at--) if (stored[at] !== versioned[at]) return false
  return true
}
