/** Which extensions a simulated store has, and whether a scheduler runs in its process. */
import { STORE_FEATURES, StoreFeature } from "@reefkv/wire/internal"

/** The features of each kind of store, while its scheduler leads. */
export const featuresOfKind = {
  /** It has one scheduler in its process: the only one, or one member of the group. */
  node: STORE_FEATURES,
  /** A node that takes timestamps only for reads. */
  "node-0.8": StoreFeature.read | StoreFeature.timestamp,
  /** It has no scheduler in its process. */
  separate: StoreFeature.read,
  /** It announces nothing, like TiKV. */
  plain: 0
} as const

export type StoreKind = keyof typeof featuresOfKind
