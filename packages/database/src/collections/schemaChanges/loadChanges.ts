/** Loads the steps of schema changes on demand, because most starts of a program change no schema. */
export type Changes = typeof import("./onDemand.ts")

let loaded: Changes | undefined

/** A simulation calls this function before its first run, because virtual time does not wait for an import. */
export const loadChanges = async (): Promise<Changes> => {
  loaded ??= await import("./onDemand.ts")
  return loaded
}

/** Lets a call skip its `await`, which would change the order of the events in the run of a seed. */
export const changesIfLoaded = (): Changes | undefined => loaded
