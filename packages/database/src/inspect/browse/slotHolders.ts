/**
 * Finds the slow handlers that occupy the concurrency slots of groups. A slot can outlast its message, so the list of
 * running messages would miss some of these handlers.
 */
import type { KvError } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { packKey } from "../../format/key.ts"
import { join, rowsOf } from "../../format/layout.ts"
import { allSlots, generatedId, groupOfSlot, longRunMs } from "../../format/messages.ts"
import { countMax } from "./counts.ts"
import type { Reads } from "./ranges.ts"
import { asSerial, fieldsIn, queueKeyIn, startIn } from "./storedMessage.ts"

const holdersMax = 10

export interface SlotHolder {
  readonly id: string
  readonly group: string
  readonly process: string
  readonly runningMs: number
  /** True if the attempt has ended through a timeout or a stop, but the handler has not returned. */
  readonly isHung: boolean
}

/** Returns the hung handlers first, and then the handlers that have run longest. */
export const slowHolders = Effect.fnUntraced(function* (
  reads: Reads,
  queue: string,
  nowMs: number
): Effect.fn.Return<ReadonlyArray<SlotHolder>, KvError> {
  const keyOf = (parts: ReadonlyArray<string>): Uint8Array => join(rowsOf(queue), packKey(parts))
  const slots = yield* Stream.runCollect(
    reads.scan({ start: keyOf(allSlots.from), end: keyOf(allSlots.to), limit: countMax })
  )
  return slots
    .flatMap(([position, bytes]): ReadonlyArray<SlotHolder> => {
      const slot = fieldsIn(bytes)
      const { endMs, id, isHung } = slot
      const [key, serial] = [queueKeyIn(queue, position), asSerial(slot["serial"])]
      const { process, startedMs } = startIn(slot)
      if (!key || !serial || process === undefined || typeof endMs !== "number" || endMs <= nowMs) return []
      const names = { id: typeof id === "string" ? id : generatedId(serial), group: groupOfSlot(key), process }
      return [{ ...names, runningMs: nowMs - startedMs, isHung: isHung === true }]
    })
    .filter(({ isHung, runningMs }) => isHung || runningMs >= longRunMs)
    .sort((a, b) => Number(b.isHung) - Number(a.isHung) || b.runningMs - a.runningMs)
    .slice(0, holdersMax)
})
