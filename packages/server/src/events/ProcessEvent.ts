/** All events that a process can report, and their classification as rare or frequent. */
import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { TransactionStep } from "@reefkv/storage"
import { EventRing } from "./EventRing.ts"

export type ProcessEvent = StoreEvent | SchedulerEvent | TransactionStep
export type ProcessEvents = EventRing<ProcessEvent>

const isRare = (event: ProcessEvent): boolean => {
  switch (event.type) {
    case "TransactionStep":
    case "LogCompacted":
    case "ConsistencyChecked":
    case "SnapshotRefused":
    case "SplitKeyNotFound":
    case "OperatorStepReceived":
    case "OperatorStepSent":
    case "RegionHeartbeatRefused":
      return false
    // A check that finds split keys starts a split, so it counts as rare.
    case "SplitChecked":
      return event.splitKeys > 0
    // A store that restarts emits this event for every region, so those events count as frequent.
    case "RegionCreated":
      return event.cause !== "restart"
    default:
      return true
  }
}

export const makeProcessEvents = (nowMs: () => number): ProcessEvents => new EventRing(nowMs, isRare)

interface Sink<Event> {
  readonly listening: () => boolean
  readonly emit: (event: Event) => void
}

/** Adds what a store or scheduler emits to the ring, and passes it on to the process's own sink, such as its log. */
export const recordedBy = <Event extends ProcessEvent>(ring: ProcessEvents, sink: Sink<Event>): Sink<Event> => ({
  listening: () => true,
  emit: (event) => {
    ring.add(event)
    if (sink.listening()) sink.emit(event)
  }
})
