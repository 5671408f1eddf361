/**
 * Plans a recovery. It picks the replica to keep for each region that has lost its quorum permanently, and finds the
 * key ranges that have no replica left.
 *
 * A region's newest member list is the one with the highest conf_ver, whether the scheduler or a replica reports it. If
 * that list has no quorum without the failed stores, the plan keeps the replica with the most up-to-date log, comparing
 * first the term of the last entry and then its index. That replica has every entry that any other surviving replica
 * has acknowledged. A replica that has not applied a split can overlap newer regions; it is kept only if those regions
 * have no replica left.
 */
import { metapb } from "@reefkv/wire"
import type { PdRegion } from "../pdFormats.ts"
import type { Replica } from "../raft/Replica.ts"
import { type HexRange, overlap, without } from "./ranges.ts"

export interface Epoch {
  readonly version: number
  readonly confVer: number
}

export interface Kept extends HexRange {
  readonly regionId: number
  readonly storeId: number
  readonly epoch: Epoch
  /**
   * The epoch after the recovery. It is newer than every known epoch of this region and of the regions that overlap it.
   */
  readonly nextEpoch: Epoch
  /** The highest term that the scheduler knows. */
  readonly term: number
  readonly lastTerm: number
  readonly lastIndex: number
  /**
   * The stores that hold the region's other surviving replicas. Those replicas are replaced by copies of the kept
   * replica.
   */
  readonly otherStoreIds: ReadonlyArray<number>
}

export interface Lost extends HexRange {
  /** The region that had these keys. */
  readonly regionId: number
  /** The epoch version for the new, empty region. It is higher than every known version for these keys. */
  readonly version: number
}

export interface Plan {
  readonly kept: ReadonlyArray<Kept>
  readonly lost: ReadonlyArray<Lost>
  /** The number of regions that still have a quorum. */
  readonly healthyCount: number
}

export interface OnStore {
  readonly storeId: number
  readonly replica: Replica
}

/** What the scheduler or a replica knows of a region. */
interface View extends HexRange, Epoch {
  readonly regionId: number
  readonly members: ReadonlyArray<{ readonly storeId: number; readonly role: number }>
}

const { PeerRole } = metapb

const viewOfReplica = ({ end_key, epoch, id, peers, start_key }: Replica): View => ({
  regionId: id,
  start: start_key,
  end: end_key,
  version: epoch.version,
  confVer: epoch.conf_ver,
  members: peers.map(({ role, store_id }) => ({ storeId: store_id, role }))
})

const roles: Readonly<Record<string, number>> = PeerRole
const viewOfKnown = ({ end_key, epoch, id, peers, start_key }: PdRegion): View => ({
  regionId: id,
  start: start_key,
  end: end_key,
  version: epoch.version ?? 0,
  confVer: epoch.conf_ver ?? 0,
  members: peers.map(({ is_learner, role_name, store_id }) => ({
    storeId: store_id,
    role: is_learner === true ? PeerRole.Learner : (roles[role_name ?? "Voter"] ?? PeerRole.Voter)
  }))
})

const most = <A>(all: ReadonlyArray<A>, ahead: (a: A, b: A) => number): A | undefined =>
  all.reduce<A | undefined>((best, one) => (best === undefined || ahead(one, best) > 0 ? one : best), undefined)

/** In a joint state, the old and the new voters both need a majority. */
const hasQuorum = ({ members }: View, failed: ReadonlySet<number>): boolean =>
  [PeerRole.DemotingVoter, PeerRole.IncomingVoter].every((joint) => {
    const voters = members.filter(({ role }) => role === PeerRole.Voter || role === joint)
    return voters.filter(({ storeId }) => !failed.has(storeId)).length * 2 > voters.length
  })

/** `replicas` must contain all replicas of all stores that have not failed. */
export const planRecovery = (
  failed: ReadonlySet<number>,
  known: ReadonlyArray<PdRegion>,
  replicas: ReadonlyArray<OnStore>
): Plan => {
  const knownViews = known.map(viewOfKnown)
  const views = [...knownViews, ...replicas.map(({ replica }) => viewOfReplica(replica))]
  const byRegion = Map.groupBy(views, ({ regionId }) => regionId)
  const served: Array<View> = []
  const unserved: Array<number> = []
  for (const [regionId, all] of byRegion) {
    const newest = most(all, (a, b) => a.confVer - b.confVer || a.version - b.version)
    if (newest === undefined || !hasQuorum(newest, failed)) unserved.push(regionId)
    else served.push(most(all, (a, b) => a.version - b.version) ?? newest)
  }
  const taken: Array<HexRange> = [...served]
  const kept: Array<Kept> = []
  const survivors = Map.groupBy(replicas, ({ replica }) => replica.id)
  const candidates = unserved
    .flatMap((regionId) => furthestAhead(survivors.get(regionId) ?? []) ?? [])
    .sort((a, b) => b.replica.epoch.version - a.replica.epoch.version)
  for (const { replica, storeId } of candidates) {
    const view = viewOfReplica(replica)
    if (taken.some((range) => overlap(range, view))) continue
    taken.push(view)
    const version = Math.max(...views.filter((other) => overlap(other, view)).map((other) => other.version))
    const confVer = Math.max(...(byRegion.get(replica.id) ?? []).map((other) => other.confVer))
    kept.push({
      regionId: replica.id,
      start: view.start,
      end: view.end,
      storeId,
      epoch: { version: view.version, confVer: view.confVer },
      nextEpoch: { version: version > view.version ? version + 1 : version, confVer: confVer + 1 },
      term: known.find(({ id }) => id === replica.id)?.term ?? 0,
      lastTerm: replica.last_term,
      lastIndex: replica.last_index,
      otherStoreIds: (survivors.get(replica.id) ?? []).flatMap((one) => (one.storeId === storeId ? [] : [one.storeId]))
    })
  }
  const lost = knownViews
    .filter(({ regionId }) => unserved.includes(regionId))
    .flatMap((region) =>
      without(region, taken).map(({ end, start }) => ({
        regionId: region.regionId,
        start,
        end,
        version: region.version + 1
      }))
    )
  const byStart = (a: HexRange, b: HexRange) => (a.start < b.start ? -1 : 1)
  return { kept: kept.sort(byStart), lost: lost.sort(byStart), healthyCount: served.length }
}

const furthestAhead = (replicas: ReadonlyArray<OnStore>): OnStore | undefined =>
  most(
    replicas.filter(({ replica }) => replica.damage === null),
    ({ replica: a }, { replica: b }) => a.last_term - b.last_term || a.last_index - b.last_index
  )
