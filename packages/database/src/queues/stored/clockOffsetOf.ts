import type { Store } from "@reefkv/client"

/**
 * Returns how far the database's time is ahead of the system clock, in milliseconds. The database's time never goes
 * back, so it is ahead after the system clock was set back. Subtract the offset from a database time to get a date.
 * Take a timestamp before this call, because a cluster reports its clock offset along with its timestamps.
 */
export const clockOffsetOf = async (store: Pick<Store, "snapshot">): Promise<number> =>
  (await store.snapshot().leadMs?.()) ?? 0
