/** All events that a process can report, and their classification as rare or frequent. */
import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { TransactionStep } from "@reefkv/storage"
import type { EventRow } from "../contract/dashboard.ts"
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

export const topicOf = (event: ProcessEvent): EventRow["topic"] => {
  if (event.type === "TransactionStep") return "transaction"
  if (event.type.startsWith("Merge")) return "merge"
  if (event.type.startsWith("Operator")) return "desc" in event && event.desc.includes("merge") ? "merge" : "operator"
  if (!isRare(event)) return "routine"
  if (event.type.startsWith("Split")) return "split"
  return event.type.startsWith("Leader") ? "leader" : undefined
}

export const makeProcessEvents = (nowMs: () => number): ProcessEvents => new EventRing(nowMs, isRare, topicOf)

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
