/**
 * The clock by which a store sets and checks the TTLs of raw keys. It follows the scheduler's time, so that all stores
 * agree whatever their own clocks show. While the scheduler does not answer, it advances with the monotonic clock.
 *
 * There are two cases in which following the scheduler would make keys expire early:
 *
 * - The scheduler's time jumps ahead while this machine's clock does not, because the scheduler's clock is wrong or
 *   because it is a PD.
 * - An older release wrote expiry times by the wall clock, while its timestamps were far ahead of the wall clock.
 *
 * In both cases the store keeps its own time, and converges slowly on the scheduler's time. The record `store/time`
 * preserves the offset across a restart.
 */
import { type EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { physicalMsOf } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { gapText, notableGapMs } from "./gap.ts"
import { MachineTime } from "./MachineTime.ts"
import { monotonicMsOf, SteadyClock } from "./SteadyClock.ts"

const recordKey = new TextEncoder().encode("store/time")
const checkEveryMs = 1_000
/** How often the store asks the scheduler for the time. It also asks at once after a jump of the wall clock. */
const askEveryMs = 10_000
/** A timestamp whose request took longer than this is too old to tell the current time. */
const answerMsMax = 1_000
export const saveEveryMs = 60_000
/** The rate at which an offset to the scheduler's time is closed. An offset of an hour takes about four days. */
const catchUpRate = 0.01

/** Stored as JSON. */
interface TimeRecord {
  readonly atMs: number
  readonly aheadOfClockMs: number
  readonly aheadOfSchedulerMs: number
}

/**
 * Reads the saved time. A damaged record is treated as missing, because the store can serve without it and writes it
 * again.
 */
const readRecord = (engine: EngineService): Effect.Effect<TimeRecord | undefined> =>
  Effect.try((): TimeRecord | undefined => {
    const bytes = engine.latest.get("raft", recordKey)
    return bytes === undefined ? undefined : JSON.parse(new TextDecoder().decode(bytes))
  }).pipe(
    Effect.catch(({ cause }) => Effect.as(Effect.logWarning(`the store's time could not be read: ${cause}`), undefined))
  )

/** The scheduler's time at the store's last save, in Unix milliseconds. Undefined if the store has saved none. */
export const readSavedTime = (engine: EngineService): Effect.Effect<number | undefined> =>
  Effect.map(readRecord(engine), (record) => record && record.atMs - record.aheadOfSchedulerMs)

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

/**
 * Logs a failure to save the time. That is enough, because a missing record only makes the store's time late, and a
 * failing disk stops the store at its next write anyway.
 */
const logUnsaved = (error: EngineError) => Effect.logWarning(`the store's time could not be saved: ${error.message}`)

/**
 * Makes the TTL clock of an embedded store, which returns Unix milliseconds. `schedulerMs` returns the time of the
 * scheduler in this process. `isNew` means that the store has never run: any keys then come from a restore, and expire
 * by the scheduler's time.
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
 * Makes the TTL clock of a store in a cluster, which returns Unix milliseconds. Until the scheduler has answered, the
 * time continues from the saved record, using the wall clock.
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
  /** The scheduler's time minus the monotonic clock. */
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
    // Follow small differences, which come from network delay. A large difference in the first answer means that one of
    // the two clocks was set while the store was stopped. If this machine's clock is behind the saved record, it is the
    // clock that was set, and the store takes the scheduler's time. Otherwise the store takes the earlier of the two
    // times.
    elapsedOf: (stepMs) =>
      Math.abs(stepMs) < notableGapMs || (answeredAtMs === undefined && (isSetBack || stepMs < 0)) ? stepMs : 0
  })

  const ask = Effect.gen(function* () {
    const answer = yield* Effect.option(Effect.timeout(timestamp, answerMsMax))
    if (answer._tag === "None") return
    origin = physicalMsOf(answer.value) - monotonicMsOf(clock)
    time.read()
    const clockOffsetMs = schedulerMs() - wallMs()
    // Follow the scheduler's jump if this machine's clock has made the same jump, because both machines were then
    // paused. Compare with the earlier offset between the two clocks, since this machine's clock may have been wrong
    // all along.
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
    // Sync only if there is no record yet or the offsets have jumped. After a crash, a sync would have to wait for all
    // the log entries that the store applies again.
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
