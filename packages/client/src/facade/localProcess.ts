/**
 * What all clients of one process share, because it concerns the event loop. `simulate` runs several processes in one thread, and
 * gives each of them its own.
 */
import { realNextTick, realTimers } from "@reefkv/network-client/internal"
import { Context, References, Scheduler } from "effect"
import { makePaced, type Paced } from "./admission.ts"
import { CallBudget } from "./CallBudget.ts"

export interface LocalProcess {
  /** The context of all fibers behind promises. */
  readonly context: Context.Context<never>
  /** Keeps the process alive until the call ends. */
  readonly hold: <A>(call: Promise<A>) => Promise<A>
  readonly paced: Paced
  /** A simulated process has none, because each of its requests takes simulated time. */
  readonly budget?: CallBudget
  /** If a microtask calls it, `task` runs when no microtask is left, and before the event loop continues. */
  readonly nextTick: (task: () => void) => void
  /** Only a simulated process has it. It throws if the application is the caller of a real database. */
  readonly refuseRealDatabase?: () => void
}

/** The longest timeout of a JavaScript timer. */
export const timerMsMax = 2 ** 31 - 1

let openCalls = 0
let timer: NodeJS.Timeout | undefined

const hold = <A>(call: Promise<A>): Promise<A> => {
  timer ??= realTimers.setInterval(() => {}, timerMsMax).unref()
  if (openCalls++ === 0) timer.ref()
  // If the caller forgets to handle an error, the runtime must see that, so the result is a new promise.
  return call.then(releaseAndReturn, releaseAndThrow)
}
// All calls share these two, because each waiting call of a burst would keep closures of its own.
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
  // Effect's own scheduler uses the global `setImmediate`, which tests fake.
  context: Context.make(
    Scheduler.Scheduler,
    new Scheduler.MixedScheduler("async", (task) => {
      const immediate = realTimers.setImmediate(task)
      return () => realTimers.clearImmediate(immediate)
    })
  ).pipe(
    // Effect's default logger would write to stdout, which belongs to the program.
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

/** Returns the check for the calls of a database that is opened now. A real one would pass a simulation without any faults. */
export const checkOfCaller = (): (() => void) =>
  localProcess === realProcess ? () => localProcess.refuseRealDatabase?.() : () => {}

/** Without an argument it returns to the real process. */
export const enterProcess = (simulated = realProcess): void => {
  localProcess = simulated
}
