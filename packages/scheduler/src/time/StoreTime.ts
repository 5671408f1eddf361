/**
 * The time by which a store sets and judges the TTLs of raw keys: the scheduler's. So all stores agree, whatever their
 * own clocks show, and without an answer from the scheduler the time advances with the monotonic clock.
 *
 * The scheduler's time can jump ahead while this machine's clock does not: if its own clock is wrong, or if it is a PD.
 * And older releases wrote expiries by the wall clock, while their timestamps could be far ahead of it. In both cases
 * the store keeps its time, so that no key ends early, and approaches the scheduler's slowly. The record `store/time`
 * keeps that gap over a restart.
 */
import { type EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { physicalMsOf } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { gapText, notableGapMs } from "./gap.ts"
import { MachineTime } from "./MachineTime.ts"
import { monotonicMsOf, SteadyClock } from "./SteadyClock.ts"

const recordKey = new TextEncoder().encode("store/time")
const checkEveryMs = 1_000
/** The scheduler is asked this often, and at once after a jump of the wall clock. */
const askEveryMs = 10_000
/** A timestamp whose request took longer than this is too old to tell the current time. */
const answerMsMax = 1_000
const saveEveryMs = 60_000
/** A gap of an hour to the scheduler's time is closed in about four days. */
const catchUpRate = 0.01

/** Stored as JSON. */
interface TimeRecord {
  readonly atMs: number
  readonly aheadOfClockMs: number
  readonly aheadOfSchedulerMs: number
}

/** A damaged record counts as none: it is written again, and the store can serve without it. */
const readRecord = (engine: EngineService): Effect.Effect<TimeRecord | undefined> =>
  Effect.try((): TimeRecord | undefined => {
    const bytes = engine.latest.get("raft", recordKey)
    return bytes === undefined ? undefined : JSON.parse(new TextDecoder().decode(bytes))
  }).pipe(
    Effect.catch(({ cause }) => Effect.as(Effect.logWarning(`the store's time was not read: ${cause}`), undefined))
  )

const writeRecord = (engine: EngineService, record: TimeRecord, sync: boolean): Effect.Effect<void, EngineError> => {
  const batch = new WriteBatch()
  batch.put("raft", recordKey, new TextEncoder().encode(JSON.stringify(record)))
  return engine.write(batch, { sync })
}

const recordOf = (time: SteadyClock, clock: Clock.Clock): TimeRecord => {
  const atMs = Math.round(time.nowMs())
  const aheadOfClockMs = atMs - Math.round(clock.currentTimeMillisUnsafe())
  return { atMs, aheadOfClockMs, aheadOfSchedulerMs: Math.round(time.aheadMs) }
}

/** A missing record only makes the store's time late. A disk that fails stops the store at its next write. */
const logUnsaved = (error: EngineError) => Effect.logWarning(`the store's time was not saved: ${error.message}`)

/**
 * Returns the time in Unix milliseconds. `schedulerMs` is the time of a scheduler in this process. `isNew`: the store has never
 * run, so any keys are those of a restore, and expire by the scheduler's time.
 */
export const makeEmbeddedTime = Effect.fnUntraced(function* (
  engine: EngineService,
  schedulerMs: () => number,
  isNew = false
): Effect.fn.Return<() => number, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const record = yield* readRecord(engine)
  const aheadMs =
    record?.aheadOfSchedulerMs ?? (isNew ? 0 : Math.min(0, clock.currentTimeMillisUnsafe() - schedulerMs()))
  const time = new SteadyClock({ clock, referenceMs: schedulerMs, aheadMs, catchUpRate, elapsedOf: (stepMs) => stepMs })
  const save = Effect.suspend(() => Effect.catch(writeRecord(engine, recordOf(time, clock), false), logUnsaved))
  if (record === undefined) yield* save
  if (aheadMs !== 0) {
    yield* Effect.addFinalizer(() => save)
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(saveEveryMs), save)))
  }
  return () => time.nowMs()
})

/**
 * Returns the time in Unix milliseconds. Until the scheduler has answered, the time continues from the saved record,
 * using the wall clock.
 */
