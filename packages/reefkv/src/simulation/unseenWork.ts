/**
 * Notices real work that no replaced function has started: that of a native addon, or of a copy from before the run, such as
 * `promisify(scrypt)` or the `setImmediate` that bcryptjs saves. Only work that ends by itself counts, and no timer or socket.
 */
import * as asyncHooks from "node:async_hooks"
import { createRequire } from "node:module"

/** An immediate ends in the next event-loop tick. A thread takes an unknown time. */
export type WorkKind = "immediate" | "thread"

export interface UnseenWork {
  /** What exists now is not the application's. */
  beginStep(): void
  /** The work of this step that has not ended. `own` is an immediate of the driver. */
  pending(own: unknown): WorkKind | undefined
  close(): void
}

export const watchUnseenWork = (isInStep: () => boolean): UnseenWork => {
  if (process.versions["bun"] !== undefined) return watchOnBun()
  // Deno tells nothing about its pending work.
  if (process.versions["deno"] !== undefined) return { beginStep: () => {}, pending: () => undefined, close: () => {} }
  return watchOnNode(isInStep)
}

/**
 * Bun has no hooks, but protects the callback of pending work from the garbage collector. A protected promise does not count, because
 * it can as well be that of a saved `fetch`.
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
  // Node's own types are in capitals. An addon names its work, and node-addon-api calls that a worker.
  const mayEnd = /^Immediate$|^[A-Z0-9]+REQUEST$|[a-z].*Worker$|^generic$/
  const callbacks = {
    // Promises would make a run slow. Older versions of Node ignore this option.
    trackPromises: false,
    init: (id: number, type: string, _: number, resource: object): void => {
      if (type !== "PROMISE" && isInStep() && mayEnd.test(type)) started.set(id, { type, resource })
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
        // The synchronous functions of node:crypto create requests too, but without a callback.
        else if (!type.endsWith("REQUEST") || typeof Reflect.get(resource, "ondone") === "function") kind = "thread"
      }
      return kind
    },
    close: () => void hook.disable()
  }
}
