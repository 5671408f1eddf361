/** The keys of a queue have only the hash of a group. For errors, this file keeps the names of recently written groups. */
import { shown } from "@reefkv/format"
import { lanesEnd, priorityStep, queueKeys, unpackKey } from "@reefkv/format/internal"

/** Above it, the group that was written longest ago is forgotten, and an error speaks only of "a group". */
export const groupNamesMax = 1_024

/** By the hash, which depends only on the name. So all databases and queues can share the map. */
const names = new Map<number, string>()

export const rememberGroup = (lane: number, group: string): void => {
  const hash = lane % priorityStep
  names.delete(hash)
  names.set(hash, group)
  if (names.size > groupNamesMax) names.delete(names.keys().next().value ?? hash)
}

/** Undefined unless the key is one of the rows that keep a group in order. `describeStored` must know the key. */
export const describeGroupRow = (stored: Uint8Array): string | undefined => {
  const [queue, , kind, lane, ...rest] = unpackKey(stored, ["string", "bigint"])
  if (typeof lane !== "number" || lane <= 0 || lane >= lanesEnd) return undefined
  if (kind !== queueKeys.tail(lane)[0] || rest.length !== 2) return undefined
  const name = names.get(lane % priorityStep)
  return `${name === undefined ? "a group" : `the group ${shown(name)}`} of the queue ${queue}`
}
