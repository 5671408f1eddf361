/** What the registration of a store at the scheduler says about its program. */
import { metapb, type StoreId } from "@reefkv/wire"
import { storeKindOf } from "@reefkv/wire/internal"

/**
 * `unmarked`: the store must be asked. Our first releases register without a mark, and their scheduler drops it.
 * TiKV always has a mark, so an unmarked store beside one of ours is ours too.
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

/** True if the registrations alone show that all stores are ours. */
export const areOwnStores = (stores: ReadonlyArray<metapb.Store>): boolean =>
  hasStoreOf(stores, "ReefKV") && !hasStoreOf(stores, "TiKV")

/** Beside a store with TiKV's mark, an unmarked store is ours. */
export const ownStoreIdsIn = (stores: ReadonlyArray<metapb.Store>): ReadonlyArray<StoreId> => {
  const kindOf = hasStoreOf(stores, "TiKV") ? storeKindOf : kindOfStore
  return stores.filter((store) => kindOf(store) === "ReefKV").map(({ id }) => id)
}

/** The stores of another kind than the oldest one. They cannot read its snapshots, so they have no data. */
export const straysIn = (stores: ReadonlyArray<metapb.Store>): ReadonlyArray<metapb.Store> => {
  const [oldest] = [...stores].sort((a, b) => a.id - b.id)
  return oldest === undefined ? [] : stores.filter((store) => storeKindOf(store) !== storeKindOf(oldest))
}

/**
 * Why the client must not connect to this store, if so. A client that uses ReefKV's extensions avoids a TiKV store that joins later,
 * because its running calls rely on them. Such a store cannot read our snapshots, so it has no data to serve.
 */
export const whyAvoided = (store: metapb.Store, usesExtensions: boolean): string | undefined => {
  const kind = kindOfStore(store)
  if (kind === "TiFlash") return `store ${store.id} is a TiFlash store, which serves no keys`
  if (kind !== "TiKV" || !usesExtensions) return undefined
  return `store ${store.id} is a TiKV store that has joined ReefKV's stores: remove it with \`reefkv ctl remove-store\``
}
