/**
 * Makes `import { setTimeout } from "node:timers/promises"` follow the replaced function. Such a binding is a copy of the module's
 * property, which must be updated.
 */
import { syncBuiltinESMExports } from "node:module"
import type { AnyFunction, Patches } from "./Patches.ts"
import type { TimerFunctions } from "./timerFunctions.ts"

/** Updates the named imports. Call this after the modules' properties are replaced. */
export const updateNamedImports = (patches: Patches, timers: TimerFunctions): void => {
  if (process.versions["deno"] !== undefined) {
    divertTimersOfDeno(patches, timers)
    return
  }
  syncBuiltinESMExports()
  patches.afterUndo(syncBuiltinESMExports)
}

/**
 * Diverts the imported timers on Deno, which cannot update the bindings. Its timer functions consult a private hook
 * that exists for the fake timers of `node:test`. If that hook is missing, the imported timers stay real, and a process
 * that waits for one is reported as stuck.
 */
const divertTimersOfDeno = (patches: Patches, { callbacks }: TimerFunctions): void => {
  const timers = process.getBuiltinModule("node:timers")
  const key = Object.getOwnPropertySymbols(timers).find(({ description }) => description?.endsWith(".mockTimers"))
  if (key === undefined) return
  const setHook: AnyFunction = Reflect.get(timers, key)
  setHook({
    _apiEnabled: patches.isSimulated,
    _setTimeout: (callback: AnyFunction, ms: number, args: Array<unknown>, isImmediate: boolean) =>
      isImmediate ? callbacks.setImmediate(callback, ...args) : callbacks.setTimeout(callback, ms, ...args),
    _setInterval: (callback: AnyFunction, ms: number, args: Array<unknown>) =>
      callbacks.setInterval(callback, ms, ...args),
    _clearTimer: (timer: unknown) => callbacks.clearTimeout(timer)
  })
  patches.afterUndo(() => setHook(null))
}
