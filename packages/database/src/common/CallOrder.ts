/**
 * The calls of one transaction take effect in the order in which the program has made them, whether it awaits them or
 * not. A read waits for the earlier writes, and does not see later ones. Reads do not wait for each other.
 *
 * An asynchronous schema can use the transaction while it checks a write. Its calls count as a part of that write,
 * and so do not wait for it.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import { callingTransaction, contextSlowsPromises, localProcess, yieldToEventLoop } from "@reefkv/client/internal"
import type { OnLateWrite } from "./lateWrites.ts"

interface Part {
  /** Unset when the part has ended, because a timer that it has started keeps its context. */
  order: CallOrder | undefined
  /** The calls of a queue's schema wait for earlier calls, like those of the program. */
  readonly isInLine: boolean
}

/**
 * The most event-loop ticks for which a commit waits for a task that does not call the transaction any more. Such a task may be a
 * loop that reads through `db` until the commit has happened.
 */
const idleTicksMax = 128
/**
 * A task can also wait for another caller, such as a loader that it shares. That caller cannot be told from an endless
 * loop, so the commit waits for this many calls of each one. The count is per caller, so that other traffic does not use it up.
 */
const otherCallsMax = 1_024
/** Without a sign of a task, they get only these ticks and calls, so that a loop hardly delays an ordinary commit. */
const withoutTask = { ticks: 2, otherCalls: 32 }

const resolved: Promise<void> = Promise.resolve()

let context: AsyncLocalStorage<Part> | undefined
let openParts = 0

export class CallOrder {
  /** The last call in the line. The time limit of the transaction bounds their number. */
  private last: { startNext: (() => void) | undefined } | undefined
  private open = 0
  /** A read joins the line only behind a write, so any call that ends here shows that there was one. */
  private hasWritten = false
  private onSettled: (() => void) | undefined
  /** The ticks for which the commit has waited for delayed calls since the last call on the transaction. */
  private idleTicks = 0
  /** The calls that each other caller could make in those ticks. */
  private otherCalls = 0
  private hasFunctionEnded = false
  /** A call has ended after the function, so the function has left a task running. */
  private hasTask = false
  private readonly onLateWrite: OnLateWrite | undefined

  constructor(onLateWrite?: OnLateWrite) {
    this.onLateWrite = onLateWrite
  }

  /** True if a call that is made now has to wait. */
  get hasEarlier(): boolean {
    return this.last !== undefined && !this.isInPart
  }

  private get isInPart(): boolean {
    return this.callingPart?.isInLine === false
  }

  private get callingPart(): Part | undefined {
    const part = openParts > 0 ? context?.getStore() : undefined
    return part?.order === this ? part : undefined
  }

  /** Call it for each read of the transaction. */
  onRead(): void {
    this.onActivity()
  }

  /** Call it when the program starts a write, and not for the further writes that this one consists of. */
  onWrite(collection: string | undefined): void {
    if (this.onLateWrite === undefined || this.callingPart !== undefined) return
    // The function's return is noticed in a microtask. That one runs before this one exactly if the return came first.
    void resolved.then(() => {
      if (this.hasFunctionEnded) this.onLateWrite?.(collection)
    })
  }

  /** Runs the schema of a queue, so that `onWrite` can tell its writes from those of the program. */
  asMessageCheck<A>(check: () => A): A {
    return this.isInPart ? check() : this.asPart(check, true)
  }

  /** Runs `call` after the earlier calls, and before the later ones. */
  run<A>(call: () => A | Promise<A>): Promise<A> {
    return this.isInPart ? this.track(call) : this.inLine(call)
  }

  /** Runs `call` at once. The commit waits for it. */
  async track<A>(call: () => A | Promise<A>): Promise<A> {
    this.open++
    try {
      return await call()
    } finally {
      this.end()
    }
  }

  /** Runs the part of a write that can call functions of the program. */
  asPart<A>(work: () => A, isInLine = false): A {
    context ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<Part>()
    const part: Part = { order: this, isInLine }
    const end = (): void => {
      part.order = undefined
      if (--openParts === 0 && contextSlowsPromises) context?.disable()
    }
    let result: A | undefined
    openParts++
    try {
      result = context.run(part, work)
      return result
    } finally {
      if (result instanceof Promise) result.then(end, end)
      else end()
    }
  }

  /**
   * Resolves when no call is open. Returns undefined if that is so already. The end of a call can make the program start
   * another one, as in `forEach(async ...)`, so it looks again in the next event-loop tick.
   */
  settled(): Promise<void> | undefined {
    if (this.open === 0) return undefined
    return new Promise<void>((resolve) => {
      this.onSettled = resolve
    })
      .then(yieldToEventLoop)
      .then(() => this.settled())
  }

  /**
   * Works like `settled`, for a function of the program. A task that it has not awaited can be between two of its calls
   * just when the function ends. No call is open then, so this first lets all pending microtasks run. A loop of reads
   * cannot prolong that, because the budget of the tick delays its calls. A transaction that only reads does not wait.
   */
  settledWithFollowUps(): Promise<void> | undefined {
    this.hasFunctionEnded = true
    if (this.open > 0 || !this.hasWritten) return this.followUpsSettled()
    return new Promise((resolve) => localProcess.nextTick(() => resolve(this.followUpsSettled())))
  }

  /** The budget can also delay a call of the task, which then continues in the next tick. */
  private followUpsSettled(): Promise<void> | undefined {
    const waiting = this.settled() ?? this.delayedCalls()?.then(yieldToEventLoop)
    return waiting?.then(() => this.followUpsSettled())
  }

  private delayedCalls(): Promise<void> | undefined {
    const { budget } = localProcess
    const resumed = budget?.resumed
    if (budget === undefined || resumed === undefined || this.idleTicks === idleTicksMax) return undefined
    if (!this.waitsForOthers && !budget.delaysCallOf(callingTransaction())) return undefined
    this.idleTicks++
    this.otherCalls += budget.callsPerCaller
    return resumed
  }

  private get waitsForOthers(): boolean {
    if (!this.hasWritten) return false
    if (this.hasTask) return this.otherCalls < otherCallsMax
    return this.idleTicks < withoutTask.ticks || this.otherCalls < withoutTask.otherCalls
  }

  private async inLine<A>(call: () => A | Promise<A>): Promise<A> {
    this.open++
    const previous = this.last
    const own: typeof previous = { startNext: undefined }
    this.last = own
    if (previous !== undefined) await new Promise<void>((resolve) => (previous.startNext = resolve))
    try {
      return await call()
    } finally {
      if (this.last === own) this.last = undefined
      own.startNext?.()
      this.end()
    }
  }

  private end(): void {
    this.hasWritten = true
    this.onActivity()
    if (--this.open === 0) this.onSettled?.()
  }

  private onActivity(): void {
    this.hasTask = this.hasFunctionEnded
    this.idleTicks = 0
    this.otherCalls = 0
  }
}
