/** Tells which transactional keys belong to the package `reefkv`. database/src/format/layout.ts lists those keys. */
import type { KvError } from "@reefkv/client"
import { countersName, findShape, isStoredQueue, type Reads } from "@reefkv/database"
import type { KeyOwner } from "@reefkv/server"
import { textIfUtf8 } from "@reefkv/wire"
import { Effect } from "effect"

/** The type codes of the tuple encoding: a string, the integer 0, and a positive integer of one byte. */
const stringCode = 0x02
const zeroCode = 0x14
const smallIntegerCode = 0x15
/** Under the empty name, these sections hold the counters and their expiries. */
const counterSections = [0, 4, 5]

/** Decodes the name and the number with which each of the package's keys begins. The rest of the key may be damaged. */
const headOf = (key: Uint8Array): { readonly name: string; readonly section: number } | undefined => {
  // A string ends at a zero byte. A zero within it is followed by 0xff.
  const end = key.findIndex((byte, at) => byte === 0 && key[at + 1] !== 0xff)
  if (key[0] !== stringCode || end < 0) return undefined
  const name = textIfUtf8(key.subarray(1, end).filter((byte) => byte !== 0xff))
  const code = key[end + 1]
  const section = code === zeroCode ? 0 : code === smallIntegerCode ? key[end + 2] : undefined
  return name === undefined || section === undefined ? undefined : { name, section }
}

/** A program may use tuples for keys of its own, so a name counts only if a collection of that name is stored. */
export const keyOwner = Effect.fnUntraced(function* (
  reads: Reads,
  key: Uint8Array
): Effect.fn.Return<KeyOwner | undefined, KvError> {
  const head = headOf(key)
  if (head === undefined) return undefined
  const { name, section } = head
  if (name === "") {
    return counterSections.includes(section)
      ? { text: "the counters", collection: countersName }
      : { text: "the locks and expiries of the package reefkv" }
  }
  const shape = yield* findShape(reads, name)
  if (shape === undefined) return undefined
  const noun = (yield* isStoredQueue(reads, name, shape)) ? "queue" : "collection"
  return { text: `the ${noun} ${JSON.stringify(name)}`, collection: name }
})
