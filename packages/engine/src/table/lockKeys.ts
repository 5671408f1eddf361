import { latin1Key } from "../cache/latin1Key.ts"
import type { ReadView } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"

/** The maximum number of remembered locks. With more, the memtable keeps a deletion for each lock that ends. */
export const lockKeysMax = 32_768

const all = { start: new Uint8Array(0), end: new Uint8Array(0), keyOnly: true, limit: lockKeysMax + 1 }

/** The keys of all locks, as text. Undefined if they are too many, or cannot be read. */
export const lockKeysIn = (view: Pick<ReadView, "scan">): ReadonlySet<string> | undefined => {
  const keys = new Set<string>()
  try {
    view.scan("lock", all, (key) => void keys.add(latin1Key(key)))
  } catch (cause) {
    // The write that needs these keys is in the journal already, and must not fail. A read of the damaged lock reports
    // it.
    if (cause instanceof EngineError) return undefined
    throw cause
  }
  return keys.size > lockKeysMax ? undefined : keys
}
