/**
 * Remembers the names of recently written queue groups, for error messages. The stored keys contain only the hash of a
 * group's name.
 */

import { unpackKey } from "../format/key.ts"
import { lanesEnd, priorityStep } from "../format/lanes.ts"
import { queueKeys } from "../format/messages.ts"
import { shown } from "../format/shown.ts"

/**
 * The most names that are remembered. Beyond that, the least recently written group is forgotten, and an error calls it
 * "a group".
 */
export const groupNamesMax = 1_024

/**
 * Maps the hash of a group to its name. All databases and queues can share this map, because the hash depends only on
 * the name.
 */
const names = new Map<number, string>()

export const rememberGroup = (lane: number, group: string): void => {
  const hash = lane % priorityStep
  names.delete(hash)
  names.set(hash, group)
  if (names.size > groupNamesMax) names.delete(names.keys().next().value ?? hash)
}

/**
 * Describes the key of an id's claim, or of a helper row that keeps a group in order. Returns undefined for other keys.
 * `stored` must be a key that `describeStored` can decode.
 */
export const describeQueueRow = (stored: Uint8Array): string | undefined => {
  const [queue, , kind, lane, ...rest] = unpackKey(stored, ["string", "bigint"])
  const id = typeof kind === "string" && lane === 0 && rest.join() === "0,0" ? /^id:(.+)/s.exec(kind)?.[1] : undefined
  if (id !== undefined) return `the id ${shown(id)} of the queue ${queue}`
  if (typeof lane !== "number" || lane <= 0 || lane >= lanesEnd) return undefined
  if (kind !== queueKeys.tail(lane)[0] || rest.length !== 2) return undefined
  const name = names.get(lane % priorityStep)
  return `${name === undefined ? "a group" : `the group ${shown(name)}`} of the queue ${queue}`
}
