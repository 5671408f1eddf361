import { latin1Key } from "../cache/latin1Key.ts"
import type { ReadView } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"

/**
 * The maximum number of older locks whose keys a memtable remembers. If there are more, the memtable keeps a tombstone
 * for every deleted lock.
 */
export const lockKeysMax = 32_768

const all = { start: new Uint8Array(0), end: new Uint8Array(0), keyOnly: true, limit: lockKeysMax + 1 }

/** Returns the keys of all locks, as strings. Returns undefined if there are too many, or if they cannot be read. */
export const lockKeysIn = (view: Pick<ReadView, "scan">): ReadonlySet<string> | undefined => {
  const keys = new Set<string>()
  try {
    view.scan("lock", all, (key) => void keys.add(latin1Key(key)))
  } catch (cause) {
    // Do not throw: the write that needs these keys is already in the journal, and must not fail. A read of the corrupt
    // lock reports the error.
    if (cause instanceof EngineError) return undefined
    throw cause
  }
  return keys.size > lockKeysMax ? undefined : keys
}
