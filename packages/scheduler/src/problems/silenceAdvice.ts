/** What to do about a store that sends no heartbeats, and what becomes of its replicas. */
import { isExtra } from "../cluster/extras.ts"
import { isOffline, type StoreInfo } from "../cluster/StoreInfo.ts"
import { duration } from "../common/words.ts"
import type { Survey } from "./Survey.ts"

/**
 * Returns the address of the store's node, or an empty string for a standalone store. The further stores of a node
 * append `#2`, `#3`, … to that address. The suffix is stripped because `ctl remove-node` does not accept it.
 */
const nodeOf = ({ meta }: StoreInfo): string => meta.nodeAddress.replace(/#\d+$/, "")

const howToStart = ({ meta }: StoreInfo, isNeededForQuorum: boolean): string => {
  if (!meta.isVolatile) return `Start it again, or check the network to ${meta.address}.`
  const ifStopped = isNeededForQuorum
    ? "its data is lost, because it was in memory"
    : "run the same command: its data was in memory, so it joins with a new id and gets new replicas"
  return `Check the network to ${meta.address}. If the store has stopped, ${ifStopped}.`
}

/**
 * Returns the advice on how to remove the store. It is empty if a removal is not needed, would be refused, or would
 * make no progress.
 */
const howToRemove = (survey: Survey, store: StoreInfo): string => {
  const { config, livenessOf, regions, staying } = survey
  if (isOffline(store) || isExtra(store.meta) || config.haltScheduling || regions.noQuorum.total > 0) return ""
  const running = staying.filter((other) => livenessOf(other) === "alive")
  const node = nodeOf(store)
  const isNodeDead = node !== "" && running.every((other) => nodeOf(other) !== node)
  const command = isNodeDead ? `\`ctl remove-node ${node}\`` : `\`ctl remove-store ${store.meta.id}\``
  // Count the places that could hold the replicas. When a whole node is dead, the stores of each other node count as
  // one place. Extra stores do not count, because they may stop at any time.
  const places = new Set(
    running.filter(({ meta }) => !isExtra(meta)).map((other) => (isNodeDead && nodeOf(other)) || other.meta.id)
  )
  return places.size >= config.maxReplicas
    ? `If it is lost for good, run ${command}.`
    : `If it is lost for good, add a ${isNodeDead ? "permanent node" : "store"}, and then run ${command}.`
}

const outlookOf = (survey: Survey, store: StoreInfo, silentMs: number): string => {
  const { config, livenessOf, regions, space, staying, unlessHeldUp } = survey
  const { id } = store.meta
  if (!space.regions.some(({ meta }) => meta.peers.some(({ storeId }) => storeId === id))) return "It has no replicas."
  const others = staying.filter((other) => livenessOf(other) === "alive").length
  if (others < config.maxReplicas && !isOffline(store)) {
    return "Its replicas stay where they are, because no other store is free for them."
  }
  if (regions.noQuorum.stores.includes(id)) return "Its replicas cannot be replaced in regions without a quorum."
  const isReplacedNow = livenessOf(store) === "down" || isOffline(store) || isExtra(store.meta)
  const leftMs = Math.max(0, config.maxStoreDownMs - silentMs)
  return unlessHeldUp(
    isOffline(store) ? "removal" : "replacement",
    isReplacedNow
      ? "Its replicas are being replaced on other stores."
      : `Without it, its replicas are replaced on other stores in ${duration(leftMs)}.`,
    id
  )
}

export const silenceAdvice = (survey: Survey, store: StoreInfo, silentMs: number): string => {
  const isNeededForQuorum = survey.regions.noQuorum.stores.includes(store.meta.id)
  return [
    isOffline(store) && !isNeededForQuorum
      ? "It is being removed, and need not run for that."
      : howToStart(store, isNeededForQuorum),
    howToRemove(survey, store),
    outlookOf(survey, store, silentMs)
  ]
    .filter((sentence) => sentence !== "")
    .join(" ")
}
