/**
 * Parses the user's encryption keys. A password is refused, because an attacker with a copy of the archive could guess
 * it offline.
 */
import { Effect } from "effect"
import type { ArchiveError } from "../Archive.ts"
import { type ArchiveOptions, type Environment, invalidOption } from "../options.ts"

const keyBytes = 32

/** "none" stands for objects that are not encrypted. */
export type Key = Uint8Array | "none"

export interface Keys {
  readonly writing: Key
  /** All keys that may decrypt objects, beginning with the key for writing. */
  readonly reading: ReadonlyArray<Key>
}

const parseKey = (given: unknown): Key | undefined => {
  // Bytes that do not have the length of a key may be the content of a file that holds the key as text.
  if (given instanceof Uint8Array) {
    return given.length === keyBytes ? Buffer.from(given) : parseKey(Buffer.from(given).toString())
  }
  const text = typeof given === "string" ? given.trim() : ""
  if (text === "none") return text
  if (/^[0-9a-f]{64}$/i.test(text)) return Buffer.from(text, "hex")
  return /^[\w+/-]{43}=?$/.test(text) ? Buffer.from(text, "base64") : undefined
}

const keyOf = (given: unknown, what: string): Effect.Effect<Key, ArchiveError> => {
  const key = parseKey(given)
  if (key !== undefined) return Effect.succeed(key)
  const problem = given === "" || (given instanceof Uint8Array && given.length === 0) ? "is empty" : "is not a key"
  const rule = `A key is ${keyBytes} random bytes, as base64 or hex. "openssl rand -base64 ${keyBytes}" makes one`
  return Effect.fail(invalidOption(`${what} ${problem}. ${rule}`))
}

export const keysOf = Effect.fnUntraced(function* (
  options: Pick<ArchiveOptions, "key" | "oldKeys">,
  environment: Environment
): Effect.fn.Return<Keys, ArchiveError> {
  // An empty variable is not treated as unset, but fails below. A secret that failed to load must not turn the
  // encryption off.
  const key = options.key === undefined ? environment["REEFKV_BACKUP_KEY"] : options.key
  const oldKeys = options.oldKeys ?? environment["REEFKV_BACKUP_OLD_KEYS"]?.match(/[^\s,]+/g) ?? []
  if (!Array.isArray(oldKeys)) return yield* invalidOption("The old keys of the backup must be an array")
  if (key === undefined && oldKeys.length > 0) {
    return yield* invalidOption('The backup has old keys, but no key. To write without encryption, give the key "none"')
  }
  const source = options.key === undefined ? "REEFKV_BACKUP_KEY" : "The key of the backup"
  const writing = key === undefined ? "none" : yield* keyOf(key, source)
  const old = yield* Effect.forEach(oldKeys, (one, at) => keyOf(one, `Old key ${at + 1} of the backup`))
  return { writing, reading: [writing, ...old] }
})
