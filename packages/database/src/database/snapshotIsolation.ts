import type { ByteStore } from "@reefkv/client/facade"

/**
 * Wraps a store so that this package's internal transactions use snapshot isolation, which suffices for them, instead
 * of the application's default isolation. A transaction without options already does: see `ownTransaction`.
 */
export const withSnapshotIsolation = (store: ByteStore): ByteStore => ({
  ...store,
  transaction: (body, options) => store.transaction(body, options && { ...options, isolation: "snapshot" })
})
