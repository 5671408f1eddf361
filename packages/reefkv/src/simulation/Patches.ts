/** Replacements of properties, which are undone together. */

// biome-ignore lint/suspicious/noExplicitAny: the replaced functions have all kinds of parameters
export type AnyFunction = (this: any, ...args: Array<any>) => unknown

/** Detects a mock function by its property `mock`, which Jest, vitest, `bun test` and `node:test` all set. */
const isMock = (original: object): boolean => Reflect.get(original, "mock") !== undefined

/**
 * Cleanup actions for our replacements that other code had overwritten when they were undone. Each action removes the
 * replacement again if that code has put it back.
 */
const leftovers = new Set<() => void>()
const leftoversMax = 1_000

/**
 * Removes replacements that have come back after their run. Fake timers that were installed during a run have saved our
 * replacements, and restore them when they are turned off.
 */
export const removeLeftovers = (): void => {
  for (const remove of [...leftovers].reverse()) remove()
}

export class Patches {
  private readonly undos: Array<() => void> = []
  /**
   * Set when the undo finds a replacement overwritten. The earlier replacements can then come back too: Bun's fake
   * timers save `Date.now` without overwriting it.
   */
  private hasMetOtherCode = false
  /** Tells whether the caller of a function is a simulated process. */
  readonly isSimulated: () => boolean

  constructor(isSimulated: () => boolean) {
    this.isSimulated = isSimulated
  }

  /**
   * Replaces a function for simulated processes; all other callers get the original. Does nothing if this runtime has
   * no such function.
   */
  divert(holder: object | undefined, name: PropertyKey, substitute: AnyFunction): void {
    const original: unknown = holder === undefined ? undefined : Reflect.get(holder, name)
    if (holder === undefined || typeof original !== "function") return
    const { isSimulated } = this
    function diverted(this: unknown, ...args: Array<unknown>): unknown {
      return Reflect.apply(isSimulated() ? substitute : (original as AnyFunction), this, args)
    }
    this.set(holder, name, Object.assign(diverted, original, substitute))
  }

  /** Asks `allows` before a simulated process calls or constructs the function. */
  guard(
    holder: object | undefined,
    name: string,
    allows: (self: unknown, args: ReadonlyArray<unknown>) => boolean
  ): void {
    this.proxy(holder, name, {
      apply: (target, self, args) =>
        !this.isSimulated() || allows(self, args) ? Reflect.apply(target, self, args) : undefined,
      construct: (target, args, newTarget) =>
        !this.isSimulated() || allows(undefined, args) ? Reflect.construct(target, args, newTarget) : {}
    })
  }

  /** Passes the calls of simulated processes to `call`. */
  intercept(
    holder: object | undefined,
    names: ReadonlyArray<string>,
    call: (original: AnyFunction, self: unknown, args: ReadonlyArray<unknown>) => unknown
  ): void {
    for (const name of names) {
      this.proxy(holder, name, {
        apply: (target, self, args) =>
          this.isSimulated() ? call(target, self, args) : Reflect.apply(target, self, args)
      })
    }
  }

  /**
   * Wraps a function in a proxy. Does nothing if this runtime has no such function or has frozen it, or if the test has
   * replaced it with a mock.
   */
  private proxy(holder: object | undefined, name: string, handler: ProxyHandler<AnyFunction>): void {
    const original: unknown = holder === undefined ? undefined : Reflect.get(holder, name)
    if (holder === undefined || typeof original !== "function" || isMock(original)) return
    const { configurable = true, writable = false } = Object.getOwnPropertyDescriptor(holder, name) ?? {}
    if (configurable || writable) this.set(holder, name, new Proxy(original as AnyFunction, handler))
  }

  set(holder: object, name: PropertyKey, value: unknown): void {
    const before = Object.getOwnPropertyDescriptor(holder, name)
    const fresh = before === undefined || before.configurable === true ? { configurable: true, writable: true } : {}
    Object.defineProperty(holder, name, { ...fresh, value })
    const isInPlace = (): boolean => Reflect.get(holder, name) === value
    const restore = () =>
      before === undefined ? Reflect.deleteProperty(holder, name) : Object.defineProperty(holder, name, before)
    const removeLeftover = (): void => {
      if (!isInPlace()) return
      restore()
      leftovers.delete(removeLeftover)
    }
    this.undos.push(() => {
      this.hasMetOtherCode ||= !isInPlace()
      if (this.hasMetOtherCode && leftovers.size < leftoversMax) leftovers.add(removeLeftover)
      restore()
    })
  }

  /** Runs `action` when all replacements are undone. */
  afterUndo(action: () => void): void {
    this.undos.unshift(action)
  }

  undo(): void {
    for (const undo of this.undos.splice(0).reverse()) undo()
  }
}
