/**
 * The runtime's own timers. A test that fakes the global ones stops them until it advances its time, and a store needs them for
 * every write.
 */
import type * as NodeTimers from "node:timers"

type Timers = Pick<typeof NodeTimers, "setTimeout" | "clearTimeout" | "setInterval" | "setImmediate" | "clearImmediate">

/** The fakes of vitest, jest and sinon keep what they replace. They may be installed before this module is loaded. */
const unfaked = <Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] =>
  (owner[name] as { readonly clock?: Record<string, Owner[Name]> } | undefined)?.clock?.[`_${name}`] ?? owner[name]

/** With jsdom, jest has a browser's timers as its globals. A real browser has nothing else. */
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

/** The legacy fake of jest hides the real function, and never calls back after a reset of mocks. */
export const realNextTick: (task: () => void) => void =
  nextTick === undefined || "mock" in nextTick ? (task) => realTimers.setImmediate(task) : nextTick.bind(process)
