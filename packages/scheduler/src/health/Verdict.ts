/**
 * Tracks the health of each subject, which is a store or a member of a scheduler group. judge.ts finds the faults at
 * one moment, and this file adds hysteresis so that the result does not flap. A subject changes its state as follows:
 *
 * 1. It starts as unmeasured, and becomes healthy once it reports no fault and its links work.
 * 2. It becomes faulty when a fault has lasted for `confirmMs`.
 * 3. It becomes healthy again when no fault has been seen for its hold time, `holdMs`. It is then on probation, and
 *    gets no leaders until the probation ends.
 *
 * A fault during the probation doubles the hold time, so a machine with an intermittent fault stays faulty.
 */
import { type Fault, type Floors, isShared, type Subject, takesNoWrites } from "./Fault.ts"
import { hasWorkingLinks, judge, slowProcessMs } from "./judge.ts"

/**
 * How long a fault must last to be confirmed. This is longer than the heartbeat interval, so that a single report
 * cannot mark a machine as faulty.
 */
const confirmMs = 1_400
/**
 * The longer confirmation time for a thread or a disk that is below `mildFactor` times its threshold, because it may
 * just be busy for a moment.
 */
const busyConfirmMs = 5_400
const mildFactor = 5
const holdMsMin = 3_000
const holdMsMax = 60_000
/**
 * How long a slow subject gets no leaders after its fault was last seen. The time is long because slowness tends to
 * return with the load, as on a cloud disk that has used up its burst credits.
 */
const slowProbationMs = 180_000
/**
 * How long an unreachable subject gets no leaders after its fault was last seen. The time is short because a restart
 * can look like a network partition for a moment, and must not keep leaders away for minutes.
 */
const cutProbationMs = 10_000
/** A process whose timers are often this late has no CPU time left. */
export const busyPauseMs = 50
/**
 * How long a subject's longest timer delay is remembered. The time must bridge the short idle moments of a process that
 * starts with little CPU time and is busy for a minute.
 */
const pauseMemoryMs = 15_000
const recoveryMs = 120_000
/**
 * The longest recovery period (see `isRecovering`), however often restarts extend it. After a period of this length, no
 * new period begins for the same time.
 */
const recoveryMsMax = 600_000
/** A gap of this length between two updates means that the scheduler's own thread has stalled. */
const ownPauseMs = 2_000
/** After its own pause, the scheduler needs at most this long to read a heartbeat of each running subject. */
const heartbeatsReadMs = 2_500

interface State {
  fault: Fault | undefined
  isMeasured: boolean
  /** The start of the unbroken period in which `judge` has found a fault, and the last time that it found one. */
  seenSinceMs: number | undefined
  lastSeenMs: number
  holdMs: number
  probationEndsMs: number
  /** True if the last confirmed fault was a mildly slow process, which the work of leading regions may have caused. */
  wasBusy?: boolean
  longestPause?: { readonly ms: number; readonly atMs: number }
  /** What `judge` found in the last update, without hysteresis. */
  seen?: Fault | undefined
  /** Until this time, the subject's silence may be an effect of the scheduler's own pause. */
  silenceInDoubtUntilMs?: number
}

const probationMsOf = (fault: Fault): number => {
  if (isShared(fault) || fault.kind === "silent" || fault.kind === "lagging-store") return 0
  if (fault.kind !== "unreachable") return slowProbationMs
  // A store that is cut off only from the scheduler still serves requests normally.
  return fault.direction === "scheduler" ? 0 : cutProbationMs
}

export class Verdict {
  private states = new Map<number, State>()
  private avoided: ReadonlyArray<number> = []
  private recoveryBeganMs = Number.NEGATIVE_INFINITY
  private changedMs = Number.NEGATIVE_INFINITY
  private updatedMs = Number.NEGATIVE_INFINITY

