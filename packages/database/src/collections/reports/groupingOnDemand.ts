/** Imports the code of a list's `groupBy` on demand, because most programs never call it. */
type Module = typeof import("./groupBy.ts")

let loaded: Module | undefined

export const importGrouping = async (): Promise<Module> => {
  loaded ??= await import("./groupBy.ts")
  return loaded
}

/** The first report waits for the import itself, so that its read keeps its place among the calls of a transaction. */
export const groupingOnDemand: Module["grouping"] = (...args) =>
  loaded?.grouping(...args) ?? (async (pages) => (await importGrouping()).grouping(...args)(pages))
