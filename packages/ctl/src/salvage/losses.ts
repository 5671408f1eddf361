/** Names the losses of a salvage by collection and key. */

import { describeStored } from "@reefkv/database"
import type { Loss } from "@reefkv/embedded/tools"
import { compareBytes, EMPTY, equalBytes, hex, type KeyMode, keyText, nextKey, splitKeyspace } from "@reefkv/wire"

/** A loss whose `start` and `end` are user keys, without the keyspace prefix. An empty `end` means no upper bound. */
export interface UserLoss extends Loss {
  readonly kind: KeyMode
  readonly keyspace: number
  /** The range goes on into the keyspaces with higher ids, if there are any. */
  readonly isOpen: boolean
}

/** Sorts the losses and merges overlapping doubtful ranges that have the same cause. */
export const userLosses = (losses: ReadonlyArray<Loss>): ReadonlyArray<UserLoss> => {
  const joined: Array<Loss> = []
  for (const loss of losses.toSorted((a, b) => compareBytes(a.start, b.start))) {
    const last = joined.at(-1)
    if (last?.cause !== loss.cause || compareBytes(loss.start, last.end) >= 0) joined.push(loss)
    else if (compareBytes(loss.end, last.end) > 0) joined[joined.length - 1] = { ...last, end: loss.end }
  }
  return joined.map((loss) => {
    const { key: start = loss.start, keyspaceId: keyspace = 0, mode: kind = "txn" } = splitKeyspace(loss.start) ?? {}
    const end = splitKeyspace(loss.end)
    const isOpen = end?.keyspaceId !== keyspace
    return { ...loss, kind, keyspace, start, end: isOpen ? EMPTY : end.key, isOpen }
  })
}

const keysOf = ({ end, kind, start }: UserLoss): string => {
  const name = (key: Uint8Array) =>
    kind === "raw" ? `raw key ${keyText(key)}` : (describeStored(key) ?? `key ${keyText(key)}`)
  if (equalBytes(end, nextKey(start))) return name(start)
  if (start.length + end.length === 0) return kind === "raw" ? "all raw keys" : "all collections and transactional keys"
  const last = end.at(-1) === 0 ? end.subarray(0, -1) : end
  if (name(start) === name(last)) return `a part of ${name(start)}`
  return `from ${start.length === 0 ? "the start" : name(start)} to ${end.length === 0 ? "the end" : name(last)}`
}

export const describeLoss = (loss: UserLoss) => ({
  ...loss,
  what: keysOf(loss) + (loss.keyspace === 0 ? "" : ` in keyspace ${loss.keyspace}`),
  start: hex(loss.start),
  end: hex(loss.end)
})