  faultOf(id: number): Fault | undefined {
    return this.states.get(id)?.fault
  }
  /**
   * True once the subject has shown that it works. False after the scheduler's start, and again after the subject has
   * restarted or stopped sending heartbeats.
   */
  isMeasured(id: number): boolean {
    return this.states.get(id)?.isMeasured ?? false
  }
  /**
   * True if the subject is not measured yet, or shows a fault that is not confirmed yet. After a failover of the
   * scheduler, every existing fault begins in this state. A subject with the fault `silent` is suspected too, because a
   * restarted store counts as alive before the next `update` has judged it.
   */
  isSuspected(id: number): boolean {
    const state = this.states.get(id)
    if (state?.fault !== undefined) return state.fault.kind === "silent"
    return state !== undefined && (!state.isMeasured || state.seenSinceMs !== undefined)
  }
  /**
   * True if the subject probably takes part in its quorums, although it has a fault. That is so in three cases:
   *
   * - Only the scheduler is cut off from the subject.
   * - The subject takes writes again, and its fault only remains for the hold time.
   * - The subject fell silent while the scheduler's own thread stalled, so its heartbeats may still be unread.
   */
  servesDespiteFault(id: number): boolean {
    const { fault, seen, silenceInDoubtUntilMs = Number.NEGATIVE_INFINITY } = this.states.get(id) ?? {}
    if (fault?.kind === "unreachable" && fault.direction === "scheduler") return true
    if (fault?.kind === "silent") return this.updatedMs < silenceInDoubtUntilMs
    return takesNoWrites(fault) && !takesNoWrites(seen)
  }
  /** The highest `pauseMs` of the subject's recent reports. */
  recentPauseMs(id: number): number {
    return this.states.get(id)?.longestPause?.ms ?? 0
  }
  /** True during the recovery period that follows when any subject has started or stopped sending heartbeats. */
  isRecovering(nowMs: number): boolean {
    return nowMs < Math.min(this.changedMs + recoveryMs, this.recoveryBeganMs + recoveryMsMax)
  }
  /** The subjects that should not be leaders. They are always a minority of all subjects. */
  get avoidedIds(): ReadonlyArray<number> {
    return this.avoided
  }
  avoids(id: number): boolean {
    return this.avoided.includes(id)
  }

  /**
   * Called when a new process runs the subject, perhaps before the old process counted as silent. A restart counts as a
   * repair, so it ends the probation.
   */
  onRestart(id: number): void {
    const state = this.states.get(id)
    if (state === undefined) return
    state.isMeasured = false
    state.probationEndsMs = Number.NEGATIVE_INFINITY
  }

  /** Judges the subjects and updates their states. Call it a few times per second, with all subjects. */
  update(subjects: ReadonlyArray<Subject>, floors: Floors, nowMs: number): void {
    const seen = judge(subjects, floors)
    const isServing = ({ seen }: State) => seen?.kind !== "silent" && !takesNoWrites(seen)
    const wasServing = new Set([...this.states].flatMap(([id, state]) => (isServing(state) ? id : [])))
    this.states = new Map(subjects.map(({ id }) => [id, advance(this.states.get(id), seen.get(id), floors, nowMs)]))
    const hasPaused = nowMs - this.updatedMs >= ownPauseMs
    this.updatedMs = nowMs
    const sound = subjects.filter(({ id }) => this.faultOf(id) === undefined)
    for (const subject of subjects) {
      const state = this.states.get(subject.id)!
      if (hasPaused && wasServing.has(subject.id)) state.silenceInDoubtUntilMs = nowMs + heartbeatsReadMs
      state.seen = seen.get(subject.id)
      const ms = subject.isSilent ? 0 : (subject.report?.pauseMs ?? 0)
      const { isMeasured, longestPause } = state
      if (longestPause === undefined || ms >= longestPause.ms || nowMs >= longestPause.atMs + pauseMemoryMs) {
        state.longestPause = { ms, atMs: nowMs }
      }
      if (subject.isSilent) state.isMeasured = false
      else state.isMeasured ||= subject.ageMs !== undefined && !seen.has(subject.id) && hasWorkingLinks(subject, sound)
      if (state.isMeasured !== isMeasured) this.onChange(nowMs)
    }
    this.avoided = this.chooseAvoided(subjects, nowMs)
  }

