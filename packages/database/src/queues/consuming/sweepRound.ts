/** One round of the cleanup in sweep.ts. */

import { laneStep, lanesEnd } from "../../format/lanes.ts"
import { type QueueKey, queueKeys } from "../../format/messages.ts"
import type { Messages } from "../definitions/queue.ts"
import { followDates } from "../stored/givenDates.ts"
import { keyAt } from "../stored/keyOrder.ts"
import { holderOf, QueueRows } from "../stored/QueueRows.ts"
import type { ConsumerHost } from "./ConsumerLoop.ts"

/** How long the slot of a dead process stays after its end. */
const endedSlotKeptMs = 60_000
/** The most rows that one transaction deletes. */
const pageRows = 64

/** The range of all slot rows. The semicolon is the character that follows the colon. */
const [slotsStart, slotsEnd] = ["slot:", "slot;"]

const groupsStart = queueKeys.tail(laneStep)

type From = QueueKey | [kind: string]

/** Returns the function that runs one round. It remembers where the last round has stopped. */
export const makeSweepRound = (host: ConsumerHost, messages: Messages, signal: AbortSignal): (() => Promise<void>) => {
  const step = <A>(body: (rows: QueueRows) => Promise<A>) => host.transaction((tx) => body(new QueueRows(tx, messages)))
  let slots: From = [slotsStart]
  let groups = groupsStart
  return async (): Promise<void> => {
    for (let kept: From | undefined = ["kept"]; kept !== undefined && !signal.aborted;) {
      const from: From = kept
      kept = await step((rows) => deleteKeptIds(rows, from))
    }
    groups = await step((rows) => deleteUnusedGroupRows(rows, groups))
    await followDates(host, messages, "due", signal)
    const firstSlot: From = slots
    slots = await step<From>((rows) => deleteEndedSlots(rows, firstSlot, host.processed))
  }
}

/** Deletes a page of the ids whose `keepId` time is over. Returns the key from which to continue. */
const deleteKeptIds = async (rows: QueueRows, from: From): Promise<QueueKey | undefined> => {
  const page = await rows.names.list({ from, to: ["kept", await rows.nowMs()], limit: pageRows }).toArray()
  if (page.length === 0) return undefined
  const claims = await rows.claims.getMany(page.map(([, id]) => queueKeys.id(id)))
  // Delete an id's claim only if it is unchanged, because a later message can have the id by now.
  const over = page.filter(([[, untilMs]], i) => claims[i]?.untilMs === untilMs)
  await rows.names.deleteMany([...page.map(([key]) => key), ...over.map(([, id]) => queueKeys.id(id))])
  return page.at(-1)?.[0]
}

/** Deletes a page of the slots that dead processes have left behind. Returns the key from which to continue. */
const deleteEndedSlots = async (rows: QueueRows, from: From, held: ReadonlySet<string>): Promise<From> => {
  const nowMs = await rows.nowMs()
  const found = await rows.slots.list({ from, to: [slotsEnd], limit: pageRows + 1 }).toArray()
  const ended = found
    .slice(0, pageRows)
    .filter(([, slot]) => slot.endMs < nowMs - endedSlotKeptMs && !held.has(holderOf(slot)))
  if (ended.length > 0) await rows.slots.deleteMany(ended.map(([key]) => key))
  return found[pageRows]?.[0] ?? [slotsStart]
}

/**
 * Deletes a page of the front rows and group hold rows whose messages are gone. Returns the key from which to continue.
 */
const deleteUnusedGroupRows = async ({ groups, messages }: QueueRows, from: QueueKey): Promise<QueueKey> => {
  const found = await groups.table.list({ from, to: queueKeys.tail(lanesEnd), limit: pageRows + 1 }).toArray()
  for (const [row, keys] of found.slice(0, pageRows)) {
    const front = keys.find(([, lane]) => lane === row[1])
    const rest = front && (await messages.list({ from: front, to: keyAt(front[1] + laneStep), limit: 1 }).keys())
    if (!rest?.length && !(await groups.holds(keys))) await groups.table.delete(...row)
  }
  return found[pageRows]?.[0] ?? groupsStart
}
