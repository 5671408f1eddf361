/**
 * The digest check that runs after a start. It resumes where the previous run stopped and wraps around once, so that a
 * program that is restarted often still reaches all keys.
 *
 * The saved position is only a hint: every run that lasts long enough checks every key. The saved record also lists
 * where problems have been found so far, because an engine may remember a finding only in memory. The next run checks
 * those places first.
 */
import { Clock, Effect } from "effect"
import type { ColumnFamily } from "./ColumnFamily.ts"
import type { EngineService, KeyRange, VerifiedStep } from "./Engine.ts"
import { EngineError } from "./EngineError.ts"
import type { VerifyOptions } from "./verifyRows.ts"
import { WriteBatch } from "./WriteBatch.ts"

/**
 * The key of the saved record. The record is a JSON array of places: first the position, then the findings. A place is
 * a family and a key in hex.
 */
export const checkPositionKey: Uint8Array = /* @__PURE__ */ new TextEncoder().encode("store/check-position")
type Place = readonly [cf: ColumnFamily, hex: string]

/**
 * The maximum number of saved findings. If there are more, the saved position stops before the first finding that does
 * not fit.
 */
export const savedFindingsMax = 32
/**
 * The bounds of the interval between saves. The interval doubles each time, so that a run that is killed early keeps
 * about half of its progress.
 */
const saveAfterMs = { min: 500, max: 60_000 }

const noKey = /* @__PURE__ */ new Uint8Array(0)
const keyOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, "hex"))

/** Runs `verifyRows` in the background with these options, and reports what it finds. */
export type VerifyPart<E> = (cf: ColumnFamily, options: VerifyOptions) => Effect.Effect<unknown, E>

/** Reads the saved position, and returns the check of `families`. An interruption of that check saves its position. */
export const resumedCheck = Effect.fnUntraced(function* (engine: EngineService, families: ReadonlyArray<ColumnFamily>) {
  const [start = [families[0]!, ""] as const, ...earlier] = yield* readPlaces(engine, families)
  const clock = yield* Clock.Clock
  let position = start
  let findings = earlier
  /**
   * True once the saved position must stop advancing: some keys were not compared, or a finding does not fit into the
   * record.
   */
  let isHeld = false
  let saved = JSON.stringify([position, ...findings])
  let nextSaveMs = 0
  let waitMs = saveAfterMs.min

  const save = Effect.suspend(() => {
    const record = JSON.stringify([position, ...findings])
    // Do not save while the `raft` family has a mismatch, because a write to corrupt rows could make the flush of other
    // writes fail.
    if (record === saved || engine.digests?.mismatches().some(({ cf }) => cf === "raft")) return Effect.void
    return Effect.map(write(engine, new TextEncoder().encode(record)), (isWritten) => {
      if (isWritten) saved = record
    })
  })
  // Save the position before a pause, if a save is due. A small store is checked without a pause, and so never writes
  // the record.
  const beforePause = Effect.suspend(() => {
    const nowMs = Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    if (waitMs > saveAfterMs.min && nowMs < nextSaveMs) return Effect.void
    nextSaveMs = nowMs + waitMs
    waitMs = Math.min(saveAfterMs.max, waitMs * 2)
    return save
  })
  const note = (cf: ColumnFamily, { key, range }: EngineError): void => {
    const place = range?.start ?? key
    const hex = place?.toHex()
    if (findings.some((known) => known[0] === cf && known[1] === hex)) return
    if (hex === undefined || findings.length >= savedFindingsMax) isHeld = true
    else findings.push([cf, hex])
  }

  const run = Effect.fnUntraced(function* <E>(verify: VerifyPart<E>): Effect.fn.Return<void, E> {
    for (const place of [...findings]) {
      const [cf, hex] = place
      const onStep = ({ found, next }: VerifiedStep): void => {
        if (found.length === 0 && next === undefined) findings = findings.filter((one) => one !== place)
      }
      yield* verify(cf, { families: [cf], range: { start: keyOf(hex), end: keyOf(`${hex}00`) }, onStep })
    }
    const parts = partsFrom(start, families)
    for (const [i, [cf, range]] of parts.entries()) {
      let isFinished = false
      const onStep = ({ found, next }: VerifiedStep): void => {
        for (const error of found) note(cf, error)
        isFinished = next === undefined
        if (!isHeld)
          position = next !== undefined ? [cf, next.toHex()] : i + 1 < parts.length ? [parts[i + 1]![0], ""] : start
      }
      yield* verify(cf, { families: [cf], range, onStep, beforePause })
      isHeld ||= !isFinished
    }
  })
  return <E>(verify: VerifyPart<E>): Effect.Effect<void, E> => Effect.onInterrupt(run(verify), () => save)
})

/** Returns the ranges that cover all keys of `families`, starting at the given place and wrapping around. */
const partsFrom = ([cf, hex]: Place, families: ReadonlyArray<ColumnFamily>): Array<[ColumnFamily, KeyRange]> => {
  const at = families.indexOf(cf)
  const parts: Array<[ColumnFamily, KeyRange]> = [[cf, { start: keyOf(hex), end: noKey }]]
  for (const other of [...families.slice(at + 1), ...families.slice(0, at)])
    parts.push([other, { start: noKey, end: noKey }])
  if (hex !== "") parts.push([cf, { start: noKey, end: keyOf(hex) }])
  return parts
}

/** Returns no places if the record is missing, unreadable or invalid. */
const readPlaces = (engine: EngineService, families: ReadonlyArray<ColumnFamily>): Effect.Effect<Array<Place>> =>
  Effect.suspend(() => {
    const isPlace = (one: unknown): one is Place =>
      Array.isArray(one) && families.includes(one[0]) && typeof one[1] === "string" && /^([0-9a-f]{2})*$/.test(one[1])
    try {
      const record = engine.latest.get("raft", checkPositionKey)
      const places: unknown = record && JSON.parse(new TextDecoder().decode(record))
      return Effect.succeed(Array.isArray(places) && places.every(isPlace) ? places.slice(0, 1 + savedFindingsMax) : [])
    } catch (error) {
      if (!(error instanceof EngineError || error instanceof SyntaxError)) throw error
      // Delete a corrupt value. The check of the store's records would report it, although nothing is lost.
      const isCorrupt = error instanceof EngineError && error.key !== undefined
      return Effect.as(isCorrupt ? write(engine, undefined) : Effect.void, [])
    }
  })

/**
 * Writes or deletes the record, and returns whether that succeeded. No sync is needed, because losing the write only
 * makes some keys be checked twice. An error is ignored, because the store's own next write reports a failed disk.
 */
const write = (engine: EngineService, record: Uint8Array | undefined): Effect.Effect<boolean> => {
  const batch = new WriteBatch()
  if (record === undefined) batch.delete("raft", checkPositionKey)
  else batch.put("raft", checkPositionKey, record)
  return Effect.isSuccess(engine.write(batch, { sync: false }))
}
