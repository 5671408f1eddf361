/**
 * Finds the slow handlers that occupy the concurrency slots of groups. A slot can outlast its message, so the list of
 * running messages would miss some of these handlers.
 */
import { allSlots, generatedId, groupOfSlot, longRunMs } from "../../format/messages.ts"
import type { QueueReader } from "./QueueReader.ts"
import { asSerial, fieldsIn, queueKeyIn, startIn } from "./storedMessage.ts"

export interface SlotHolder {
  readonly id: string
  readonly group: string
  /** Empty if the consumer has not recorded its process. */
  readonly process: string
  readonly runningMs: number
  /** True if the attempt has ended through a timeout or a stop, but the handler has not returned. */
  readonly isHung: boolean
}

/** Returns the hung and the long-running handlers of the first `limit` slots, ordered by group. */
export const slowHolders = async (
  queue: QueueReader,
  limit = Number.POSITIVE_INFINITY
): Promise<ReadonlyArray<SlotHolder>> => {
  const found: Array<SlotHolder> = []
  await queue.scan({ start: queue.keyOf(allSlots.from), end: queue.keyOf(allSlots.to), limit }, (position, bytes) => {
    const holder = holderIn(queue, position, bytes)
    if (holder !== undefined && (holder.isHung || holder.runningMs >= longRunMs)) found.push(holder)
    return true
  })
  return found
}

/** Returns undefined if the slot has expired or is damaged. */
const holderIn = ({ name, nowMs }: QueueReader, position: Uint8Array, bytes: Uint8Array): SlotHolder | undefined => {
  const slot = fieldsIn(bytes)
  const { endMs, id, isHung } = slot
  const [key, serial] = [queueKeyIn(name, position), asSerial(slot["serial"])]
  const { process = "", startedMs } = startIn(slot)
  if (!key || !serial || Number.isNaN(startedMs) || typeof endMs !== "number" || endMs <= nowMs) return undefined
  const names = { id: typeof id === "string" ? id : generatedId(serial), group: groupOfSlot(key), process }
  return { ...names, runningMs: nowMs - startedMs, isHung: isHung === true }
}
