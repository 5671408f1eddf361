/** The disk space of a store, as it is shown to people and to monitoring. */
import type { StoreStatus } from "@reefkv/scheduler"

/** A store without a disk sends a made-up capacity, so that schedulers of all releases see room on it. That is not shown. */
export const diskOf = ({ stats, store }: Pick<StoreStatus, "stats" | "store">) => {
  const isInMemory = store.isVolatile || stats?.isInMemory === true
  const { available = 0, capacity = 0 } = isInMemory ? {} : (stats ?? {})
  return { available, capacity, isInMemory }
}
