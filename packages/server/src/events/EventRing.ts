/**
 * The latest events of a process, each with an id and a time, for pages and tools that listen.
 *
 * Rare events (elections, splits, members, operators) are always kept, so that a page also shows what happened before it was
 * opened. Frequent ones (steps of transactions, log compactions, split checks) are kept only while something listens. Each
 * kind has its own bound, so a busy store does not push out its last split.
 *
 * Ids grow over restarts too, because the first one comes from the clock. So a listener that goes on behind the last id that it
 * has seen gets everything that a restarted process still has.
 *
 * A store sends at most 50 transaction steps per second. It samples by start timestamp, so all stores choose the same
 * transactions.
 *
 * Events are not on disk, because the process log has them. Stores do not push them, because heartbeats would queue
 * behind them. They travel as server-sent events, which browsers resume by themselves.
 */

/** How many events are kept. They are small: at most the descriptions of the regions that a split has made. */
const rareEventsMax = 2_048
const frequentEventsMax = 1_024

/** Ids that one millisecond can have at most, over the life of a process. */
const idsPerMs = 1_000

export interface Recorded<Event> {
  readonly id: number
  /** Unix milliseconds. */
  readonly atMs: number
  readonly event: Event
}

/** The last `max` values. */
class Latest<Value> {
  private readonly values: Array<Value> = []
  private next = 0
  private readonly max: number

  constructor(max: number) {
    this.max = max
  }
  push(value: Value): void {
    this.values[this.next] = value
    this.next = (this.next + 1) % this.max
  }
  /** Oldest first. */
  all(): ReadonlyArray<Value> {
    return [...this.values.slice(this.next), ...this.values.slice(0, this.next)]
  }
}

export class EventRing<Event> {
  private readonly rare = new Latest<Recorded<Event>>(rareEventsMax)
  private readonly frequent = new Latest<Recorded<Event>>(frequentEventsMax)
  private readonly listeners = new Set<(recorded: Recorded<Event>) => void>()
  private readonly rareListeners = new Set<(recorded: Recorded<Event>) => void>()
  private readonly nowMs: () => number
  private readonly isRare: (event: Event) => boolean
  private lastId: number

  constructor(nowMs: () => number, isRare: (event: Event) => boolean) {
    this.nowMs = nowMs
    this.isRare = isRare
    this.lastId = nowMs() * idsPerMs
  }

  /** True while frequent events are wanted too. */
  get listening(): boolean {
    return this.listeners.size > 0
  }

  /** Returns the event's id. */
  add(event: Event): number {
    const isRare = this.isRare(event)
    const id = ++this.lastId
    if (!isRare && !this.listening) return id
    const recorded = { id, atMs: this.nowMs(), event }
    if (isRare) {
      this.rare.push(recorded)
      for (const listener of this.rareListeners) listener(recorded)
    } else this.frequent.push(recorded)
    for (const listener of this.listeners) listener(recorded)
    return id
  }

  /** The events behind this id that are still known, oldest first. */
  after(id: number): ReadonlyArray<Recorded<Event>> {
    return [...this.rare.all(), ...this.frequent.all()].filter((one) => one.id > id).sort((a, b) => a.id - b.id)
  }

  /** As `listen`, for rare events alone; frequent ones are not made for it. */
  listenToRare(listener: (recorded: Recorded<Event>) => void): () => void {
    this.rareListeners.add(listener)
    return () => this.rareListeners.delete(listener)
  }

  /** Until the returned function is called. The listener must not throw or wait. */
  listen(listener: (recorded: Recorded<Event>) => void): () => void {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }
}
