/**
 * Stores of TiKV and of ReefKV cannot share a cluster, because neither can read the other's snapshots. Our scheduler
 * checks this when a store registers. PD does not, so our store checks it too.
 */
import * as metapb from "./generated/metapb.ts"

type StoreKind = "ReefKV" | "TiKV" | "TiFlash"

/** Source: pd `pkg/core/store.go`, `EngineKey`. A compute node has the value `tiflash_compute`. */
export const hasTiflashLabel = (labels: ReadonlyArray<metapb.StoreLabel>): boolean =>
  labels.some(({ key, value }) => key === "engine" && value.startsWith("tiflash"))

/**
 * TiKV registers with the folder of its program (tikv `init_store`), and no release of ReefKV does. ReefKV's own fields
 * are not enough to tell them apart, because early releases have none.
 */
export const storeKindOf = ({ apiVersion, deployPath, labels }: metapb.Store): StoreKind => {
  if (apiVersion !== "") return "ReefKV"
  if (hasTiflashLabel(labels)) return "TiFlash"
  return deployPath === "" ? "ReefKV" : "TiKV"
}

/** Why `store` must not join `members`. A member is never refused, because its regions may need it. */
export const whyOtherKind = (members: ReadonlyArray<metapb.Store>, store: metapb.Store): string | undefined => {
  const kind = storeKindOf(store)
  // A scheduler that has lost its data does not list a member, but the member has counted its starts.
  const isMember = (store.run?.starts ?? 0) > 0 || members.some(({ id }) => id === store.id)
  if (isMember || kind === "TiFlash") return undefined
  const otherKind = kind === "TiKV" ? "ReefKV" : "TiKV"
  const other = members.find((one) => one.state !== metapb.StoreState.Tombstone && storeKindOf(one) === otherKind)
  return (
    other &&
    `a ${kind} store cannot join this cluster, because store ${other.id} at ${other.address} runs ${otherKind}, and they cannot read each other's snapshots. Start a separate cluster, and copy the data: see docs/guide/move-to-tikv.md`
  )
}
