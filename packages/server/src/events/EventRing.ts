/**
 * The latest events of a process, each with an id and a time, for dashboard pages and tools that listen.
 *
 * Rare events (elections, splits, membership changes, operators) are always kept, so that a page also shows what
 * happened before it was opened. Frequent events (steps of transactions, log compactions, split checks) are kept only
 * while there is a listener. The frequent events and each topic of rare events have their own bound, so that nothing
 * but splits can evict a busy store's last split.
 *
 * Ids keep growing across restarts, because the first id is derived from the clock. A listener that resumes after the
 * last id it has seen therefore gets every event that a restarted process has.
 *
 * A store sends at most 50 transaction steps per second. It samples by start timestamp, so all stores choose the same
 * transactions.
 *
 * Events are not written to disk, because the process log has them. Stores do not push events to the scheduler, because
 * heartbeats would queue behind them. Events are served as server-sent events, which browsers resume by themselves.
 */

/** How many events are kept. Events are small: the largest describe the regions that result from a split. */
const rareEventsOfTopicMax = 1_024
const frequentEventsMax = 1_024

/**
 * The first id is the start time in milliseconds times this factor. Ids stay unique across restarts as long as a
 * process averages fewer events per millisecond.
 */
const idsPerMs = 1_000

export interface Recorded<Event> {
  readonly id: number
  /** Unix milliseconds. */
  readonly atMs: number
  readonly event: Event
}

/** A ring buffer of the last `max` values. */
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
  private readonly rare = new Map<string | undefined, Latest<Recorded<Event>>>()
  private readonly frequent = new Latest<Recorded<Event>>(frequentEventsMax)
  private readonly listeners = new Set<(recorded: Recorded<Event>) => void>()
  private readonly rareListeners = new Set<(recorded: Recorded<Event>) => void>()
  private readonly nowMs: () => number
  private readonly isRare: (event: Event) => boolean
  private readonly topicOf: (event: Event) => string | undefined
  private lastId: number

  /** `topicOf` must return one of a few fixed names. */
  constructor(
    nowMs: () => number,
    isRare: (event: Event) => boolean,
    topicOf: (event: Event) => string | undefined = () => undefined
  ) {
    this.nowMs = nowMs
    this.isRare = isRare
    this.topicOf = topicOf
    this.lastId = nowMs() * idsPerMs
  }

  /** True while there is a listener for all events, so that frequent events are recorded too. */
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
      this.rare.getOrInsertComputed(this.topicOf(event), () => new Latest(rareEventsOfTopicMax)).push(recorded)
      for (const listener of this.rareListeners) listener(recorded)
    } else this.frequent.push(recorded)
    for (const listener of this.listeners) listener(recorded)
    return id
  }

  /** Returns the events after this id that are still kept, oldest first. */
  after(id: number): ReadonlyArray<Recorded<Event>> {
    return [...this.rare.values(), this.frequent]
      .flatMap((latest) => latest.all())
      .filter((one) => one.id > id)
      .sort((a, b) => a.id - b.id)
  }

  /** Like `listen`, but for rare events only. Such a listener does not cause frequent events to be recorded. */
  listenToRare(listener: (recorded: Recorded<Event>) => void): () => void {
    this.rareListeners.add(listener)
    return () => this.rareListeners.delete(listener)
  }

  /**
   * Calls the listener for each new event, until the returned function is called. The listener must not throw or wait.
   */
  listen(listener: (recorded: Recorded<Event>) => void): () => void {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }
}
