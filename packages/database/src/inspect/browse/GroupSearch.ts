/**
 * Finds the messages of one group, page by page. The group's due messages are in its lanes, which are key ranges, one
 * for each priority (lanes.ts). Its other messages are found through their `Promotion` rows, which only messages with a
 * group or a priority have. The search therefore reads neither plain messages nor the backlogs of other groups.
 *
 * The lanes are searched first, so that a purge deletes a blocking message only after the messages that wait behind it.
 */
import { nextKey } from "@reefkv/wire"
import { laneOf, lanesEnd, priorityMax } from "../../format/lanes.ts"
import { type Range, tuplesWith } from "../../format/layout.ts"
import { queueKeys, serialOf } from "../../format/messages.ts"
import { keyIn, type QueueReader } from "./QueueReader.ts"
import { queueKeyIn, type StoredMessage } from "./storedMessage.ts"

/** The limits of a page. They are small because a purge deletes a page in one transaction. */
const pageRowsMax = 256
const pageBytesMax = 2 ** 20

type Add = (position: Uint8Array, bytes: Uint8Array) => void

export class GroupSearch {
  private readonly group: string
  /** The key ranges that are still to be read. */
  private readonly lanes: Array<Range>
  private promotions: Range | undefined

  constructor(queue: string, group: string) {
    this.group = group
    const keyOf = (...parts: ReadonlyArray<string | number>) => keyIn(queue, parts)
    this.lanes = Array.from({ length: 2 * priorityMax + 1 }, (_, at) =>
      tuplesWith(keyOf("waiting", laneOf({ group, priority: priorityMax - at })))
    )
    const [kind] = queueKeys.promote(lanesEnd, [0n, 0])
    this.promotions = { start: keyOf(kind, lanesEnd), end: tuplesWith(keyOf(kind)).end }
  }

  get isDone(): boolean {
    return this.promotions === undefined
  }

  /**
   * Returns the next page of messages, including running jobs. A page can be empty even though the search is not done.
   * Each page may come from another snapshot of the queue.
   */
  async nextPage(queue: QueueReader): Promise<ReadonlyArray<StoredMessage>> {
    const page: Array<StoredMessage> = []
    const add: Add = (position, bytes) => {
      const message = queue.messageOf(position, bytes)
      // Two groups can have the same hash, and so the same lanes.
      if (message.group === this.group) page.push(message)
    }
    while (page.length === 0 && this.lanes.length > 0) await this.readLane(queue, add)
    if (page.length === 0) await this.readPromotions(queue, add)
    return page
  }

  private async readLane(queue: QueueReader, add: Add): Promise<void> {
    const lane = this.lanes.shift()
    if (lane === undefined) return
    let [rows, bytes] = [0, 0]
    await queue.scan({ ...lane, limit: pageRowsMax }, (position, value) => {
      add(position, value)
      rows += 1
      bytes += value.length
      if (rows < pageRowsMax && bytes < pageBytesMax) return true
      this.lanes.unshift({ ...lane, start: nextKey(position) })
      return false
    })
  }

  private async readPromotions(queue: QueueReader, add: Add): Promise<void> {
    const { promotions } = this
    if (promotions === undefined) return
    const rows = await queue.keys(promotions, pageRowsMax)
    const named = rows.flatMap((row) => {
      const key = queueKeyIn(queue.name, row)
      return key ? [{ row, position: queue.keyOf(queueKeys.waiting(key[1], serialOf(key))) }] : []
    })
    const positions = named.map(({ position }) => position)
    const read = await queue.visitKeys(positions, pageBytesMax, add)
    const last = read < named.length ? named[read - 1]?.row : rows[pageRowsMax - 1]
    this.promotions = last && { ...promotions, start: nextKey(last) }
  }
}
