/** A transactional key in its two forms. */
import { versionBytes } from "@reefkv/engine"
import { slabMemcomparable } from "@reefkv/wire/internal"

export interface MvccKey {
  /** The key in requests, in locks and in errors. */
  readonly user: Uint8Array
  /** Its memcomparable form: the key in the lock family. The write and default families append a timestamp. */
  readonly stored: Uint8Array
}

/** For the time of a request: the stored form is a view into a slab. */
export const mvccKey = (user: Uint8Array): MvccKey => ({ user, stored: slabMemcomparable(user) })

/** Compares the timestamps of two versioned keys without decoding them. */
export const haveSameTimestamp = (a: Uint8Array, b: Uint8Array): boolean => {
  const endA = a.length
  const endB = b.length
  for (let i = 1; i <= versionBytes; i++) if (a[endA - i] !== b[endB - i]) return false
  return true
}

/** From the end, where neighbouring keys differ. A call of the runtime would need a view of each row. */
export const isVersionOf = (stored: Uint8Array, versioned: Uint8Array): boolean => {
  if (versioned.length !== stored.length + versionBytes) return false
  for (let at = stored.length - 1; at >= 0; at--) if (stored[at] !== versioned[at]) return false
  return true
}
