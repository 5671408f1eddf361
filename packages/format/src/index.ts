/** The bytes of collections. `@reefkv/format/browse` shows them to people. */
export * from "./Copier.ts"
export * from "./key.ts"
export * from "./layout.ts"
export * from "./messages.ts"
export * from "./shown.ts"
export * from "./timestamps.ts"
export * from "./values.ts"
