/**
 * Provides the runtime's real timers, even if a test has installed fake timers. Fake timers do not fire until the test
 * advances its time, but a store needs timers for every write.
 */
import type * as NodeTimers from "node:timers"

type Timers = Pick<typeof NodeTimers, "setTimeout" | "clearTimeout" | "setInterval" | "setImmediate" | "clearImmediate">

/**
 * Returns the original of a function that may be faked. The fakes of vitest, jest and sinon keep a reference to the
 * original, and may be installed before this module is loaded.
 */
const unfaked = <Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] =>
  (owner[name] as { readonly clock?: Record<string, Owner[Name]> } | undefined)?.clock?.[`_${name}`] ?? owner[name]

/**
 * Node's timers module if it exists, because under jest with jsdom the globals are a browser's timers. A real browser
 * has only the globals.
 */
const timers: Timers = globalThis.process?.getBuiltinModule?.("node:timers") ?? globalThis

const hrtime = globalThis.process && unfaked(process, "hrtime")

export const realTimers: Timers & { readonly monotonicNanos: () => bigint } = {
  setTimeout: unfaked(timers, "setTimeout"),
  clearTimeout: unfaked(timers, "clearTimeout"),
  setInterval: unfaked(timers, "setInterval"),
  setImmediate: unfaked(timers, "setImmediate"),
  clearImmediate: unfaked(timers, "clearImmediate"),
  monotonicNanos: hrtime?.bigint ?? (() => BigInt(Math.round(performance.now() * 1e6)))
}

const nextTick = globalThis.process && unfaked(process, "nextTick")

/**
 * The real `process.nextTick`. It falls back to `setImmediate` under jest's legacy fake, which hides the real function
 * and never calls back after mocks are reset.
 */
export const realNextTick: (task: () => void) => void =
  nextTick === undefined || "mock" in nextTick ? (task) => realTimers.setImmediate(task) : nextTick.bind(process)
