/**
 * Stores of TiKV and of ReefKV cannot share a cluster, because neither can read the other's snapshots. Our scheduler
 * checks this when a store registers. PD does not, so our store checks it too.
 */
import * as metapb from "./generated/metapb.ts"
import { isTooOld, tooOldText } from "./release.ts"

type StoreKind = "ReefKV" | "TiKV" | "TiFlash"

/**
 * True if the labels identify a TiFlash store. A TiFlash compute node has the value `tiflash_compute`. Source: pd
 * `pkg/core/store.go`, `EngineKey`.
 */
export const hasTiflashLabel = (labels: ReadonlyArray<metapb.StoreLabel>): boolean =>
  labels.some(({ key, value }) => key === "engine" && value.startsWith("tiflash"))

/**
 * Determines which software a store runs. A store that has ReefKV's own `apiVersion` field is ReefKV, but early
 * releases do not send that field. They are told apart from TiKV by `deployPath`: TiKV registers the directory of its
 * executable there (tikv `init_store`), and no ReefKV release does.
 */
export const storeKindOf = ({ apiVersion, deployPath, labels }: metapb.Store): StoreKind => {
  if (apiVersion !== "") return "ReefKV"
  if (hasTiflashLabel(labels)) return "TiFlash"
  return deployPath === "" ? "ReefKV" : "TiKV"
}

/**
 * Returns the reason why `store` must not join the cluster of `members`, or undefined if it may. An existing member is
 * never refused, because its regions may need it.
 */
export const whyOtherKind = (members: ReadonlyArray<metapb.Store>, store: metapb.Store): string | undefined => {
  const kind = storeKindOf(store)
  // A scheduler that has lost its data no longer lists its members. A member is then recognised by its start counter,
  // which is above 0.
  const isMember = (store.run?.starts ?? 0) > 0 || members.some(({ id }) => id === store.id)
  if (isMember || kind === "TiFlash") return undefined
  const otherKind = kind === "TiKV" ? "ReefKV" : "TiKV"
  const other = members.find((one) => one.state !== metapb.StoreState.Tombstone && storeKindOf(one) === otherKind)
  return (
    other &&
    `a ${kind} store cannot join this cluster, because store ${other.id} at ${other.address} runs ${otherKind}, and they cannot read each other's snapshots. Start a separate cluster, and copy the data: see docs/guide/move-to-tikv.md`
  )
}

/**
 * Returns why the store is too old to run beside this release, or undefined if it is not. A ReefKV store sends its
 * release in `gitHash`, but 0.2 to 0.4 all send `0.1.0`. Release 0.1 sends neither that field nor an API version. Its
 * start time tells it from embedded and simulated stores, which send no release either.
 */
export const whyStoreIsTooOld = (store: metapb.Store): string | undefined => {
  const { address, apiVersion, gitHash, id, startTimestamp } = store
  const isOld = gitHash === "" ? apiVersion === "" && startTimestamp > 0 : isTooOld(gitHash)
  if (!isOld || storeKindOf(store) !== "ReefKV") return undefined
  return tooOldText(`store ${id} at ${address}`, gitHash === "" || gitHash === "0.1.0" ? undefined : gitHash)
}
