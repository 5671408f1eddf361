/** Imports the code that lets a patch skip invalid fields on demand, because few rows have such fields. */
type Module = typeof import("./passingFields.ts")

let loaded: Module | undefined

export const importPassingFields = async (): Promise<Module> => {
  loaded ??= await import("./passingFields.ts")
  return loaded
}

export const passingFieldsOnDemand: Module["passingFields"] = (...args) =>
  loaded?.passingFields(...args) ?? importPassingFields().then(({ passingFields }) => passingFields(...args))
