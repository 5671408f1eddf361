/** What a person is asked before the cluster is changed. */
import type { Action, RegionRow, StoreRow } from "@reefkv/server"
import { createContext, useContext } from "react"
import type { Wording } from "./Confirm.tsx"
import { counted } from "./format.ts"

export interface Question extends Wording {
  /** Stores to choose from; empty if there is nothing to choose. */
  readonly storeIds: ReadonlyArray<number>
  readonly action: (storeId: number) => Action
}

export const AskContext = createContext<(question: Question) => void>(() => {})
export const useAsk = () => useContext(AskContext)

export const splitQuestion = ({ id }: RegionRow): Question => ({
  title: `Split region ${id}?`,
  consequence:
    "The region is split at its middle key. Both halves stay on the same stores, no data is copied, and clients see no error.",
  confirm: "Split",
  storeIds: [],
  action: () => ({ action: "split", regionId: id })
})

export const mergeQuestion = ({ id }: RegionRow, target: RegionRow): Question => ({
  title: `Merge region ${id} into region ${target.id}?`,
  consequence: `Region ${target.id}, the smaller neighbour, takes over the keys of region ${id}, which is then removed. Requests for these keys wait for a moment. If the merged region is too large, it is split again.`,
  confirm: "Merge",
  storeIds: [],
  action: () => ({ action: "merge", regionId: id, targetId: target.id })
})

export const transferQuestion = ({ id, peers, leaderStoreId }: RegionRow): Question => ({
  title: `Transfer the leader of region ${id}?`,
  consequence:
    "The chosen store will serve the region's reads and writes. Requests wait for a few milliseconds; no data is copied.",
  confirm: "Transfer",
  storeIds: peers
    .filter((peer) => peer.role === "voter" && peer.health !== "down" && peer.storeId !== leaderStoreId)
    .map((peer) => peer.storeId),
  action: (storeId) => ({ action: "transferLeader", regionId: id, storeId })
})

export const addQuestion = ({ id, peers }: RegionRow, stores: ReadonlyArray<StoreRow>): Question => ({
  title: `Add a peer to region ${id}?`,
  consequence:
    "The chosen store receives a copy of the region's data, and votes when it has caught up. The scheduler may later remove a peer if the region has more than max-replicas.",
  confirm: "Add",
  storeIds: stores
    .filter(
      (store) => store.state === "up" && store.liveness === "alive" && !peers.some((peer) => peer.storeId === store.id)
    )
    .map((store) => store.id),
  action: (storeId) => ({ action: "addPeer", regionId: id, storeId })
})

export const removeQuestion = ({ id, peers }: RegionRow): Question => ({
  title: `Remove a peer of region ${id}?`,
  consequence: `The chosen store deletes its copy; ${counted(peers.length - 1, "peer")} will be left. If that is fewer than max-replicas, the scheduler adds a new peer.`,
  confirm: "Remove",
  storeIds: peers.length > 1 ? peers.map((peer) => peer.storeId) : [],
  action: (storeId) => ({ action: "removePeer", regionId: id, storeId })
})

export const drainQuestion = (store: StoreRow): Question =>
  store.state === "up"
    ? {
        title: `Drain store ${store.id}?`,
        consequence: `Its ${counted(store.peers, "peer")} will move to other stores, one after the other. The store keeps serving until it is empty, and can then be shut down permanently. Until then you can stop the draining.`,
        confirm: "Drain",
        storeIds: [],
        action: () => ({ action: "drainStore", storeId: store.id })
      }
    : {
        title: `Stop draining store ${store.id}?`,
        consequence: "Peers stop moving away, and the store may receive new peers again.",
        confirm: "Stop draining",
        storeIds: [],
        action: () => ({ action: "keepStore", storeId: store.id })
      }
