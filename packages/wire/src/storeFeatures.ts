/**
 * The bits by which a store announces what it serves beyond TiKV's protocol. They hold for one connection, because the next one can
 * lead to an earlier release, which would ignore unknown fields.
 */
export const StoreFeature = {
  /** The command KvRead. */
  read: 1,
  /** Conditions in a prewrite. */
  conditions: 2
} as const

/** Those of this release. */
export const STORE_FEATURES: number = StoreFeature.read | StoreFeature.conditions

export const hasFeature = (features: number | undefined, feature: number): boolean => ((features ?? 0) & feature) !== 0
