/**
 * Collects the events of the whole cluster for the dashboard: the scheduler's events and, while a page is connected,
 * the events of all stores. Each event gets a new id here. An event that several replicas report is kept once.
 *
 * Events of stores arrive a little later than the scheduler's, and a store sends all its past events when its stream
 * opens. Each event is therefore held for `holdMs`, and sorted by time with the events that arrive meanwhile. A store's
 * request then appears before the scheduler's response.
 */

import type { EventRow } from "../contract/dashboard.ts"
import { EventRing } from "../events/EventRing.ts"
import { makeFirstReport } from "../events/firstReport.ts"

/** How long an event is held for sorting. This is longer than a store buffers events before it sends them. */
export const holdMs = 150
/** The most events of one topic that may wait for the next update of the pages. Beyond that, the oldest are dropped. */
const waitingMax = 4_096

interface Waiting {
  readonly row: EventRow
  readonly sinceMs: number
}

export class ClusterEvents {
  private readonly ring: EventRing<EventRow>
  private readonly nowMs: () => number
  private readonly isFirstReport = makeFirstReport()
  private waiting: Array<Waiting> = []
  private readonly waitingByTopic = new Map<EventRow["topic"], number>()

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
    this.ring = new EventRing(
      nowMs,
      ({ transaction }) => transaction === undefined,
      ({ topic }) => topic
    )
    // A listener makes the ring keep every event. The ring of each source process has already filtered the events.
    this.ring.listen(() => {})
  }

  add(row: EventRow): void {
    if (!this.isFirstReport(row.change)) return
    const count = this.waitingByTopic.get(row.topic) ?? 0
    if (count < waitingMax) this.waitingByTopic.set(row.topic, count + 1)
    else {
      const oldest = this.waiting.findIndex((one) => one.row.topic === row.topic)
      this.waiting.splice(oldest, 1)
    }
    this.waiting.push({ row, sinceMs: this.nowMs() })
  }

  /**
   * Removes and returns the events that have been held for `holdMs`, and all waiting events that happened before them.
   * Assigns their ids.
   */
  take(): ReadonlyArray<EventRow> {
    const untilMs = this.nowMs() - holdMs
    let newestMs = Number.NEGATIVE_INFINITY
    for (const { row, sinceMs } of this.waiting) if (sinceMs <= untilMs) newestMs = Math.max(newestMs, row.atMs)
    const ready = this.waiting.filter(({ row }) => row.atMs <= newestMs)
    if (ready.length === 0) return []
    this.waiting = this.waiting.filter(({ row }) => row.atMs > newestMs)
    for (const { row } of ready) this.waitingByTopic.set(row.topic, (this.waitingByTopic.get(row.topic) ?? 1) - 1)
    return ready.sort((a, b) => a.row.atMs - b.row.atMs).map(({ row }) => ({ ...row, id: this.ring.add(row) }))
  }

  /** Oldest first. */
  all(): ReadonlyArray<EventRow> {
    return this.ring.after(0).map(({ event, id }) => ({ ...event, id }))
  }
}
