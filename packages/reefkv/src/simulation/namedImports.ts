/**
 * Makes `import { setTimeout } from "node:timers/promises"` follow the replaced function. Such a binding is a copy of the module's
 * property, and each runtime has its own way to update it.
 */
import { createRequire, syncBuiltinESMExports } from "node:module"
import type { AnyFunction, Patches } from "./Patches.ts"
import type { TimerFunctions } from "./timerFunctions.ts"

const timeModules = ["node:timers", "node:timers/promises", "node:crypto"]
const workModules = ["fs", "fs/promises", "child_process", "dns", "dns/promises", "zlib", "worker_threads"].map(
  (name) => `node:${name}`
)

/**
 * Returns the modules whose bindings must be updated on Bun. A module that the test has replaced with `mock.module` is
 * left out, so that it keeps its mock.
 */
export const modulesToUpdate = async (): Promise<ReadonlyArray<string>> => {
  if (process.versions["bun"] === undefined) return []
  const names = [...timeModules]
  for (const name of workModules) {
    const bindings: Record<string, unknown> = await import(/* @vite-ignore */ name)
    const real = Object.entries(process.getBuiltinModule(name) ?? {})
    if (real.every(([key, value]) => typeof value !== "function" || bindings[key] === value)) names.push(name)
  }
  return names
}

/** Updates the named imports. Call this after the modules' properties are replaced. */
export const updateNamedImports = (patches: Patches, timers: TimerFunctions, modules: ReadonlyArray<string>): void => {
  if (process.versions["deno"] !== undefined) {
    divertTimersOfDeno(patches, timers)
    return
  }
  const update = process.versions["bun"] === undefined ? syncBuiltinESMExports : () => updateInBun(modules)
  update()
  patches.afterUndo(update)
}

/** Bun's `syncBuiltinESMExports` does nothing. Its `mock.module` updates the bindings, also outside of `bun test`. */
const updateInBun = (modules: ReadonlyArray<string>): void => {
  const { mock } = createRequire(process.execPath)("bun:test") as typeof import("bun:test")
  for (const name of modules) {
    const exported = process.getBuiltinModule(name)
    void mock.module(name, () => ({ ...exported, default: exported }))
  }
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
