/** Imports the code of a table's `load` on demand, because most programs never call it. */
type Module = typeof import("./loadRows.ts")

let loaded: Module | undefined

export const importLoadRows = async (): Promise<Module> => {
  loaded ??= await import("./loadRows.ts")
  return loaded
}

/** Skips the `await` once the module is there, so that the call begins at once. */
export const loadRowsOnDemand: Module["loadRows"] = (...args) =>
  loaded?.loadRows(...args) ?? importLoadRows().then(({ loadRows }) => loadRows(...args))
