/** Determines from a store's registration at the scheduler whether it runs ReefKV, TiKV or TiFlash. */
import { metapb, type StoreId, storeKindOf } from "@reefkv/wire"

/**
 * `unmarked` means that the registration does not identify the program, so the store must be asked. ReefKV's first
 * releases register without a mark, and their scheduler drops the mark of newer stores. TiKV always has a mark, so an
 * unmarked store in a cluster with a ReefKV store is ReefKV's too.
 */
export type StoreKind = "ReefKV" | "TiKV" | "TiFlash" | "unmarked"

const kindOfStore = (store: metapb.Store): StoreKind => {
  const kind = storeKindOf(store)
  return kind === "ReefKV" && store.apiVersion === "" && store.run === undefined ? "unmarked" : kind
}

export const servesKeys = (store: metapb.Store): boolean =>
  store.address !== "" && store.state !== metapb.StoreState.Tombstone && kindOfStore(store) !== "TiFlash"

export const hasStoreOf = (stores: ReadonlyArray<metapb.Store>, kind: StoreKind): boolean =>
  stores.some((store) => servesKeys(store) && kindOfStore(store) === kind)

/** Returns true if the registrations alone show that all stores are ReefKV's. */
export const areOwnStores = (stores: ReadonlyArray<metapb.Store>): boolean =>
  hasStoreOf(stores, "ReefKV") && !hasStoreOf(stores, "TiKV")

/** Returns the ids of ReefKV's stores. If some store is marked as TiKV, unmarked stores count as ReefKV's. */
export const ownStoreIdsIn = (stores: ReadonlyArray<metapb.Store>): ReadonlyArray<StoreId> => {
  const kindOf = hasStoreOf(stores, "TiKV") ? storeKindOf : kindOfStore
  return stores.filter((store) => kindOf(store) === "ReefKV").map(({ id }) => id)
}

/**
 * Returns the stores of a different kind than the oldest store. They cannot read its Raft snapshots, so they have no
 * data.
 */
export const straysIn = (stores: ReadonlyArray<metapb.Store>): ReadonlyArray<metapb.Store> => {
  const [oldest] = [...stores].sort((a, b) => a.id - b.id)
  return oldest === undefined ? [] : stores.filter((store) => storeKindOf(store) !== storeKindOf(oldest))
}

/**
 * Returns the reason why the client must not connect to this store, if there is one. A client that uses ReefKV's
 * extensions avoids a TiKV store that joins later, because its running calls rely on those extensions. Such a store
 * cannot read ReefKV's snapshots, so it has no data to serve anyway.
 */
export const whyAvoided = (store: metapb.Store, usesExtensions: boolean): string | undefined => {
  const kind = kindOfStore(store)
  if (kind === "TiFlash") return `store ${store.id} is a TiFlash store, which serves no keys`
  if (kind !== "TiKV" || !usesExtensions) return undefined
  return `store ${store.id} is a TiKV store that has joined ReefKV's stores: remove it with \`reefkv ctl remove-store\``
}
