/** Loads the check of indexes on demand, because few programs call it. */
let loading: Promise<typeof import("./checkIndexes.ts")> | undefined

/**
 * Imports the module once. `simulate` calls this function before its first run, because virtual time does not wait for
 * an import.
 */
export const loadIndexCheck = () => {
  loading ??= import("./checkIndexes.ts")
  return loading
}