  private onChange(nowMs: number): void {
    const isNew = nowMs >= Math.min(this.changedMs + 2 * recoveryMs, this.recoveryBeganMs + 2 * recoveryMsMax)
    if (isNew) this.recoveryBeganMs = nowMs
    this.changedMs = nowMs
  }

  private chooseAvoided(subjects: ReadonlyArray<Subject>, nowMs: number): ReadonlyArray<number> {
    const running = subjects.filter(({ id, isSilent }) => !isSilent || this.faultOf(id)?.kind !== "silent")
    const isSick = (id: number) => {
      const fault = this.faultOf(id)
      return fault !== undefined && probationMsOf(fault) > 0
    }
    // If all of them are slow, leaders stay where they are, because moving them would only add work.
    if (running.every(({ id }) => isSick(id))) return []
    // Only a minority can be avoided, so rank the candidates. A store that is already avoided and still busy ranks
    // above a store that has just become busy. Leaders thus do not move back and forth if they cause the slowness
    // themselves.
    const rank = (id: number): number => {
      const { wasBusy } = this.states.get(id)!
      const isStillBusy = wasBusy && this.isRecovering(nowMs) && this.recentPauseMs(id) >= busyPauseMs
      if (this.avoids(id)) return isSick(id) ? 5 : isStillBusy ? 3 : 1
      return !isSick(id) ? 0 : wasBusy ? 2 : 4
    }
    return running
      .map(({ id }) => id)
      .filter((id) => nowMs < this.states.get(id)!.probationEndsMs)
      .sort((a, b) => rank(b) - rank(a))
      .slice(0, Math.min(Math.floor((subjects.length - 1) / 2), running.length - 1))
  }
}

const advance = (before: State | undefined, seen: Fault | undefined, floors: Floors, nowMs: number): State => {
  const state = before ?? {
    fault: undefined,
    isMeasured: false,
    seenSinceMs: undefined,
    lastSeenMs: 0,
    holdMs: holdMsMin,
    probationEndsMs: Number.NEGATIVE_INFINITY
  }
  // The faults `silent` and `lagging-store` end without a hold time. `silent` has its own timeout, and ends with the
  // first heartbeat. The signs of lag are already old when they are reported.
  const endsAtOnce = state.fault?.kind === "silent" || state.fault?.kind === "lagging-store"
  if (seen === undefined || seen.kind === "silent") {
    state.seenSinceMs = undefined
    if (seen !== undefined || endsAtOnce || nowMs - state.lastSeenMs >= state.holdMs) state.fault = seen
    return state
  }
  // A bad network can also interrupt a machine's heartbeats for a moment. If the fault is still there afterwards, it
  // needs no new confirmation.
  const resumes = nowMs < state.probationEndsMs && nowMs - state.lastSeenMs < state.holdMs
  if (state.fault?.kind === "silent") state.fault = resumes ? seen : undefined
  // A change to another kind of fault must be confirmed too. For example, the links of a store still look bad right
  // after its disk has recovered.
  if (state.seenSinceMs === undefined || (state.fault !== undefined && isSameKind(state.fault, seen))) {
    state.seenSinceMs = nowMs
  }
  state.lastSeenMs = nowMs
  const isKnown = state.fault !== undefined && isSameKind(state.fault, seen)
  const isBusyProcess = seen.kind === "slow-process" && seen.ms < slowProcessMs * mildFactor
  const mayBeBusy = isBusyProcess || (seen.kind === "slow-disk" && seen.ms < floors.slowDiskMs * mildFactor)
  const neededMs = mayBeBusy ? busyConfirmMs : state.fault === undefined || endsAtOnce ? confirmMs : holdMsMin
  if (!isKnown && nowMs - state.seenSinceMs < neededMs) return state
  if (state.fault === undefined) {
    state.holdMs = nowMs < state.probationEndsMs ? Math.min(holdMsMax, state.holdMs * 2) : holdMsMin
  }
  state.fault = seen
  state.wasBusy = isBusyProcess
  if (probationMsOf(seen) > 0) state.probationEndsMs = Math.max(state.probationEndsMs, nowMs + probationMsOf(seen))
  return state
}

const isSameKind = (a: Fault, b: Fault): boolean => a.kind === b.kind && isShared(a) === isShared(b)
