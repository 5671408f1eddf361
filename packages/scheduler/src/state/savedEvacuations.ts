/**
 * Persists which stores must not be refilled yet (cluster/Evacuations.ts), so that a restart or a failover neither ends
 * nor restarts their waiting time. Releases up to 0.7 do not read the record.
 */
import { Effect, Option, Schema } from "effect"
import { causes, type Evacuation } from "../cluster/Evacuations.ts"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { Parts } from "./Parts.ts"

const recordKey = "cluster/evacuations"
/** How often the record is written to save new disk readings. A new evacuation is written at once. */
const saveEveryMs = 60_000

/** The format of the record. Its times are Unix milliseconds, whereas the times in memory are monotonic. */
const Saved = Schema.Array(
  Schema.Struct({
    storeId: Schema.Finite,
    cause: Schema.Literals(causes),
    count: Schema.Finite,
    state: Schema.Literals(["absent", "present", "evacuated"]),
    seenMs: Schema.Finite,
    longestPauseMs: Schema.Finite,
    peaks: Schema.Array(Schema.Struct({ ratio: Schema.Finite, atMs: Schema.Finite }))
  })
)
const decodeSaved = Schema.decodeUnknownOption(Schema.fromJsonString(Saved))

const withTimes = (all: typeof Saved.Type, convert: (ms: number) => number): ReadonlyArray<Evacuation> =>
  all.map((one) => ({
    ...one,
    seenMs: convert(one.seenMs),
    peaks: one.peaks.map(({ atMs, ratio }) => ({ ratio, atMs: convert(atMs) }))
  }))

export interface SavedEvacuations {
  /** Writes the record if that is due. */
  readonly save: Effect.Effect<void, SchedulerError>
}

/** Loads the record into the cluster. */
export const loadEvacuations = Effect.fnUntraced(function* (
  parts: Pick<Parts, "cluster" | "log" | "nowMs" | "nowUnixMs">
): Effect.fn.Return<SavedEvacuations, SchedulerError> {
  const { cluster, log, nowMs, nowUnixMs } = parts
  const { evacuations } = cluster
  const record = yield* log.record(recordKey)
  if (record !== undefined) {
    const saved = decodeSaved(new TextDecoder().decode(record))
    if (Option.isNone(saved)) {
      yield* Effect.logWarning(`the record ${recordKey} is not readable: emptied stores may be refilled early`)
    } else {
      // Treat a time in the future as now. It means that a clock was set back, which must not keep a store empty for
      // longer.
      evacuations.all = withTimes(saved.value, (unixMs) => nowMs() - Math.max(0, nowUnixMs() - unixMs))
    }
  }

  const summary = (): string => evacuations.all.map((one) => `${one.storeId} ${one.cause} ${one.count}`).join()
  let written = { summary: summary(), atMs: Number.NEGATIVE_INFINITY }
  return {
    save: Effect.suspend(() => {
      const next = { summary: summary(), atMs: nowMs() }
      const isDue = next.summary !== written.summary || (next.summary !== "" && next.atMs - written.atMs >= saveEveryMs)
      if (!isDue) return Effect.void
      const saved = withTimes(evacuations.all, (ms) => Math.round(nowUnixMs() - (nowMs() - ms)))
      const value = new TextEncoder().encode(JSON.stringify(saved))
      // The write needs no sync: at worst, a store is refilled too early after a power loss.
      return Effect.map(log.write([{ type: "record", key: recordKey, value }], { sync: false }), () => {
        written = next
      })
    })
  }
})
