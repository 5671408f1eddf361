/**
 * Finds the groups that are blocked because `keepOrder` makes them wait for an earlier message. It scans the hold rows,
 * which name the blocking messages, so its cost does not depend on the number of other messages.
 */
import { laneStep, priorityStep } from "../../format/lanes.ts"
import { decodeRow } from "../../format/layout.ts"
import { queueKeys } from "../../format/messages.ts"
import { decodeValue } from "../../format/values.ts"
import type { Count } from "./counts.ts"
import type { QueueReader } from "./QueueReader.ts"
import { asSerial, queueKeyIn } from "./storedMessage.ts"
import { unlessForeign } from "./storedRow.ts"

/** The maximum number of groups that are listed by name. Further groups are only counted. */
const namedGroupsMax = 10
/**
 * The number of rows that the scan may read per hold row. The holds are interleaved with other bookkeeping rows of the
 * groups with the highest priority.
 */
const rowsPerHold = 4

export interface HeldGroup {
  readonly group: string
  /** The id of the message that blocks the group. The following fields describe that message too. */
  readonly id: string
  readonly attempts: number
  /** The error of the last attempt. Absent if the job has postponed the message. */
  readonly error?: string
  readonly isPostponed: boolean
  /** The time until the message runs again, or 0 if it is due. */
  readonly dueInMs: number
}

/** Both fields are absent if a complete search has found nothing. */
export interface Holds {
  /** The blocked groups, sorted by the number of attempts, highest first. */
  readonly heldGroups?: ReadonlyArray<HeldGroup>
  readonly heldGroupCount?: Count
}

/** Returns the stored keys of the messages that a hold row names. A corrupt hold row yields no keys. */
const positionsIn = (queue: QueueReader, bytes: Uint8Array): ReadonlyArray<Uint8Array> => {
  const keys = unlessForeign(() => decodeValue(decodeRow(bytes).encoded))
  return (Array.isArray(keys) ? keys : []).flatMap((key: unknown) => {
    const [, dueMs, ...rest]: ReadonlyArray<unknown> = Array.isArray(key) ? key : []
    const serial = asSerial(rest)
    if (serial === undefined || typeof dueMs !== "number" || Number.isNaN(dueMs)) return []
    return [queue.keyOf(queueKeys.waiting(dueMs, serial))]
  })
}

const byUrgency = (a: HeldGroup, b: HeldGroup): number => b.attempts - a.attempts || b.dueInMs - a.dueInMs

export const findHolds = async (
  queue: QueueReader,
  bounds: { readonly holds: number; readonly bytes: number }
): Promise<Holds> => {
  const holdAt = (hash: number): Uint8Array => queue.keyOf(queueKeys.hold(hash))
  const positions: Array<Uint8Array> = []
  const limit = rowsPerHold * (bounds.holds + 1)
  let rows = 0
  await queue.scan({ start: holdAt(laneStep), end: holdAt(priorityStep), limit }, (storedKey, bytes) => {
    rows += 1
    const key = queueKeyIn(queue.name, storedKey)
    if (key !== undefined && key.join() === queueKeys.hold(key[1]).join()) positions.push(...positionsIn(queue, bytes))
    return positions.length <= bounds.holds
  })
  const groups = new Map<string, HeldGroup>()
  // Count a hold only if its message is still there, because older releases move and delete a message without updating
  // its hold row.
  const read = await queue.visitKeys(positions.slice(0, bounds.holds), bounds.bytes, (position, bytes) => {
    const { attempts, dueMs, error, group, id, isPostponed } = queue.messageOf(position, bytes)
    if (group === undefined) return
    const cause = !isPostponed && error !== undefined && { error }
    const held = { group, id, attempts, ...cause, isPostponed, dueInMs: Math.max(0, dueMs - queue.nowMs) }
    const other = groups.get(group)
    if (other === undefined || byUrgency(held, other) < 0) groups.set(group, held)
  })
  const isPartial = rows === limit || read < positions.length
  return {
    ...(groups.size > 0 && { heldGroups: [...groups.values()].sort(byUrgency).slice(0, namedGroupsMax) }),
    ...((groups.size > 0 || isPartial) && { heldGroupCount: { count: groups.size, hasMore: false, isPartial } })
  }
}
