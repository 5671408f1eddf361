/**
 * During a simulation, functions that return real time or real random numbers throw. A run is one synchronous call, so the
 * global functions can be replaced before it and restored after it.
 *
 * A native `await` is not detected. It never resumes inside a synchronous run, so the run fails because its work does not
 * end. `new Date(n)` is allowed. In a browser some of these functions do not exist.
 */
const leak = (what: string): never => {
  throw new Error(`the simulation uses real time or real randomness: ${what}`)
}

type Holder = Record<string, unknown>

export const guarded = <A>(run: () => A): A => {
  const undo: Array<() => void> = []
  const forbid = (holder: unknown, key: string, name: string): void => {
    const target = (holder ?? {}) as Holder
    const original = target[key]
    if (typeof original !== "function") return
    target[key] = () => leak(name)
    undo.push(() => {
      target[key] = original
    })
  }
  const globals = globalThis as unknown as Holder
  for (const key of ["setTimeout", "setInterval", "setImmediate", "queueMicrotask", "fetch"])
    forbid(globalThis, key, key)
  forbid(Date, "now", "Date.now")
  forbid(Math, "random", "Math.random")
  forbid(performance, "now", "performance.now")
  forbid(crypto, "getRandomValues", "crypto.getRandomValues")
  forbid(crypto, "randomUUID", "crypto.randomUUID")
  forbid(Promise.prototype, "then", "Promise.then")
  const { Bun: bun, process: node } = globalThis as Partial<Pick<typeof globalThis, "Bun" | "process">>
  forbid(node, "nextTick", "process.nextTick")
  forbid(node?.hrtime, "bigint", "process.hrtime.bigint")
  forbid(bun, "nanoseconds", "Bun.nanoseconds")
  const RealDate = globalThis.Date
  globals["Date"] = new Proxy(RealDate, {
    construct: (target, args: Array<unknown>, newTarget) =>
      args.length === 0 ? leak("new Date()") : (Reflect.construct(target, args, newTarget) as object),
    apply: () => leak("Date()")
  })
  undo.push(() => {
    globals["Date"] = RealDate
  })
  try {
    return run()
  } finally {
    for (const one of undo.reverse()) one()
  }
}
