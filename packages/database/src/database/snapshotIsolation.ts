import type { Store } from "@reefkv/client/facade"

/**
 * Wraps a store so that this package's internal transactions use snapshot isolation, which suffices for them, instead
 * of the application's default isolation. A transaction without options already does: see `ownTransaction`.
 */
export const withSnapshotIsolation = (store: Store): Store => ({
  ...store,
  transaction: (body, options) => store.transaction(body, options && { ...options, isolation: "snapshot" })
})
