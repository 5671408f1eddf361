/** The names of the built-in engines. `builtIn.ts` of the package `embedded` has their modules. */
export const engineKinds = ["sqlite", "rocksdb", "memory"] as const
export type EngineKind = (typeof engineKinds)[number]

export const isEngineKind = (name: unknown): name is EngineKind => engineKinds.some((kind) => kind === name)
