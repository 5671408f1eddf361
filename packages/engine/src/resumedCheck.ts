/**
 * The check of digests after a start. It resumes where the previous run stopped and wraps around once, so that a program that is
 * restarted often still reaches all keys.
 *
 * The saved position is only a hint: every run that lasts long enough checks every key. An engine may know a finding only in memory,
 * so the record also has the places of the findings behind the position, and the next run checks those first.
 */
import { Clock, Effect } from "effect"
import type { ColumnFamily } from "./ColumnFamily.ts"
import type { EngineService, KeyRange, VerifiedStep } from "./Engine.ts"
import { EngineError } from "./EngineError.ts"
import type { VerifyOptions } from "./verifyRows.ts"
import { WriteBatch } from "./WriteBatch.ts"

/** The record is a JSON array of places: the position, then the findings. A place is a family and a key in hex. */
export const checkPositionKey: Uint8Array = /* @__PURE__ */ new TextEncoder().encode("store/check-position")
type Place = readonly [cf: ColumnFamily, hex: string]

/** The maximum number of saved findings. The position does not advance past a further finding. */
export const savedFindingsMax = 32
/** The time between saves doubles, so that a run that is killed early keeps about half of its work. */
const saveAfterMs = { min: 500, max: 60_000 }

const noKey = /* @__PURE__ */ new Uint8Array(0)
const hexOf = (key: Uint8Array): string => Buffer.from(key).toString("hex")
const keyOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, "hex"))

/** Runs `verifyRows` in the background with these options, and reports what it finds. */
export type VerifyPart<E> = (cf: ColumnFamily, options: VerifyOptions) => Effect.Effect<unknown, E>

/** Reads the saved position, and returns the check of `families`. An interruption of that check saves its position. */
export const resumedCheck = Effect.fnUntraced(function* (engine: EngineService, families: ReadonlyArray<ColumnFamily>) {
  const [start = [families[0]!, ""] as const, ...earlier] = yield* readPlaces(engine, families)
  const clock = yield* Clock.Clock
  let position = start
  let findings = earlier
  /** The position must not pass keys that were not compared, or a finding that the record has no room for. */
  let isHeld = false
  let saved = JSON.stringify([position, ...findings])
  let nextSaveMs = 0
  let waitMs = saveAfterMs.min

  const save = Effect.suspend(() => {
    const record = JSON.stringify([position, ...findings])
    // A write to damaged records could make the flush of other writes fail.
    if (record === saved || engine.digests?.mismatches().some(({ cf }) => cf === "raft")) return Effect.void
    return Effect.map(write(engine, new TextEncoder().encode(record)), (isWritten) => {
      if (isWritten) saved = record
    })
  })
  // A small store is checked without a pause, so it gets no record.
  const beforePause = Effect.suspend(() => {
    const nowMs = Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    if (waitMs > saveAfterMs.min && nowMs < nextSaveMs) return Effect.void
    nextSaveMs = nowMs + waitMs
    waitMs = Math.min(saveAfterMs.max, waitMs * 2)
    return save
  })
  const note = (cf: ColumnFamily, { key, range }: EngineError): void => {
    const place = range?.start ?? key
    const hex = place && hexOf(place)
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
          position = next !== undefined ? [cf, hexOf(next)] : i + 1 < parts.length ? [parts[i + 1]![0], ""] : start
      }
      yield* verify(cf, { families: [cf], range, onStep, beforePause })
      isHeld ||= !isFinished
    }
  })
  return <E>(verify: VerifyPart<E>): Effect.Effect<void, E> => Effect.onInterrupt(run(verify), () => save)
})

/** All keys of `families`, beginning at a place. */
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

/** Without this write some keys are only checked twice, so it needs no sync. The store's own next write reports a failed disk. */
const write = (engine: EngineService, record: Uint8Array | undefined): Effect.Effect<boolean> => {
  const batch = new WriteBatch()
  if (record === undefined) batch.delete("raft", checkPositionKey)
  else batch.put("raft", checkPositionKey, record)
  return Effect.isSuccess(engine.write(batch, { sync: false }))
}
