/** Sends the event `faulty-row`. Every old row of a collection can be faulty, so the event has a limited rate. */

import type { CollectionError } from "../../errors/errors.ts"
import type { OnEvent } from "../../events/events.ts"
import type { Clock } from "../../time/Clock.ts"

/** The shortest time between two events about one collection. */
const eventEveryMs = 60_000
/** The most collections whose last event is remembered. A program can define any number of collections. */
const collectionsMax = 1_024

export class FaultyRows {
  private readonly clock: Clock
  private readonly onEvent: OnEvent
  private readonly nextEventMs = new Map<string, number>()

  constructor(clock: Clock, onEvent: OnEvent) {
    this.clock = clock
    this.onEvent = onEvent
  }

  /** Reports that SQL or a watch has delivered the row that `error` describes. */
  report(error: CollectionError): void {
    const { collection } = error
    const nowMs = this.clock.nowMs()
    if (nowMs < (this.nextEventMs.get(collection) ?? nowMs)) return
    if (this.nextEventMs.size >= collectionsMax) this.nextEventMs.clear()
    this.nextEventMs.set(collection, nowMs + eventEveryMs)
    this.onEvent({ type: "faulty-row", collection, error })
  }
}
