/** All future events: a binary heap, ordered by time, then by a seeded random number, then by order of arrival. */

/** The part of a host that the world needs to run its events. */
export interface EventOwner {
  /** Identifies the current run of the host's process. Events that were scheduled before a restart do not run. */
  readonly generation: number
  readonly paused: boolean
  /** Queues an event or task that became due while the host is paused, to run it after the resume. */
  stall(run: () => void): void
  /** If it is set, it is called before each event and task of the host. */
  readonly beforeTask?: (() => void) | undefined
}

export interface WorldEvent {
  /** Virtual milliseconds. */
  readonly atMs: number
  readonly tie: number
  readonly sequence: number
  /**
   * The host that owns the event. The event is dropped if that host's `generation` has changed. An event without a host
   * always runs.
   */
  readonly host: EventOwner | undefined
  readonly generation: number
  /** Undefined if the event was cancelled. */
  run: (() => void) | undefined
}

const before = (a: WorldEvent, b: WorldEvent): boolean =>
  a.atMs < b.atMs || (a.atMs === b.atMs && (a.tie < b.tie || (a.tie === b.tie && a.sequence < b.sequence)))

export class EventHeap {
  private readonly items: Array<WorldEvent> = []

  get size(): number {
    return this.items.length
  }
  peek(): WorldEvent | undefined {
    return this.items[0]
  }
  push(event: WorldEvent): void {
    const { items } = this
    let at = items.length
    items.push(event)
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (!before(event, items[parent]!)) break
      items[at] = items[parent]!
      at = parent
    }
    items[at] = event
  }
  pop(): WorldEvent | undefined {
    const { items } = this
    const top = items[0]
    const last = items.pop()
    if (top === undefined || last === undefined || items.length === 0) return top
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= items.length) break
      if (child + 1 < items.length && before(items[child + 1]!, items[child]!)) child++
      if (!before(items[child]!, last)) break
      items[at] = items[child]!
      at = child
    }
    items[at] = last
    return top
  }
}
