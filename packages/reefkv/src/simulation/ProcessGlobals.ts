/**
 * Programs keep their database and their consumers in `globalThis`, to survive a reload of their modules. In production each process
 * has its own `globalThis`. So such a variable gets one value for each start of a process, and is removed at the end of the run.
 */
import { types } from "node:util"
import type { Driver, Running } from "./Driver.ts"
import type { Patches } from "./Patches.ts"

export class ProcessGlobals {
  private readonly driver: Driver
  private readonly patches: Patches
  /** The variables that had a value before the run, or are separated already. */
  private readonly known = new Set(Reflect.ownKeys(globalThis).filter((key) => !isEmpty(key)))
  private readonly handles = new WeakSet<object>()
  private hasNewHandle = false

  constructor(driver: Driver, patches: Patches) {
    this.driver = driver
    this.patches = patches
    driver.afterEachStep((running) => this.separateNew(running))
  }

  /** The process has opened a database or started a consumer, and may store it in this step. */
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
      // Processes cannot share a promise, so it need not be known whether it is that of the database.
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

/** No getter is called, because those of the runtime load modules. */
const isEmpty = (key: string | symbol): boolean => {
  const { get, value } = Object.getOwnPropertyDescriptor(globalThis, key) ?? {}
  return get === undefined && (value === undefined || value === null)
}
