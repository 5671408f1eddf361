/**
 * Detects real asynchronous work that was not started through a replaced function. Such work comes from a native addon,
 * or from a function that was saved before the run, such as `promisify(scrypt)` or the `setImmediate` that bcryptjs
 * saves. Only work that ends by itself counts; timers and sockets do not.
 */
import * as asyncHooks from "node:async_hooks"
import { createRequire } from "node:module"
import type { AnyFunction } from "./Patches.ts"

/** The kind of pending work. An immediate ends in the next event-loop tick. Work in a thread takes an unknown time. */
export type WorkKind = "immediate" | "thread"

export interface UnseenWork {
  /**
   * Called when a step begins. Work that is already pending is ignored from now on, because it is not the
   * application's.
   */
  beginStep(): void
  /**
   * Returns the kind of this step's pending work, or undefined if there is none. `own` is the driver's own immediate,
   * which is ignored.
   */
  pending(own: unknown): WorkKind | undefined
  close(): void
}

export const watchUnseenWork = (isInStep: () => boolean): UnseenWork => {
  if (process.versions["bun"] !== undefined) return watchOnBun()
  // Deno offers no way to observe pending work.
  if (process.versions["deno"] !== undefined) return { beginStep: () => {}, pending: () => undefined, close: () => {} }
  return watchOnNode(isInStep)
}

/**
 * Bun has no async hooks, so this looks at the objects that Bun protects from the garbage collector, which include the
 * callbacks of pending work. A protected promise does not count, because it may belong to a saved `fetch`.
 */
const watchOnBun = (): UnseenWork => {
  const jsc = createRequire(process.execPath)("bun:jsc") as {
    getProtectedObjects(): Array<unknown>
    describe(value: unknown): string
  }
  let known = new Set<unknown>()
  return {
    beginStep: () => {
      known = new Set(jsc.getProtectedObjects())
    },
    pending: (own) => {
      let kind: WorkKind | undefined
      for (const object of jsc.getProtectedObjects()) {
        if (object === own || known.has(object)) continue
        const type = /, (Immediate|AsyncContextFrame|Function), \(/.exec(jsc.describe(object))?.[1]
        if (type === "Immediate") return "immediate"
        if (type !== undefined) kind = "thread"
      }
      return kind
    },
    close: () => {}
  }
}

const watchOnNode = (isInStep: () => boolean): UnseenWork => {
  const started = new Map<number, { readonly type: string; readonly resource: object }>()
  // The async resource types of work that ends by itself. Node's own request types are in capitals. An addon chooses
  // the name for its work, which with node-addon-api ends in "Worker" or is "generic".
  const mayEnd = /^Immediate$|^[A-Z0-9]+REQUEST$|[a-z].*Worker$|^generic$/
  const callbacks = {
    // Tracking promises would make a run slow. Older versions of Node ignore this option.
    trackPromises: false,
    init: (id: number, type: string, _: number, resource: object): void => {
      if (type === "PROMISE" || !isInStep()) return
      if (type === "ZLIB") onEachWrite(resource, () => started.set(id, { type, resource }))
      else if (mayEnd.test(type)) started.set(id, { type, resource })
    },
    before: (id: number): void => void started.delete(id)
  }
  const hook = asyncHooks.createHook(callbacks).enable()
  return {
    beginStep: () => started.clear(),
    pending: (own) => {
      let kind: WorkKind | undefined
      for (const { resource, type } of started.values()) {
        if (type === "Immediate") {
          if (resource !== own && Reflect.get(resource, "_destroyed") !== true) return "immediate"
        } else if (resource instanceof asyncHooks.AsyncResource) continue
        // Count a request only if it has a callback, because the synchronous functions of node:crypto create requests
        // too.
        else if (!type.endsWith("REQUEST") || typeof Reflect.get(resource, "ondone") === "function") kind = "thread"
      }
      return kind
    },
    close: () => void hook.disable()
  }
}

/**
 * A zlib handle lasts for many requests to the thread pool, and each `write` starts one. In Node 26.15, functions such
 * as `gzip` write to the handle directly, so the `_transform` of their stream does not see the work.
 */
const onEachWrite = (handle: object, notice: () => void): void => {
  const write: AnyFunction = Reflect.get(handle, "write")
  Reflect.set(handle, "write", (...args: Array<unknown>): unknown => {
    notice()
    return Reflect.apply(write, handle, args)
  })
}
