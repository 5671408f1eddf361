import type { ByteStore } from "@reefkv/client/facade"

/**
 * The store for the package's own transactions. They are correct with snapshot isolation, so they do not take the application's
 * default. Those without options never take it: see `ownTransaction`.
 */
export const withSnapshotIsolation = (store: ByteStore): ByteStore => ({
  ...store,
  transaction: (body, options) => store.transaction(body, options && { ...options, isolation: "snapshot" })
})
