import type { ByteStore } from "@reefkv/client/facade"

/**
 * The database's time never goes back, so it is ahead of a clock that was set back. A date is that time minus this clock
 * offset. Take a timestamp first, because a cluster reports its clock offset with its timestamps.
 */
export const clockOffsetOf = async (store: Pick<ByteStore, "snapshot">): Promise<number> =>
  (await store.snapshot().leadMs?.()) ?? 0
