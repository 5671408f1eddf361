/**
 * Gives each simulated process its own value of certain variables in `globalThis`. Programs keep their database and
 * their consumers there, to survive a reload of their modules, and in production each process has its own `globalThis`.
 * So such a variable gets a separate value for each start of a process, and is removed at the end of the run.
 */
import { types } from "node:util"
import type { Driver, Running } from "./Driver.ts"
import type { Patches } from "./Patches.ts"

export class ProcessGlobals {
  private readonly driver: Driver
  private readonly patches: Patches
  /** The variables to leave alone: they had a value before the run, or already have a value per process. */
  private readonly known = new Set(Reflect.ownKeys(globalThis).filter((key) => !isEmpty(key)))
  private readonly handles = new WeakSet<object>()
  private hasNewHandle = false

  constructor(driver: Driver, patches: Patches) {
    this.driver = driver
    this.patches = patches
    driver.afterEachStep((running) => this.separateNew(running))
  }

  /**
   * Called when the process has opened a database or started a consumer, which it may store in a global during this
   * step.
   */
  onHandle(handle: object): void {
    this.hasNewHandle = true
    this.handles.add(handle)
  }

  private separateNew(running: Running): void {
    if (!this.hasNewHandle) return
    this.hasNewHandle = false
    for (const key of Reflect.ownKeys(globalThis)) {
      if (this.known.has(key)) continue
      const { configurable, value } = Object.getOwnPropertyDescriptor(globalThis, key) ?? {}
      // Separate every promise, without checking that it resolves to a database. Real processes could not share a
      // promise anyway.
      if (configurable === true && (types.isPromise(value) || this.handles.has(value)))
        this.separate(key, running, value)
    }
  }

  private separate(key: string | symbol, owner: Running, first: unknown): void {
    const { driver } = this
    const values = new WeakMap<Running, unknown>([[owner, first]])
    this.known.add(key)
    Object.defineProperty(globalThis, key, {
      configurable: true,
      get: () => driver.current && values.get(driver.current),
      set: (value: unknown) => driver.current && values.set(driver.current, value)
    })
    this.patches.afterUndo(() => Reflect.deleteProperty(globalThis, key))
  }
}

/** Whether a global has no value. Getters are not called, because the runtime's getters load modules. */
const isEmpty = (key: string | symbol): boolean => {
  const { get, value } = Object.getOwnPropertyDescriptor(globalThis, key) ?? {}
  return get === undefined && (value === undefined || value === null)
}
