/** Exports for ReefKV's own packages only. The public exports are included, so that a file needs only one import. */
export type * from "../contract/collections.ts"
export * from "../dashboard/index.ts"
