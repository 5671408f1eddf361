/**
 * Timestamps: `physical` in Unix milliseconds, and `logical`, a counter of 18 bits. They rise strictly over all
 * callers, clock jumps and restarts. TTLs, delays and leases are differences of timestamps, so `physical` advances by
 * elapsed time.
 *
 * - Clock set: `physical` is the time of a SteadyClock. It follows a step forward (Steps.ts), and runs on after a step
 *   back. It then stays ahead of the wall clock by the *clock offset*, and a date is `physical` minus that offset.
 * - Drift: the small steps that correct it leave the offset alone, or they would add up. After a small step back, the
 *   time stands still.
 * - Restart: a timestamp is allocated only if it is below a limit on disk, and after a restart new ones start at this
 *   limit. `close` lowers the limit to the present. After a crash the first caller waits until the time has reached the
 *   limit; starting there at once would shorten every TTL by the rest of the window.
 * - The window below the limit grows with the age of the process. So a process that crashes repeatedly waits little.
 * - When half of the window is used, `saveEarly` saves the next limit, so that callers do not wait for the disk.
 * - Idle store: background work that needs no current time uses `nextSaved`, which stays below the limit and so writes
 *   nothing.
 * - Restore: `raise` moves the time ahead in one step. That adds to the clock offset.
 * - Counter full: the caller waits for one millisecond. If the time is still the same, `physical` rises by one.
 */
import { physicalMsOf } from "@reefkv/wire"
import { type Clock, Context, Effect, Latch, Semaphore } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { CommandLog, Persisted } from "../records/persist.ts"
import { gapAdvice, gapText, notableGapMs, stepText } from "./gap.ts"
import { MachineTime } from "./MachineTime.ts"
import { resume, stopUnknownText } from "./resume.ts"
import { monotonicMsOf, SteadyClock } from "./SteadyClock.ts"
import { Steps, settleMs } from "./Steps.ts"

/** `physical` in Unix milliseconds, `logical` below 2^18. As one number: `physical << 18 | logical`. */
export interface Timestamp {
  readonly physical: number
  readonly logical: number
}

const logicalBits = 18
export const logicalEnd = 2 ** logicalBits

/** The year 3000. A later time leaves too few timestamps in the 63 bits that clients expect. */
const raisedMsMax = Date.UTC(3_000, 0)

/** The window of a process that has just started. */
const windowMsMin = 100
/**
 * The window with `IsVolatile`. It is long because a synchronous read gets no timestamp at the end of a window, and the
 * only benefit of a short window is a shorter wait after a crash.
 */
const volatileWindowMs = 60_000
/** True if the records end with the process, so that no restart waits for the limit. */
export const IsVolatile = Context.Reference<boolean>("@reefkv/scheduler/IsVolatile", { defaultValue: () => false })
/** The window of releases that saved no time, unless it was configured. */
const oldWindowMs = 3_000
/** The gap to the wall clock is saved when it has changed by this much, so a crash can shift the time by this much. */
const unsavedGapMsMax = 250

export interface Tso {
  /** Allocates `count` consecutive timestamps of one millisecond and returns the largest. */
  next(count: number): Effect.Effect<Timestamp, SchedulerError>
  /** A synchronous `next`. Undefined if that is not possible: `next` waits, or says why it fails. */
  nextUnsafe(count: number): Timestamp | undefined
  /** All later timestamps are greater than `above`, also after a restart. TTLs, delays and leases lose the skipped time. */
  raise(above: bigint): Effect.Effect<void, SchedulerError>
  /** One timestamp below the limit on disk, also if the time has passed that limit. Undefined if none is left. */
  nextSaved(): Timestamp | undefined
  /** The time in Unix milliseconds. Directly after a crash it is below the next timestamp. */
  nowMs(): number
  /** The time for GC: `nowMs` without the recent steps of the clock. */
  settledMs(): number
  /** The physical part of a timestamp that is allocated now. */
  physicalMs(): number
  /** The clock offset: how far the time is ahead of the wall clock. It changes only in steps. */
  aheadMs(): number
  /** The clock offset if it has grown within `settleMs`, and otherwise 0. An old clock offset is no problem. */
  newAheadMs(): number
  /** The limit on disk at the start. Each run that allocates a timestamp leaves a higher one. */
  readonly startLimitMs: number
  /** The limit on disk. */
  limitMs(): number
  /** Waits until the time has reached the limit of the last run. */
  readonly ready: Effect.Effect<void>
  /** Saves and reports a jump of the clock. `next` does that too. */
  readonly checkClock: Effect.Effect<void, SchedulerError>
  /** Saves each next limit before callers need it. Without this fiber the first caller beyond the limit saves it. */
  readonly saveEarly: Effect.Effect<never>
  /** Ends the allocation, and releases the rest of the window. */
  readonly close: Effect.Effect<void>
}

