/** Wraps the objects of the API, to record each call with its outcome. Promises are passed on as they are. */
import { queueInterfaces, signatures } from "../api.ts"
import type { Call } from "../Trace.ts"
import { show } from "./show.ts"

export class Recorder {
  calls: Array<Call> = []
  /** The calls that have succeeded, and their options. */
  readonly reached = new Set<string>()
  private readonly targets = new WeakMap<object, object>()
  private readonly owners = new WeakMap<object, string>()

  /** `owner` is the name of the interface, or empty for the package. */
  wrap(owner: string, target: object) {
    const get = (_: unknown, member: string | symbol) => {
      const value = target[member]
      if (typeof member === "symbol" || member === "then") return value?.bind?.(target) ?? value
      const name = owner === "" ? member : `${owner}#${member}`
      if (typeof value === "function") return (...args) => this.call(name, args, (given) => target[member](...given))
      if (value !== undefined) this.reached.add(name)
      const returns = signatures[name]?.returns
      return returns === undefined ? value : this.wrap(returns, value)
    }
    const proxy = new Proxy({}, { get })
    this.targets.set(proxy, target)
    this.owners.set(proxy, owner)
    return proxy
  }

  unwrap(value: unknown): unknown {
    return this.targets.get(value) ?? value
  }

  private call(name: string, args: Array<unknown>, invoke: (args: Array<unknown>) => unknown): unknown {
    const { options = [], passes, returns } = signatures[name] ?? {}
    const isIn = name.endsWith("#in")
    const shown = isIn ? [args[0].name] : args.map((arg) => this.owners.get(arg) ?? show(arg))
    const call: Call = { name, args: shown.join(", "), outcome: "pending" }
    const optionNames = Object.keys(args.findLast((arg) => typeof arg === "object") ?? {})
    this.calls.push(call)
    const succeed = (outcome: string): void => {
      call.outcome = outcome
      this.reached.add(name)
      for (const owner of options) for (const option of optionNames) this.reached.add(`${owner}#${option}`)
    }
    const fail = (error: unknown): void => {
      call.outcome = `throws ${show(error)}`
    }
    const given = args.map((arg) =>
      passes !== undefined && typeof arg === "function" ? (first) => arg(this.wrap(passes, first)) : this.unwrap(arg)
    )
    try {
      const result = invoke(given)
      if (returns !== undefined) {
        const owner = isIn && "messages" in args[0] ? queueInterfaces[returns] : returns
        succeed(owner)
        return this.wrap(owner, result)
      }
      if (result instanceof Promise) result.then((value) => succeed(show(value)), fail)
      // Definitions and iterators have private fields. A program observes them by using them.
      else succeed(!name.includes("#") || Symbol.asyncIterator in Object(result) ? "<object>" : show(result))
      return result
    } catch (error) {
      fail(error)
      throw error
    }
  }
}
