/**
 * The rows that keep a group in order. A lane is sorted by the timestamps at which the senders' transactions have begun.
 *
 * - Each of them writes the lane's *tail*. So no two overlap, the order is that of their commits, and no new message appears before one
 *   that a consumer has seen. Taking a message does not write the tail.
 * - A message that is put further ahead, such as a retry, sets the lane's *front*. Consumers read from there until the lane is empty.
 * - A delayed message can commit after its time, when consumers have passed its promotion. So the lane has a row with its first
 *   *delayed* message. When that is due, `Promoter` reads the promotions from there.
 * - With `keepOrder`, a message that waits for its next attempt is in a *group hold*, and consumers take no other of its group.
 *
 * A take writes neither the tail nor the delayed row, because senders write them. With `groupOrder: "none"`, senders do not either.
 */
import { priorityStep, type QueueKey, queueKeys } from "@reefkv/format/internal"
import type { Table } from "../collections/contract/Table.ts"
import { isBefore, keyAt } from "./keyOrder.ts"

/** Each of these rows is a list of the keys of messages. */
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
      // Only the conflict matters, so no row stays. A table does not write the delete of a missing row.
      const tail = queueKeys.tail(lane)
      await Promise.all([this.table.put(tail, []), this.table.delete(...tail)])
    }
  }

  /** It also writes a front that stays, because a concurrent take would move that past the new message. */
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
   * Forgets the first delayed messages that are due in this time. The later ones of their lanes have committed by now, so they need no
   * row, unless they are due and are left for another move from `restMs` on.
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

  /** An older package moves and deletes a message without its hold. */
  async holds(keys: ReadonlyArray<QueueKey> | undefined): Promise<boolean> {
    return keys !== undefined && (await this.table.getMany(keys)).some((message) => message !== undefined)
  }

  private write(row: QueueKey, keys: ReadonlyArray<QueueKey>): Promise<unknown> {
    return keys.length === 0 ? this.table.delete(...row) : this.table.put(row, keys)
  }
}
