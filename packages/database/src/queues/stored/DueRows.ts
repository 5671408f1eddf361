/**
 * Reads and writes the rows of a queue in a take, the transaction in which a consumer fetches messages. It works
 * directly on the stored bytes, because a table would read each row again before deleting it, which would cost one more
 * round trip per job.
 */
import type { KvSnapshot, StoreTransaction } from "@reefkv/client"
import { packKey, unpackKey } from "../../format/key.ts"
import { join, longestLeaseKey, rowsOf } from "../../format/layout.ts"
import {
  type Locator,
  type Message,
  type Promotion,
  type QueueKey,
  queueKeys,
  type Slot,
  serialOf
} from "../../format/messages.ts"
import { encodeExactly, encodeValue } from "../../format/values.ts"
import type { PageSize } from "../../store/PageSize.ts"
import { entryPages, read } from "../../store/read.ts"
import type { Messages } from "../definitions/queue.ts"
import { keyAfter } from "./keyOrder.ts"
import { longestLeaseMs } from "./longestLease.ts"
import type { Stored } from "./QueueRows.ts"
import { valueIn } from "./storedForm.ts"

export interface Found {
  readonly stored: Stored
  readonly bytes: number
}

/** All rows from `from` up to `end`. */
export interface Page {
  readonly from: QueueKey
  readonly end: QueueKey
  readonly rows: ReadonlyArray<Found>
}

/** The most new messages that `first` returns. The consumer learns of further messages from its watch. */
const sentMax = 128
/** An upper bound for slot numbers, which is above the highest allowed `groupConcurrency`. */
const slotsMax = 1_024

const pausedKey = packKey(queueKeys.paused())

export interface FirstRead {
  readonly found: ReadonlyArray<Found | undefined>
  /** The keys of new messages that have a locator. */
  readonly sent: ReadonlyArray<QueueKey>
}

export const promotionAt = (timeMs: number): QueueKey => queueKeys.promote(timeMs, [0n, 0])

export class DueRows {
  private readonly txn: StoreTransaction
  private readonly messages: Messages
  private readonly head: Uint8Array

  constructor(txn: StoreTransaction, messages: Messages) {
    this.txn = txn
    this.messages = messages
    this.head = rowsOf(messages.name)
  }

  async getMany(keys: ReadonlyArray<QueueKey>): Promise<Array<Found | undefined>> {
    const storedKeys = keys.map((key) => this.storedKey(key))
    return allFoundIn(keys, await this.withView(async (view) => read(view, storedKeys)))
  }

  async page(from: QueueKey, to: QueueKey, limit: number): Promise<Page> {
    const rows = await this.scan(from, to, limit, foundIn)
    const last = rows[limit - 1]
    return { from, end: last === undefined ? to : keyAfter(last.stored[0]), rows }
  }

  /** Returns the keys in the range. The scan reads the values too, so `size` is adjusted to their sizes. */
  async keys(from: QueueKey, to: QueueKey, limit: number, size?: PageSize): Promise<Array<QueueKey>> {
    const rows = await this.scan(from, to, limit, (key, { length }) => ({ key, length }))
    size?.cut(rows, ({ length }) => length)
    return rows.map(({ key }) => key)
  }

  slots(group: string): Promise<Array<readonly [number, Slot]>> {
    const [from, to] = [queueKeys.slot(group, 0), queueKeys.slot(group, slotsMax)]
    return this.scan(from, to, slotsMax, (key, bytes) => [key[1], valueIn<Slot>(bytes)] as const)
  }

  /**
   * The first read of a take. It reads `keys`, and the locators of the messages sent since the timestamp `since`. With
   * ReefKV's stores this is a single request, which also fetches the transaction's timestamp. It also stores `leaseMs`
   * if that is longer than the longest lease recorded for the queue.
   */
  async first(keys: ReadonlyArray<QueueKey>, since: bigint | undefined, leaseMs: number): Promise<FirstRead> {
    const leaseKeys = leaseMs > longestLeaseMs() ? [longestLeaseKey(this.messages.name)] : []
    const storedKeys = [...keys.map((key) => this.storedKey(key)), ...leaseKeys]
    const [from, to] = [queueKeys.locator([since ?? (await this.txn.timestamp()), 0]), promotionAt(1)]
    const page = { range: { start: this.storedKey(from), end: this.storedKey(to) }, limit: sentMax, reverse: false }
    const [values, locators] = await this.withView((view) => read(view, storedKeys, page))
    const sent = locators.map(([key, bytes]) => keyInLocator(this.keyOf(key), bytes))
    for (const key of leaseKeys) if (leaseMs > longestLeaseMs(values.at(-1))) this.txn.put(key, encodeValue(leaseMs))
    return { found: allFoundIn(keys, values), sent }
  }

  promotions(from: QueueKey, toMs: number, limit: number): Promise<Array<readonly [QueueKey, Promotion]>> {
    return this.scan(from, promotionAt(toMs), limit, (key, bytes) => [key, valueIn<Promotion>(bytes)] as const)
  }

  /** Makes the transaction commit only while the queue is not paused. The caller must have found no pause row. */
  relyOnNoPause(): void {
    this.txn.relyOnAbsence(join(this.head, pausedKey))
  }

  /** Deletes a row. A queue has no indexes and no expiry, so there are no other entries to delete. */
  delete(key: QueueKey): void {
    this.txn.delete(this.storedKey(key))
  }

  /**
   * Writes a message. Unlike the `put` of a table, this does not tie the commit to the lease of the collection's shape.
   */
  put([key, message]: Stored): void {
    this.txn.put(this.storedKey(key), encodeExactly(message, this.messages.limits))
  }

  private scan<Row>(from: QueueKey, to: QueueKey, limit: number, rowOf: (key: QueueKey, bytes: Uint8Array) => Row) {
    const range = { start: this.storedKey(from), end: this.storedKey(to) }
    return this.withView(async (view) => {
      const rows: Array<Row> = []
      for await (const entries of entryPages(view, range, limit, false)) {
        for (const [key, bytes] of entries) rows.push(rowOf(this.keyOf(key), bytes))
      }
      return rows
    })
  }

  private async withView<A>(use: (view: KvSnapshot) => Promise<A>): Promise<A> {
    const view = this.txn.frozenView()
    try {
      return await use(view)
    } finally {
      view.release()
    }
  }

  private keyOf(stored: Uint8Array): QueueKey {
    return unpackKey(stored, this.messages.keyTypes, this.head.length) as QueueKey
  }

  private storedKey(key: QueueKey): Uint8Array {
    return join(this.head, packKey(key))
  }
}

const keyInLocator = (key: QueueKey, bytes: Uint8Array): QueueKey =>
  queueKeys.waiting(valueIn<Locator>(bytes).dueMs, serialOf(key))

const allFoundIn = (keys: ReadonlyArray<QueueKey>, values: ReadonlyArray<Uint8Array | undefined>) =>
  keys.map((key, i) => values[i] && foundIn(key, values[i]))

const foundIn = (key: QueueKey, bytes: Uint8Array): Found => ({
  stored: [key, valueIn<Message>(bytes)],
  bytes: bytes.length
})
