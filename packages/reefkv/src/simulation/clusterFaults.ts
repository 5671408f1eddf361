/** The faults of the cluster itself. A cluster of three stores survives each of them, so the application only sees delays. */
import type { Cluster, Host, Rng } from "@reefkv/sim"
import { makeKeyCodec } from "@reefkv/wire"

export interface ClusterFault {
  readonly text: string
  readonly end: () => void
}

/** Begins a fault of a store that leads a region, or of the scheduler. The network loses the frames of the hosts in `cutOff`. */
export const drawClusterFault = (cluster: Cluster, rng: Rng, cutOff: Set<Host>): ClusterFault => {
  const leaders = cluster.knownRegions().flatMap(({ id }) => cluster.leaderOf(id)?.store ?? [])
  const store = leaders.length === 0 || rng.chance(0.25) ? undefined : rng.pick(leaders)
  const victim = store ?? cluster.scheduler
  const name = store === undefined ? "the scheduler" : `store ${store.slot}`
  const { host } = victim
  switch (rng.pick(["kill", "pause", "partition"] as const)) {
    case "kill":
      victim.kill(true)
      return { text: `${name} loses its power`, end: () => victim.start() }
    case "pause":
      host.pause()
      return { text: `${name} is paused`, end: () => host.resume() }
    case "partition":
      cutOff.add(host)
      return { text: `${name} is cut off`, end: () => cutOff.delete(host) }
  }
}

export const codec = makeKeyCodec("DUAL", "txn")

/** Asks for a split at a key of a request. The scheduler merges the small regions again later. */
export const splitAt = (cluster: Cluster, key: Uint8Array): void =>
  cluster.scheduler.ask((service) => service.splitRegions([codec.encodeRegionKey(codec.decodeKey(key))]))

const stringTag = 2

/** The part of a request's key that names its collection, up to the zero that ends the name. A key of `raw.transaction` may have none. */
export const collectionKeyOf = (key: Uint8Array): Uint8Array | undefined => {
  const decoded = codec.decodeKey(key)
  const end = decoded.indexOf(0)
  return decoded[0] === stringTag && end > 0 ? decoded.subarray(0, end + 1) : undefined
}
