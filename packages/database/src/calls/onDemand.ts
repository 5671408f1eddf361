/** A module that is imported at its first use, because most programs never need it. */
export interface OnDemand<Module> {
  /** Undefined before the first `load` has ended. It lets a call skip an `await`, which would change the order of calls. */
  loaded: Module | undefined
  load(): Promise<Module>
}

export const onDemand = <Module>(importModule: () => Promise<Module>): OnDemand<Module> => {
  const module: OnDemand<Module> = {
    loaded: undefined,
    load: async () => {
      module.loaded ??= await importModule()
      return module.loaded
    }
  }
  return module
}
