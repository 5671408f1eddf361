/**
 * The event-loop state that all clients of one process share. `simulate` runs several processes in one thread, and
 * gives each process its own state.
 */

import { Context, References, Scheduler } from "effect"
import { realNextTick, realTimers } from "../time/realTimers.ts"
import { makePaced, type Paced } from "./admission.ts"
import { CallBudget } from "./CallBudget.ts"

export interface LocalProcess {
  /** The Effect context in which the promise interface runs its fibers. */
  readonly context: Context.Context<never>
  /** Keeps the process alive until the call ends. */
  readonly hold: <A>(call: Promise<A>) => Promise<A>
  readonly paced: Paced
  /**
   * Limits the calls per event-loop tick. A simulated process has no budget, because each of its requests takes
   * simulated time.
   */
  readonly budget?: CallBudget
  /**
   * Schedules `task` like `process.nextTick`. When called from a microtask, `task` runs after all microtasks, and
   * before the event loop continues.
   */
  readonly nextTick: (task: () => void) => void
  /** Set only in a simulated process. It throws if the simulated application calls a real database. */
  readonly refuseRealDatabase?: () => void
}

/** The longest timeout of a JavaScript timer. */
export const timerMsMax = 2 ** 31 - 1

let openCalls = 0
let timer: NodeJS.Timeout | undefined

const hold = <A>(call: Promise<A>): Promise<A> => {
  timer ??= realTimers.setInterval(() => {}, timerMsMax).unref()
  if (openCalls++ === 0) timer.ref()
  // Return a new promise, so that the runtime still reports an unhandled rejection if the caller does not handle the
  // error.
  return call.then(releaseAndReturn, releaseAndThrow)
}
// All calls share these two callbacks, so that the waiting calls of a burst do not each retain their own closures.
const releaseAndReturn = <A>(value: A): A => {
  release()
  return value
}
const releaseAndThrow = (error: unknown): never => {
  release()
  throw error
}
const release = (): void => {
  if (--openCalls === 0) timer?.unref()
}

const realProcess: LocalProcess = {
  // Use a scheduler on the real timers, because Effect's default scheduler uses the global `setImmediate`, which tests
  // fake.
  context: Context.make(
    Scheduler.Scheduler,
    new Scheduler.MixedScheduler("async", (task) => {
      const immediate = realTimers.setImmediate(task)
      return () => realTimers.clearImmediate(immediate)
    })
  ).pipe(
    // Log to stderr, because Effect's default logger would write to stdout, which belongs to the program.
    Context.add(References.LogToStderr, true)
  ),
  budget: new CallBudget(
    (task) => realTimers.setImmediate(task),
    () => openCalls > 0
  ),
  hold,
  nextTick: realNextTick,
  paced: makePaced(realTimers)
}

/** The process whose code is running. */
export let localProcess = realProcess

/**
 * Returns the check that each call of a newly opened database runs. For a real database, the check throws if the caller
 * is a simulated process. Such a program would otherwise pass a simulation without meeting any faults.
 */
export const checkOfCaller = (): (() => void) =>
  localProcess === realProcess ? () => localProcess.refuseRealDatabase?.() : () => {}

/** Makes `simulated` the current process. Without an argument, switches back to the real process. */
export const enterProcess = (simulated = realProcess): void => {
  localProcess = simulated
}
