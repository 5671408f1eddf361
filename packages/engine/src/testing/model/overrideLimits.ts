/** A module's object of limits, and the values that it gets for a while. */
export type Overrides = ReadonlyArray<readonly [limits: object, values: object]>

/** Changes limits that are no options, for all engines of this thread. Disposing of the result restores them. */
export const overrideLimits = (overrides: Overrides): Disposable => {
  const usual = overrides.map(([limits]) => [limits, { ...limits }] as const)
  for (const [limits, values] of overrides) Object.assign(limits, values)
  return {
    [Symbol.dispose]: () => {
      for (const [limits, values] of usual) Object.assign(limits, values)
    }
  }
}
