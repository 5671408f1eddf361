/**
 * Periodically deletes the helper rows of a queue that no longer belong to any message. This only frees space, and no
 * call depends on it.
 */

import { generatedId, laneStep, lanesEnd, type QueueKey, queueKeys, serialOf } from "@reefkv/format/internal"
import type { ConsumerHost } from "./consume.ts"
import { followDates } from "./givenDates.ts"
import { keyAt } from "./keyOrder.ts"
import { reportFailure } from "./QueueHost.ts"
import { holderOf, movedMsMax, QueueRows } from "./QueueRows.ts"
import type { Messages } from "./queue.ts"

const intervalMs = 60_000
/** The most rows that one transaction deletes. */
const pageRows = 64
/**
 * The most messages that are scanned to confirm that a locator is stale. In a longer queue, the rows that an older
 * release has left behind stay until the queue is shorter.
 */
const searchedMax = 1_000

/** The range of all slot rows. The semicolon is the character that follows the colon. */
const [slotsStart, slotsEnd] = ["slot:", "slot;"]

const groupsStart = queueKeys.tail(laneStep)

type From = QueueKey | [kind: string]

interface Swept {
  readonly count: number
  /** The first locator of the next page. */
  readonly next: QueueKey | undefined
}

/** Runs the cleanup until the signal is aborted. Any number of processes may run it for one queue. */
export const sweep = async (host: ConsumerHost, messages: Messages, signal: AbortSignal): Promise<void> => {
  const step = <A>(body: (rows: QueueRows) => Promise<A>) => host.transaction((tx) => body(new QueueRows(tx, messages)))
  let locators: From = ["place"]
  let slots: From = [slotsStart]
  let groups = groupsStart
  for (;;) {
    await host.background.clock.pause(intervalMs, signal)
    if (signal.aborted) return
    try {
      if (host.background.skipsCleanup() || !(await host.restoreGate.isOpen(messages.name))) continue
      for (let kept: From | undefined = ["kept"]; kept !== undefined && !signal.aborted; ) {
        const from: From = kept
        kept = await step((rows) => deleteKeptIds(rows, from))
      }
      groups = await step((rows) => deleteUnusedGroupRows(rows, groups))
      await followDates(host, messages, "due", signal)
      const firstSlot: From = slots
      slots = await step<From>((rows) => deleteEndedSlots(rows, firstSlot, host.processed))
      // Continue with the next page at once only if this page had stale locators. Most locators are valid, so the next
      // page otherwise waits for the next interval.
      for (let goesOn = true; goesOn && !signal.aborted; ) {
        const from: From = locators
        const swept: Swept = await step<Swept>((rows) => deleteLostLocators(rows, from))
        locators = swept.next ?? ["place"]
        goesOn = swept.count > 0 && swept.next !== undefined
      }
    } catch (error) {
      reportFailure(host, `deleting the unused ids of ${messages.name}`, error)
    }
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
    .filter(([, slot]) => slot.endMs < nowMs - intervalMs && !held.has(holderOf(slot)))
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

/** Deletes the locators and id claims of messages that a consumer of an older release has ended. */
const deleteLostLocators = async (rows: QueueRows, from: From): Promise<Swept> => {
  const nowMs = await rows.nowMs()
  const found = await rows.locators.list({ from, to: ["place", 1], limit: pageRows + 1 }).toArray()
  const next = found[pageRows]?.[0]
  const lost = new Map<string, (typeof found)[number]>()
  for (const row of found.slice(0, pageRows)) {
    const [key, { dueMs }] = row
    if (dueMs > nowMs || (await rows.messages.get(...queueKeys.waiting(dueMs, serialOf(key)))) !== undefined) continue
    lost.set(generatedId(serialOf(key)), row)
  }
  if (lost.size === 0) return { count: 0, next }
  let searched = 0
  for await (const [key] of rows.messages.list({
    from: ["waiting"],
    to: ["waiting", nowMs + movedMsMax],
    limit: searchedMax
  })) {
    lost.delete(generatedId(serialOf(key)))
    searched += 1
  }
  if (searched === searchedMax) return { count: 0, next }
  let count = 0
  for (const [key, { id }] of lost.values()) if (await rows.forgetLost(serialOf(key), id)) count += 1
  return { count, next }
}
