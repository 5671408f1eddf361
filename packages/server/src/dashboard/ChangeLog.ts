/**
 * Keeps the latest changes that were sent, so that a dashboard page can catch up when it reconnects. A page gets the
 * whole state again if it has missed more changes than are kept, or if the scheduler has restarted.
 */

const changesMax = 256
const changeBytesMax = 8 * 1024 * 1024

export interface Change {
  readonly id: number
  readonly text: string
}

export class ChangeLog {
  private changes: Array<Change> = []
  private bytes = 0
  private lastId: number

  /**
   * `firstId` must be greater than every id that was used before a restart. Unix milliseconds times 1,000 is a suitable
   * value.
   */
  constructor(firstId: number) {
    this.lastId = firstId
  }

  /** The id of the latest change. The initial state that a new page receives carries this id too. */
  get latest(): number {
    return this.lastId
  }

  add(text: string): Change {
    const change = { id: ++this.lastId, text }
    this.changes.push(change)
    this.bytes += text.length
    while (this.changes.length > changesMax || (this.bytes > changeBytesMax && this.changes.length > 0)) {
      this.bytes -= this.changes.shift()?.text.length ?? 0
    }
    return change
  }

  /** Returns the changes after this id, or undefined if any of them is no longer kept. */
  after(id: number): ReadonlyArray<Change> | undefined {
    const isKnown = id <= this.lastId && id >= this.lastId - this.changes.length
    if (!isKnown) return undefined
    return this.changes.filter((change) => change.id > id)
  }

  /** Forgets all changes and skips an id, so that a page that reconnects gets the whole state. */
  clear(): void {
    this.changes = []
    this.bytes = 0
    this.lastId++
  }
}
