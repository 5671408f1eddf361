/** The disk space of a store, as it is shown to people and to monitoring. */
import type { StoreStatus } from "@reefkv/scheduler"

/**
 * Reports 0 bytes for a store without a disk. Such a store sends a made-up capacity, so that schedulers of all releases
 * see free space on it.
 */
export const diskOf = ({ stats, store }: Pick<StoreStatus, "stats" | "store">) => {
  const isInMemory = store.isVolatile || stats?.isInMemory === true
  const { available = 0, capacity = 0 } = isInMemory ? {} : (stats ?? {})
  return { available, capacity, isInMemory }
}
