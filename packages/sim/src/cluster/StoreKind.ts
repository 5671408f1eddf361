/** Which extensions a simulated store has, and whether a scheduler runs in its process. */
import { PLAIN_STORE_FEATURES, STORE_FEATURES } from "@reefkv/wire"

/** The features that each kind of store announces while the scheduler in its process is the leader. */
export const featuresOfKind = {
  /** A store with a scheduler in its process: either the single scheduler or a member of the group. */
  node: STORE_FEATURES,
  /** A store without a scheduler in its process. */
  separate: PLAIN_STORE_FEATURES,
  /** A store that announces no features, like TiKV. */
  plain: 0
} as const

export type StoreKind = keyof typeof featuresOfKind
