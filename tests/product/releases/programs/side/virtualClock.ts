/**
 * Gives the process virtual time and seeded randomness. The time stands still while the process has work, and jumps to
 * the next timer when it has none. Unlike ../../virtualTime.ts, this replaces only functions of the runtime, so it works
 * for every release. Import it before the release, which keeps the timers that it finds. It cannot see work on other
 * threads, so the databases are in memory, and modules are compiled on the main thread (see ../runSide.ts).
 * A process on real time (way.ts) keeps its timers and its randomness.
 */
import { setSystemTime } from "bun:test"
import { Rng } from "../../../../../packages/sim/src/world/Rng.ts"
import { isRealTime } from "./way.ts"

const startMs = Date.UTC(2027, 0, 1)
const realSetImmediate = setImmediate
const timers = new Set<Timer>()
let elapsedMs = 0
let caseStartMs = 0
let isBusy = false
let isTurning = false

const moveTo = (ms: number): void => {
  elapsedMs = Math.max(elapsedMs, ms)
  setSystemTime(startMs + Math.floor(elapsedMs - caseStartMs))
}

const turn = (): void => {
  isTurning = timers.size > 0
  if (!isTurning) return
  realSetImmediate(turn)
  const wasBusy = isBusy
  isBusy = false
  let next: Timer | undefined
  for (const timer of timers) if (next === undefined || timer.atMs < next.atMs) next = timer
  // A timer is overdue only after `compute`.
  if (wasBusy && next.atMs >= elapsedMs) return
  timers.delete(next)
  moveTo(next.atMs)
  next.ring()
}

class Timer {
  atMs = 0
  constructor(
    readonly ring: () => void,
    private readonly ms: number
  ) {
    this.refresh()
  }
  ref = () => this
  unref = () => this
  refresh() {
    this.atMs = elapsedMs + Math.max(1, Math.ceil(this.ms))
    timers.add(this)
    if (!isTurning) realSetImmediate(turn)
    isTurning = true
    return this
  }
}

const replacements = {
  setTimeout: (ring, ms = 0, ...args) => new Timer(() => ring(...args), ms),
  setInterval: (ring, ms = 0) => {
    const timer = new Timer(() => {
      timer.refresh()
      ring()
    }, ms)
    return timer
  },
  clearTimeout: (timer) => void timers.delete(timer),
  clearInterval: (timer) => void timers.delete(timer),
  setImmediate: (task, ...args) => {
    isBusy = true
    return realSetImmediate(task, ...args)
  }
}
if (!isRealTime) {
  Object.assign(globalThis, replacements)
  Object.assign(process.getBuiltinModule("node:timers"), replacements)
  performance.now = () => elapsedMs
  process.hrtime.bigint = () => BigInt(Math.round(elapsedMs * 1e6))
  moveTo(0)
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

/** Waits for the next multiple of `ms`. Two releases whose calls took a different time then continue at the same time. */
export const pauseUntilMultipleOf = (ms: number): Promise<void> => {
  if (isRealTime) return pause(0)
  moveTo(Math.ceil(elapsedMs))
  return pause(ms - ((elapsedMs - caseStartMs) % ms))
}

/** Lets time pass as it does while a program computes. Timers that have become due ring in the next turn of the loop. */
export const compute = (ms: number): void => moveTo(elapsedMs + ms)

/** The default of a schema's field. It is the same in all processes that are compared. */
export const generatedDate = (): Date => (isRealTime ? new Date(2_500) : new Date())

/** Sets the date back, so that a case does not depend on the cases before it. */
export const resetDate = (): void => {
  if (isRealTime) return
  caseStartMs = Math.ceil(elapsedMs)
  moveTo(caseStartMs)
}

export const seedRuntime = (name: string): void => {
  if (isRealTime) return
  // Separate generators, so that an added call of `Math.random` changes no generated id.
  const [numbers, bytes] = [new Rng(`numbers ${name}`), new Rng(`bytes ${name}`)]
  Math.random = () => numbers.double()
  crypto.getRandomValues = (array) => {
    for (let at = 0; at < array.length; at++) array[at] = bytes.u32()
    return array
  }
}
