/**
 * Replaces the global sources of time and randomness during a run, tracks real computations, and refuses real I/O. Each
 * replacement serves the simulated process whose step is running.
 */
import nodeCrypto from "node:crypto"
import nodeTimers from "node:timers"
import nodeTimerPromises from "node:timers/promises"
import { realTimers } from "@reefkv/client"
import { Computations } from "./Computations.ts"
import { Driver, type Running } from "./Driver.ts"
import { errorText } from "./describeValue.ts"
import { allowComputations, allowOutput } from "./localWork.ts"
import { updateNamedImports } from "./namedImports.ts"
import { type AnyFunction, Patches } from "./Patches.ts"
import { refuseRealWork } from "./realWork.ts"
import { makeTimerFunctions, type TimerFunctions } from "./timerFunctions.ts"
import { watchUnseenWork } from "./unseenWork.ts"

const { Bun: bun } = globalThis as { Bun?: object }

export const yieldToEventLoop = (): Promise<void> => new Promise((resolve) => realTimers.setImmediate(resolve))

/** Calls `run` with the globals replaced, and restores them however it ends. */
export const withSimulatedGlobals = async (driver: Driver, run: (patches: Patches) => Promise<void>): Promise<void> => {
  // Let the event loop run first, so that the test runner reports earlier unhandled rejections, which are not the
  // simulation's.
  await yieldToEventLoop()
  const restoreListeners = catchRejections(driver)
  const patches = new Patches(() => driver.current !== undefined)
  const running = (): Running => {
    if (driver.current === undefined) throw new Error("simulate: a simulated timer was used after its run")
    return driver.current
  }
  try {
    Driver.active = driver
    const timers = makeTimerFunctions(running, (action) => patches.afterUndo(action))
    replaceTimers(patches, timers, driver)
    replaceClocks(patches, driver, running)
    replaceRandom(patches, running)
    const unseen = watchUnseenWork(() => driver.isInStep)
    patches.afterUndo(unseen.close)
    driver.computations = new Computations(unseen)
    allowComputations(patches, driver.computations)
    allowOutput(patches)
    refuseRealWork(patches, driver)
    refuseExit(patches, driver)
    removeSignalListenersLater(patches)
    refuseFakeTimers(driver)
    updateNamedImports(patches, timers)
    await driver.within(() => run(patches))
  } finally {
    Driver.active = undefined
    patches.undo()
    // Runtimes report unhandled rejections only when the event loop runs.
    await yieldToEventLoop()
    restoreListeners()
  }
}

const catchRejections = (driver: Driver): (() => void) => {
  const emitter: NodeJS.EventEmitter = process
  const event = "unhandledRejection"
  const others = emitter.rawListeners(event) as Array<AnyFunction>
  const onRejection = (error: unknown): void =>
    void driver.fail("failed", `a promise was rejected, and nothing has handled that: ${errorText(error)}`, error)
  emitter.on(event, onRejection)
  for (const listener of others) emitter.off(event, listener)
  return () => {
    for (const listener of others) emitter.on(event, listener)
    emitter.off(event, onRejection)
  }
}

const replaceTimers = (patches: Patches, { callbacks, promises, timeoutSignal }: TimerFunctions, driver: Driver) => {
  for (const [name, substitute] of Object.entries(callbacks)) {
    patches.divert(globalThis, name, substitute)
    patches.divert(nodeTimers, name, substitute)
  }
  for (const [name, substitute] of Object.entries(promises)) patches.divert(nodeTimerPromises, name, substitute)
  const { scheduler } = nodeTimerPromises
  patches.divert(scheduler, "wait", (ms, options) => promises.setTimeout(ms, undefined, options))
  patches.divert(scheduler, "yield", () => promises.setImmediate())
  patches.divert(AbortSignal, "timeout", timeoutSignal)
  patches.divert(bun, "sleep", (until) => promises.setTimeout(until instanceof Date ? +until - Date.now() : until))
  const { nextTick } = process
  // Keep using the real `nextTick`, because the runtime's own streams depend on it. The driver only needs to know about
  // each tick.
  patches.divert(process, "nextTick", (callback, ...args) => {
    const { current } = driver
    driver.onTick()
    nextTick(() => {
      try {
        callback(...args)
      } catch (error) {
        current?.onUncaught(error)
      }
    })
  })
}

