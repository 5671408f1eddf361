/**
 * The helper rows that keep the messages of a group in order. A lane is the key range with the due messages of one
 * group and priority. It is sorted by the start timestamps of the senders' transactions.
 *
 * - Each sender writes the lane's *tail* row, so concurrent senders conflict. The lane is therefore in commit order,
 *   and no new message can appear before a message that a consumer has already seen.
 * - A message that is inserted earlier in the lane, such as a retry, sets the lane's *front* row. Consumers read from
 *   the front until the lane is empty.
 * - A delayed message can commit after its due time, when consumers have already scanned past its promotion row. So
 *   the lane's *delayed* row names its first delayed message. When that message is due, `Promoter` reads the
 *   promotions from its time on.
 * - With `keepOrder`, a message that waits for its next attempt is listed in the *group hold* row, and consumers take
 *   no other message of its group.
 *
 * A consumer that takes messages writes neither the tail nor the delayed row, so that it does not conflict with
 * senders. With `groupOrder: "none"`, senders do not write these rows either.
 */

import type { Table } from "../../collections/contract/Table.ts"
import { priorityStep } from "../../format/lanes.ts"
import { type QueueKey, queueKeys } from "../../format/messages.ts"
import { isBefore, keyAt } from "./keyOrder.ts"

/** The table of the helper rows. The value of each row is a list of message keys. */
export type KeyLists = Table<QueueKey, ReadonlyArray<QueueKey>, ReadonlyArray<QueueKey>, never>

export interface GroupState {
  readonly front: QueueKey | undefined
  readonly isHeld: boolean
  readonly delayedMs: number | undefined
}

const holdOf = (lane: number): QueueKey => queueKeys.hold(lane % priorityStep)

export class GroupRows {
  readonly table: KeyLists
  private readonly isOrdered: boolean

  constructor(table: KeyLists, isOrdered: boolean) {
    this.isOrdered = isOrdered
    this.table = table
  }

  async writeTails(keys: ReadonlyArray<QueueKey>): Promise<void> {
    if (!this.isOrdered) return
    for (const lane of new Set(keys.map((key) => key[1]))) {
      // Write and delete the tail, because only the write conflict matters. The put is needed because a table skips the
      // delete of a missing row.
      const tail = queueKeys.tail(lane)
      await Promise.all([this.table.put(tail, []), this.table.delete(...tail)])
    }
  }

  /**
   * Moves the front of each lane back to the given key, if that key is earlier. An unchanged front is written too, to
   * conflict with a concurrent consumer that would move the front past the new message.
   */
  async lowerFronts(keys: ReadonlyArray<QueueKey>): Promise<void> {
    if (keys.length === 0) return
    const stored = await this.table.getMany(keys.map(([, lane]) => queueKeys.front(lane)))
    const fronts = new Map<number, QueueKey>()
    for (const [i, key] of keys.entries()) {
      const front = fronts.get(key[1]) ?? stored[i]?.[0] ?? key
      fronts.set(key[1], isBefore(key, front) ? key : front)
    }
    await this.table.putMany([...fronts].map(([lane, key]) => [queueKeys.front(lane), [key]]))
  }

  moveFront(lane: number, key: QueueKey | undefined): Promise<unknown> {
    return this.write(queueKeys.front(lane), key === undefined ? [] : [key])
  }

  async addDelayed(lane: number, key: QueueKey): Promise<void> {
    if (!this.isOrdered) return
    await this.writeTails([keyAt(lane)])
    await this.table.upsert(queueKeys.delayed(lane), ([first = key] = []) => [isBefore(first, key) ? first : key])
  }

  /** When the first delayed message of each lane is due. */
  async delayedMs(lanes: ReadonlyArray<number>): Promise<Array<number | undefined>> {
    return (await this.table.getMany(lanes.map(queueKeys.delayed))).map((keys) => keys?.[0]?.[1])
  }

  /**
   * Clears the delayed rows whose time lies between `fromMs` and `toMs`. Later delayed messages of these lanes have
   * committed by now, so they need no row. If due messages are left for another move, the rows are set to `restMs`
   * instead.
   */
  async passDelayed(lanes: ReadonlyArray<number>, fromMs: number, toMs: number, restMs?: number): Promise<void> {
    const all = await this.delayedMs(lanes)
    const isPassed = (dueMs?: number): boolean =>
      dueMs !== undefined && fromMs <= dueMs && dueMs <= toMs && dueMs !== restMs
    const rows = lanes.filter((_, i) => isPassed(all[i])).map(queueKeys.delayed)
    if (restMs === undefined) await this.table.deleteMany(rows)
    else await this.table.putMany(rows.map((row) => [row, [keyAt(restMs)]]))
  }

  async setHold(lane: number, key: QueueKey, isHolding: boolean): Promise<void> {
    const before = (await this.table.get(...holdOf(lane))) ?? []
    const others = before.filter(([, , sent, number]) => sent !== key[2] || number !== key[3])
    await this.write(holdOf(lane), isHolding ? [...others, key] : others)
  }

  async statesOf(lanes: ReadonlyArray<number>): Promise<Array<GroupState>> {
    if (lanes.length === 0) return []
    const found = await this.table.getMany(
      lanes.flatMap((lane) => [queueKeys.front(lane), holdOf(lane), queueKeys.delayed(lane)])
    )
    return Promise.all(
      lanes.map(async (_, i) => ({
        front: found[3 * i]?.[0],
        isHeld: await this.holds(found[3 * i + 1]),
        delayedMs: found[3 * i + 2]?.[0]?.[1]
      }))
    )
  }

  /**
   * Returns whether any of the listed messages still exists and so holds its group back. The check is needed because an
   * older release moves and deletes messages without updating the hold.
   */
  async holds(keys: ReadonlyArray<QueueKey> | undefined): Promise<boolean> {
    return keys !== undefined && (await this.table.getMany(keys)).some((message) => message !== undefined)
  }

  private write(row: QueueKey, keys: ReadonlyArray<QueueKey>): Promise<unknown> {
    return keys.length === 0 ? this.table.delete(...row) : this.table.put(row, keys)
  }
}
