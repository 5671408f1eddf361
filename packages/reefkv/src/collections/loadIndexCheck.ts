/** Loads the check of indexes on demand, because few programs call it. */
let loading: Promise<typeof import("./verifyIndexes.ts")> | undefined

/** `simulate` calls it before its first run, because virtual time does not wait for an import. */
export const loadIndexCheck = () => {
  loading ??= import("./verifyIndexes.ts")
  return loading
}
