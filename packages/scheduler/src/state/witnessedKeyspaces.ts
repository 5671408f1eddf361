/**
 * Keeps a new keyspace from getting the keys of an earlier one, whose record was lost with the scheduler's directory or
 * is missing in an older copy of it.
 *
 * Invariant: an id is chosen for a new keyspace only if no store has keys under that id or a higher one. Each store
 * reports the highest keyspace id in its data and its Raft log. A region's leader has every committed write, so the
 * reports are complete once the leaders of all regions with such keys have reported. A dead follower delays nothing.
 *
 * If the stores have such keys, the request is refused instead of getting a higher id. It may be meant to bring the
 * earlier keyspace back, and a name cannot be given to another id afterwards.
 */
import {
  compareBytes,
  KEYSPACE_ID_MAX,
  keyspaceEnd,
  keyspacePrefix,
  type metapb,
  pdpb,
  type StoreId
} from "@reefkv/wire"
import { Effect } from "effect"
import type { Cluster } from "../cluster/Cluster.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"

const pollMs = 50
/** How long a request waits for reports. After a scheduler's start, they arrive with the next heartbeats. */
const waitMsMax = 10_000
const guide = 'See docs/guide/recovery.md, "Get keyspaces back"'

export interface WitnessedKeyspaces {
  onReport(storeId: StoreId, usage: metapb.StoreUsage | undefined): void
  /** Fails if the stores may have keys of the keyspace `id`, or of one with a higher id. */
  readonly checkUnused: (id: number) => Effect.Effect<void, SchedulerError>
}

/** Returns the regions with the keys of the keyspaces from `id` on, or undefined if one of them is not known. */
const regionsFrom = ({ regions }: Cluster, id: number): ReadonlyArray<RegionInfo> | undefined => {
  const found: Array<RegionInfo> = []
  for (const mode of ["raw", "txn"] as const) {
    const end = keyspaceEnd(mode, KEYSPACE_ID_MAX)
    for (let key = keyspacePrefix(mode, id); key.length > 0 && compareBytes(key, end) < 0;) {
      const region = regions.tree.find(key)
      if (region === undefined) return undefined
      found.push(region)
      key = region.meta.endKey
    }
  }
  return found
}

/**
 * `wasLost` is true if this cluster has lost its scheduler's data. Only then is a store that cannot report its keyspaces
 * a reason to refuse, because a healthy cluster with stores of 0.14 or TiKV must be able to create keyspaces.
 */
export const witnessedKeyspaces = (cluster: Cluster, wasLost: boolean): WitnessedKeyspaces => {
  /** The stores that were heard since the scheduler's start, and whether each has reported its keyspaces. */
  const heard = new Map<StoreId, boolean>()
  let highestId = 0

  const sendsNoRuns = ({ storeId }: metapb.Peer): boolean => {
    const store = cluster.store(storeId)
    return store !== undefined && store.run === undefined
  }
  const isHeard = ({ leader, meta }: RegionInfo): boolean =>
    (leader !== undefined && heard.has(leader.storeId)) || (!wasLost && meta.peers.every(sendsNoRuns))
  const refuse = (message: string) => schedulerError("refused", `${message}. ${guide}`, pdpb.ErrorType.INVALID_VALUE)

  const awaitLeaders = Effect.fnUntraced(function* (id: number) {
    for (let waitedMs = 0; waitedMs < waitMsMax; waitedMs += pollMs) {
      const regions = regionsFrom(cluster, id)
      if (regions?.every(isHeard) === true) return regions.flatMap(({ leader }) => leader?.storeId ?? [])
      yield* Effect.sleep(pollMs)
    }
    return yield* schedulerError(
      "unavailable",
      `the stores may have keys of an earlier keyspace with id ${id}, because a region has not reported since the scheduler's start. Start the missing stores, and try again`
    )
  })

  return {
    onReport: (storeId, usage) => {
      heard.set(storeId, usage !== undefined)
      highestId = Math.max(highestId, usage?.highestKeyspaceId ?? 0)
    },
    checkUnused: Effect.fnUntraced(function* (id: number) {
      if (!cluster.bootstrapped) return
      const mute = (yield* awaitLeaders(id)).find((storeId) => heard.get(storeId) !== true)
      if (wasLost && mute !== undefined) {
        return yield* refuse(
          `this cluster has lost its scheduler's data, and store ${mute} does not report which keyspace ids are in use. Upgrade that store, or add the keyspace's "id" to the request`
        )
      }
      if (highestId < id) return
      return yield* refuse(
        `the stores have keys of keyspaces up to id ${highestId}, of which the scheduler has no record. To get such a keyspace back, add its "id" to the request. For an empty keyspace, add an "id" above ${highestId}`
      )
    })
  }
}
