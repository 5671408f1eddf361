/** One watch of a program: its position, and the changes that a shared Watcher has delivered but the program has not read. */
import { own } from "../contract/Bytes.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Held, Holder } from "../txn/history/Holds.ts"
import { bytesOf, lacksValue, type OnUnordered, type OrderedRow } from "./ChangeOrder.ts"
import type { ReadPosition } from "./SpanHistories.ts"
import { keyIn } from "./Watcher.ts"

export class WatchReader implements Holder {
  readonly range: Range
  /** The callback for commits that have arrived but are not ordered yet. See `onUnordered` in makeWatch.ts. */
  readonly onUnordered: OnUnordered | undefined
  /** The reader wants only changes after this timestamp. Its Watcher can be behind or ahead of it. */
  sinceTs: bigint
  /**
   * True if the reader has left its Watcher because its backlog is full. It continues from `sinceTs` once it has read
   * the backlog.
   */
  isParked = false
  /** The log positions of the Watcher that the parked reader has left. Its next Watcher has the stores check them. */
  positions: ReadonlyArray<ReadPosition> = []
  /** See `needsKnownHistory` in makeWatch.ts. */
  needsKnownHistory = false
  backlogBytes = 0
  failure: KvError | undefined
  /** The callback that wakes the program. It is only set while the program waits for changes. */
  wake: (() => void) | undefined
  /** The unread changes, in pages of whole commits. Other readers may share the same row objects. */
  private backlog: Array<{ readonly rows: ReadonlyArray<OrderedRow>; readonly isShared: boolean }> = []

  constructor(range: Range, sinceTs: bigint, onUnordered?: OnUnordered) {
    this.onUnordered = onUnordered
    this.range = range
    this.sinceTs = sinceTs
  }

  get hasBacklog(): boolean {
    return this.backlog.length > 0
  }

  append(page: ReadonlyArray<OrderedRow>, isShared: boolean): void {
    const rows = page[0]!.commitTs > this.sinceTs ? page : page.filter(({ commitTs }) => commitTs > this.sinceTs)
    if (rows.length === 0) return
    this.backlog.push({ rows, isShared })
    for (const row of rows) this.backlogBytes += bytesOf(row)
  }

  /** Removes and returns the backlog. Shared rows are copied, because the program may change the bytes that it gets. */
  takeBacklog(): ReadonlyArray<OrderedRow> {
    const taken = this.backlog.flatMap(({ isShared, rows }) => (isShared ? rows.map(copyOf) : rows))
    this.backlog = []
    this.backlogBytes = 0
    return taken
  }

  /**
   * Returns the timestamp to protect from garbage collection. The reader needs old versions to fetch a value that the
   * feed has not sent, and to resume after being parked.
   */
  held(): Held | undefined {
    for (const { rows } of this.backlog) {
      const unread = rows.find(lacksValue)
      if (unread !== undefined) return { ts: unread.commitTs, key: keyIn(this) }
    }
    return this.isParked ? { ts: this.sinceTs, key: keyIn(this) } : undefined
  }
}

const copyOf = (row: OrderedRow): OrderedRow => ({ ...row, key: own(row.key), value: row.value && own(row.value) })