/** `saveAheadMs`: the longest window. */
export const makeTso = Effect.fnUntraced(function* (
  log: CommandLog,
  clock: Clock.Clock,
  persisted: Pick<Persisted, "time" | "tsoWindowMs">,
  saveAheadMs: () => number
): Effect.fn.Return<Tso> {
  const isVolatile = yield* IsVolatile
  const { elapsedOf, warn } = yield* MachineTime
  const wallMs = () => clock.currentTimeMillisUnsafe()
  const resumed = resume(persisted, wallMs(), Math.max(oldWindowMs, saveAheadMs()))
  const steps = new Steps(clock, elapsedOf)
  let { skippedMs } = resumed
  /** The time stays at `heldMs` until the clock has caught up after a small step back. */
  let heldMs = resumed.heldMs ?? 0
  let latestMs = wallMs() + resumed.aheadMs
  const time: SteadyClock = new SteadyClock({
    clock,
    referenceMs: wallMs,
    aheadMs: resumed.aheadMs,
    catchUpRate: 0,
    elapsedOf: (stepMs) => {
      const shownMs = Math.max(heldMs, latestMs)
      const isSmall = Math.abs(stepMs) < notableGapMs && shownMs - wallMs() - time.aheadMs < notableGapMs
      const elapsedMs = steps.elapsedOf(stepMs, isSmall ? 0 : time.aheadMs)
      const countedMs = isSmall ? stepMs : elapsedMs
      if (countedMs < elapsedMs) heldMs = shownMs
      skippedMs += elapsedMs
      return countedMs
    }
  })
  const nowMs = (): number => {
    latestMs = time.nowMs()
    return Math.floor(Math.max(heldMs, latestMs))
  }
  const aheadMs = (): number => {
    nowMs()
    return Math.round(time.aheadMs)
  }
  const startedMs = monotonicMsOf(clock)
  const startLimit = persisted.tsoWindowMs
  let physical = startLimit
  let logical = 0
  let saved = startLimit
  /** The middle of the saved window. */
  let saveFromMs = startLimit
  const isHalfUsed = Latch.makeUnsafe(false)
  let savedAheadMs = persisted.time?.aheadMs ?? 0
  let warnedAheadMs = Math.max(0, savedAheadMs)
  let warnedAtMs = Number.NEGATIVE_INFINITY
  // After `close` the limit is one millisecond ahead, which is not worth a wait.
  let isEarly = startLimit - nowMs() > 1
  let isClosed = false
  const saving = Semaphore.makeUnsafe(1)

  const isGapUnsaved = (): boolean => Math.abs(time.aheadMs - savedAheadMs) > unsavedGapMsMax

  const hasOffsetGrown = (): boolean => aheadMs() - warnedAheadMs >= notableGapMs

  const warnOfGap = Effect.suspend(() => {
    warnedAheadMs = Math.min(warnedAheadMs, aheadMs())
    if (!hasOffsetGrown()) return Effect.void
    warnedAheadMs = aheadMs()
    warnedAtMs = monotonicMsOf(clock)
    return warn(`the store's time is ${gapText(warnedAheadMs)} the clock. ${gapAdvice}`)
  })

  const warnOfStep = Effect.suspend(() => {
    const skippedMs = steps.takeUnreportedMs()
    return skippedMs >= notableGapMs ? warn(stepText(skippedMs)) : Effect.void
  })

  const limitAt = (untilMs: number) =>
    ({
      type: "tsoWindow",
      untilMs,
      time: { atMs: nowMs(), aheadMs: Math.round(time.aheadMs), skippedMs: Math.round(skippedMs) }
    }) as const

  const save = Effect.fnUntraced(function* () {
    if (isClosed || (physical < saveFromMs && !isGapUnsaved())) return
    const ageMs = Math.floor(monotonicMsOf(clock) - startedMs)
    const windowMs = isVolatile ? volatileWindowMs : Math.min(saveAheadMs(), Math.max(windowMsMin, ageMs))
    const limit = limitAt(Math.max(saved, Math.max(physical, nowMs()) + windowMs))
    yield* log.write([limit], { sync: true })
    saved = limit.untilMs
    saveFromMs = saved - windowMs / 2
    savedAheadMs = limit.time.aheadMs
    yield* warnOfGap
    yield* warnOfStep
  })
  const saveIfDue = saving.withPermit(Effect.suspend(save))

  const saveEarly = Effect.forever(
    Effect.gen(function* () {
      yield* isHalfUsed.await
      // If this save fails, the caller that reaches the limit retries the save, and receives any error.
      yield* Effect.catch(saveIfDue, ({ message }) => {
        saveFromMs = saved
        return Effect.logDebug(`the next limit of timestamps was not saved early: ${message}`)
      })
      isHalfUsed.closeUnsafe()
    })
  )

  const ready = Effect.suspend(() =>
    isEarly
      ? Effect.map(Effect.sleep(Math.max(0, startLimit - Math.floor(time.nowMs()))), () => {
          isEarly = false
        })
      : Effect.void
  )

  const isValid = (count: number): boolean => Number.isSafeInteger(count) && count >= 1 && count < logicalEnd

  const nextUnsafe = (count: number): Timestamp | undefined => {
    const now = nowMs()
    if (now > physical) {
      physical = now
      logical = 0
      isEarly = false
    }
    if (isEarly || isClosed || isGapUnsaved()) return undefined
    if (physical >= saved || !isValid(count) || logical + count >= logicalEnd) return undefined
    if (physical >= saveFromMs) isHalfUsed.openUnsafe()
    logical += count
    return { physical, logical }
  }

  const nextSaved = (): Timestamp | undefined => {
    const savedNow = Math.min(nowMs(), saved - 1)
    if (savedNow > physical) {
      physical = savedNow
      logical = 0
    }
    if (isEarly || isClosed || physical >= saved || logical + 1 >= logicalEnd) return undefined
    logical++
    return { physical, logical }
  }

  const raise = Effect.fnUntraced(function* (above: bigint) {
    const toMs = physicalMsOf(above) + 1
    if (toMs > raisedMsMax) return yield* schedulerError("refused", `the timestamp ${above} is after the year 3000`)
    yield* ready
    if (isClosed) return yield* schedulerError("unavailable", "the scheduler is closed")
    if (toMs > physical) {
      // The time moves too. If only `physical` did, timestamps would stand still, and no lock would expire.
      const raisedMs = toMs > nowMs() ? toMs - Math.floor(latestMs) : 0
      time.aheadMs += raisedMs
      skippedMs += raisedMs
      physical = toMs
      logical = 0
    }
    yield* saveIfDue
  })

  if (resumed.isStopUnknown) yield* warn(stopUnknownText)
  yield* warnOfGap

  return {
    nextUnsafe,
    nextSaved,
    raise,
    nowMs,
    settledMs: () => nowMs() - Math.ceil(steps.unsettledMs()),
    physicalMs: () => Math.max(physical, nowMs()),
    aheadMs,
    newAheadMs: () => (hasOffsetGrown() || monotonicMsOf(clock) - warnedAtMs < settleMs ? aheadMs() : 0),
    startLimitMs: startLimit,
    limitMs: () => saved,
    ready,
    saveEarly,
    checkClock: Effect.suspend(() => {
      nowMs()
      return isGapUnsaved() ? saveIfDue : warnOfStep
    }),
    close: saving.withPermit(
      Effect.suspend(() => {
        isClosed = true
        const limit = limitAt(Math.max(logical > 0 ? physical + 1 : physical, nowMs()))
        return Effect.map(log.write([limit], { sync: true }), () => {
          saved = limit.untilMs
        })
      }).pipe(
        Effect.catch((error) =>
          (log.logFailure ?? Effect.logWarning)(`the time of the stop was not saved: ${error.message}`)
        )
      )
    ),
    next: Effect.fnUntraced(function* (count: number) {
      if (!isValid(count)) {
        return yield* schedulerError("refused", `tso count must be between 1 and ${logicalEnd - 1}, got ${count}`)
      }
      for (;;) {
        const next = nextUnsafe(count)
        if (next !== undefined) return next
        if (isClosed) return yield* schedulerError("unavailable", "the scheduler is closed")
        if (isEarly) {
          yield* ready
        } else if (physical >= saved || isGapUnsaved()) {
          yield* saveIfDue
        } else {
          const full = physical
          yield* Effect.sleep(1)
          if (physical === full && nowMs() <= full) {
            physical += 1
            logical = 0
          }
        }
      }
    })
  }
})