const replaceClocks = (patches: Patches, driver: Driver, running: () => Running): void => {
  const reading = (): Running => {
    driver.onSpin()
    return running()
  }
  const nanos = (): number => Math.round(reading().monotonicMs() * 1e6)
  patches.divert(Date, "now", () => reading().wallMs())
  const RealDate = Date
  const SimulatedDate = new Proxy(RealDate, {
    construct: (target, args, newTarget) =>
      Reflect.construct(target, args.length === 0 ? [RealDate.now()] : args, newTarget),
    apply: () => new RealDate(RealDate.now()).toString()
  })
  patches.set(globalThis, "Date", SimulatedDate)
  // Libraries that compare or copy values recognize a date by `value.constructor === Date`.
  patches.set(RealDate.prototype, "constructor", SimulatedDate)
  patches.divert(performance, "now", () => reading().monotonicMs())
  patches.divert(bun, "nanoseconds", nanos)
  patches.divert(process, "uptime", () => nanos() / 1e9)
  patches.divert(process.hrtime, "bigint", () => BigInt(nanos()))
  patches.divert(process, "hrtime", ([seconds, rest] = [0, 0]) => {
    const passed = nanos() - seconds * 1e9 - rest
    return [Math.floor(passed / 1e9), passed % 1e9]
  })
}

const replaceRandom = (patches: Patches, running: () => Running): void => {
  const { randomFillSync } = nodeCrypto
  const newBytes = (size: number): Buffer => {
    const bytes = Buffer.alloc(size)
    running().bytes.fill(bytes)
    return bytes
  }
  const fillView = (view: ArrayBufferView): ArrayBufferView => {
    running().bytes.fillView(view)
    return view
  }
  /** Implements `randomFillSync`. `offset` and `size` count elements, not bytes. */
  const fillPart = (buffer: NodeJS.ArrayBufferView | ArrayBuffer, offset = 0, size?: number) => {
    // Call the real function only to validate the arguments.
    randomFillSync(buffer, offset, size)
    const view = ArrayBuffer.isView(buffer) ? buffer : new Uint8Array(buffer)
    const unit = "BYTES_PER_ELEMENT" in view ? view.BYTES_PER_ELEMENT : 1
    running().bytes.fillView(view, offset * unit, size === undefined ? undefined : size * unit)
    return buffer
  }
  const randomUUID = (): string =>
    "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, (letter) =>
      (letter === "x" ? running().random.below(16) : 8 + running().random.below(4)).toString(16)
    )
  /** Returns the result, or passes it to the callback if there is one, as the functions of node:crypto do. */
  const deliver = (result: unknown, callback: unknown): unknown =>
    typeof callback === "function" ? queueMicrotask(() => callback(null, result)) : result
  patches.divert(Math, "random", () => running().random.double())
  patches.divert(crypto, "getRandomValues", fillView)
  patches.divert(crypto, "randomUUID", randomUUID)
  patches.divert(nodeCrypto, "randomUUID", randomUUID)
  patches.divert(nodeCrypto, "randomBytes", (size, callback) => deliver(newBytes(size), callback))
  patches.divert(nodeCrypto, "randomFillSync", fillPart)
  patches.divert(nodeCrypto, "randomFill", (buffer, ...args) => {
    const [offset, size] = args.slice(0, -1)
    if (typeof args.at(-1) !== "function") throw new TypeError("the callback of randomFill must be a function")
    deliver(fillPart(buffer, offset, size), args.at(-1))
  })
  patches.divert(nodeCrypto, "randomInt", (...args) => {
    const [min, max] = typeof args[1] === "number" ? args : [0, args[0]]
    return deliver(min + Math.floor(running().random.double() * (max - min)), args.at(-1))
  })
}

/** Refuses `process.exit`. It would end the test runner, and with exit code 0 all tests would seem to have passed. */
const refuseExit = (patches: Patches, driver: Driver): void =>
  patches.divert(process, "exit", () => {
    throw driver.fail("not-simulated", `${driver.current?.name} has called process.exit. Return or throw instead`)
  })

/**
 * Removes the run's signal listeners when the run ends. A remaining listener would keep a signal such as SIGTERM from
 * ending the test runner.
 */
const removeSignalListenersLater = (patches: Patches): void =>
  patches.intercept(process, ["addListener", "on", "once"], (add, self, args) => {
    if (/^SIG[A-Z]/.test(String(args[0]))) patches.afterUndo(() => Reflect.apply(process.off, process, args))
    return Reflect.apply(add, self, args)
  })

/**
 * Fails the run if the application turns on fake timers. Call this after the timers are replaced. Most fake timers are
 * detected because they replace our functions; Bun's fake timers only add a property to `setTimeout`.
 */
const refuseFakeTimers = (driver: Driver): void => {
  const timeFunctions = () => [setTimeout, setInterval, globalThis.setImmediate, Date, process.nextTick]
  const ours = timeFunctions()
  driver.afterEachStep(({ name }) => {
    if (!("clock" in setTimeout) && timeFunctions().every((now, at) => now === ours[at])) return
    driver.fail(
      "not-simulated",
      `${name} has turned on fake timers. Remove them, because a simulation has its own time`
    )
  })
}