export const makeStoreTime = Effect.fnUntraced(function* <E>(
  engine: EngineService,
  timestamp: Effect.Effect<bigint, E>
): Effect.fn.Return<() => number, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const { warn } = yield* MachineTime
  const wallMs = () => clock.currentTimeMillisUnsafe()
  const stored = yield* readRecord(engine)
  let saved = stored ?? { atMs: 0, aheadOfClockMs: 0, aheadOfSchedulerMs: 0 }
  const isSetBack = wallMs() + saved.aheadOfClockMs < saved.atMs
  /** Added to the monotonic clock, it gives the scheduler's time. */
  let origin = Math.max(saved.atMs, wallMs() + saved.aheadOfClockMs) - saved.aheadOfSchedulerMs - monotonicMsOf(clock)
  let answeredAtMs: number | undefined
  const schedulerMs = () => origin + monotonicMsOf(clock)
  const isClockRight = () => Math.abs(wallMs() - schedulerMs()) < notableGapMs
  /** The largest lead of the scheduler's time over this machine's clock while the store followed the scheduler. */
  let followedOffsetMs = 0
  const time = new SteadyClock({
    clock,
    referenceMs: schedulerMs,
    aheadMs: saved.aheadOfSchedulerMs,
    catchUpRate,
    // Answers differ by their network delay. If the first answer differs by more, one of the two clocks was set while
    // the store was stopped. If this machine's clock is behind the saved record, that clock was set, and the store
    // takes the scheduler's time. Otherwise the store takes the earlier of the two times.
    elapsedOf: (stepMs) =>
      Math.abs(stepMs) < notableGapMs || (answeredAtMs === undefined && (isSetBack || stepMs < 0)) ? stepMs : 0
  })

  const ask = Effect.gen(function* () {
    const answer = yield* Effect.option(Effect.timeout(timestamp, answerMsMax))
    if (answer._tag === "None") return
    origin = physicalMsOf(answer.value) - monotonicMsOf(clock)
    time.read()
    const clockOffsetMs = schedulerMs() - wallMs()
    // If this machine's clock has made the same step as the scheduler's, both machines were paused. The clock may still
    // be as wrong as it was before.
    const hasSteppedToo = time.aheadMs < 0 && clockOffsetMs < followedOffsetMs + notableGapMs
    if (isClockRight() || hasSteppedToo) time.aheadMs = 0
    else if (time.aheadMs === 0) followedOffsetMs = Math.max(followedOffsetMs, clockOffsetMs)
    answeredAtMs = monotonicMsOf(clock)
  })
  const save = (sync: boolean) =>
    Effect.suspend(() => {
      if (answeredAtMs === undefined) return Effect.void
      saved = recordOf(time, clock)
      return Effect.catch(writeRecord(engine, saved, sync), logUnsaved)
    })
  let lastGapsMs = 0
  const warnOfGaps = Effect.suspend(() => {
    const gapsMs = Math.abs(saved.aheadOfClockMs) + Math.abs(saved.aheadOfSchedulerMs)
    const text = gapsMs - lastGapsMs >= notableGapMs ? gapsText(saved) : undefined
    lastGapsMs = gapsMs
    return text === undefined ? Effect.void : warn(text)
  })
  const hasJumped = (): boolean => {
    const now = recordOf(time, clock)
    const moved = (name: keyof TimeRecord) => Math.abs(now[name] - saved[name]) >= notableGapMs
    return moved("aheadOfClockMs") || moved("aheadOfSchedulerMs")
  }
  const check = Effect.gen(function* () {
    const lastMs = answeredAtMs
    if (lastMs === undefined || hasJumped() || monotonicMsOf(clock) - lastMs >= askEveryMs) yield* ask
    // A record that is still correct is saved without a sync. After a crash, a sync would wait for all the entries that
    // the store applies again.
    const isNews = hasJumped() || (lastMs === undefined && stored === undefined)
    if (lastMs === undefined || isNews) yield* Effect.andThen(save(isNews), warnOfGaps)
    else if (time.nowMs() - saved.atMs >= saveEveryMs) yield* save(false)
  })

  yield* check
  yield* Effect.addFinalizer(() => save(false))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(checkEveryMs), check)))
  return () => time.nowMs()
})

const gapsText = ({ aheadOfClockMs, aheadOfSchedulerMs }: TimeRecord): string | undefined => {
  if (Math.abs(aheadOfSchedulerMs) >= notableGapMs) {
    return `this store's time is ${gapText(aheadOfSchedulerMs)} the scheduler's, so the TTL of a raw key can change by as much with its leader. Check the clocks of both machines.`
  }
  if (Math.abs(aheadOfClockMs) < notableGapMs) return undefined
  return `the cluster's time is ${gapText(aheadOfClockMs)} this machine's clock. TTLs follow the cluster's time. Check the clock.`
}
