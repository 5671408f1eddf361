/** Loads the steps that fill and remove indexes on demand, because most starts of a program change no index. */
export type IndexSteps = typeof import("./indexSteps.ts")

let loaded: IndexSteps | undefined

export const loadIndexSteps = async (): Promise<IndexSteps> => {
  loaded ??= await import("./indexSteps.ts")
  return loaded
}

/** Lets a call skip its `await`, which would change the order of the events in the run of a seed. */
export const indexStepsIfLoaded = (): IndexSteps | undefined => loaded
