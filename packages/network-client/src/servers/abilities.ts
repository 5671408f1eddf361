/**
 * What the servers can do beyond a default TiKV. The client uses an ability only if all stores are known to have it, so one TiKV
 * store among ours turns ReefKV's extensions off. storeKinds.ts and askServers.ts find that out, once for each client.
 *
 * Until then every ability is `unknown`. A caller that has a way that is right on all servers asks `isKnownToHave`, and takes that
 * way otherwise. Any other caller waits with `learnAbility`.
 *
 * What differs between ReefKV's releases is not listed here: each store announces it as a `StoreFeature`, or shows it in its reply.
 */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { type Cluster, type ServerKind, serversOf } from "../contract/Servers.ts"

const onlyReefKv = ({ name }: ServerKind): boolean => name === "ReefKV"

const abilities = {
  // ---- requests that end the process of a TiKV store

  /** The feed resolves a timestamp on request. TiKV panics at `notify_txn_status`, and resolves only at its own interval. */
  resolveOnRequest: onlyReefKv,
  /** TiKV without `storage.enable-ttl` panics at RawGetKeyTTL. */
  rawTtls: (kind: ServerKind) => kind.name === "ReefKV" || kind.isV1Ttl || kind.isV2 === true,
  /** Raw writes in the column families `lock` and `write`. TiKV takes them for records of transactions, and panics at some. */
  rawFamilyWrites: onlyReefKv,
  /** With API version V1, TiKV's feed takes a raw write for a transaction's, and panics. With TTLs it serves no watch. */
  rawWritesBesideFeed: (kind: ServerKind) => kind.name === "ReefKV" || kind.isV1Ttl || kind.isV2 === true,
  /** The store refuses a read in the future. TiKV raises its `max_ts` to that timestamp, or panics. */
  futureReadCheck: onlyReefKv,
  /** The feed takes any range, on a stream for each watch. TiKV needs a header, one shared stream and ordered bounds. */
  plainFeed: onlyReefKv,

  // ---- fields, methods and headers that TiKV and PD lack

  /** `page` limits the bytes of a reply. TiKV sends a reply of any size. */
  pageLimits: onlyReefKv,
  /** `count_limit` counts keys in the store. TiKV must send them. */
  countedScans: onlyReefKv,
  /** `shows_readable` asks for all keys that the client may read. TiKV has no rights for keys. */
  readableScans: onlyReefKv,
  /** `reads` lets a prewrite check the reads of a serializable transaction. TiKV would ignore them. */
  readChecks: onlyReefKv,
  /** `wants_range_deletions` makes the feed report a deleted range. TiKV's feed omits those. */
  rangeDeletionEvents: onlyReefKv,
  /** `wants_positions` and `positions` let a feed learn whether its history was kept. TiKV cannot tell. */
  feedPositions: onlyReefKv,
  /** ReadBlock returns a block of a backup. TiKV must be scanned. */
  backupBlocks: onlyReefKv,
  /** A store that stops says which requests of a stream it has run. TiKV only ends the stream. */
  drainNotices: onlyReefKv,
  /** UpdateBackupState, RaiseTimestamps and the reports of backups. PD has only its etcd for such records. */
  schedulerExtensions: (kind: ServerKind) => kind.name === "ReefKV" || kind.hasOwnScheduler === true,

  // ---- the same request has another effect

  /** TiKV lets a client that does not know async commit roll back such a transaction after it has committed. */
  asyncCommit: onlyReefKv,
  /** TiKV's clients never commit a large request in one phase, so that is not proven there. */
  largeOnePhase: onlyReefKv,
  /** TiKV keeps pessimistic locks in the leader's memory, and can lose them. */
  durableLocks: onlyReefKv,
  /** Reads and locks hold the safe point, and a read below it is refused. TiKV answers with the versions that are left. */
  protectedHistory: onlyReefKv,
  /** The cluster advances its safe point. On TiKV a client must do that, and must give way to TiDB. */
  automaticGc: onlyReefKv,
  /** A leader serves every stale read. A leader of TiKV without a lease refuses it. */
  staleReadsAtLeader: onlyReefKv,
  /** RawGetKeyTTL does not find a deleted key. With API version V2, TiKV reports it as a key that never expires. */
  noTtlAfterDelete: onlyReefKv,
  /** A reverse scan needs no upper bound. TiKV finds nothing without one. */
  openReverseScans: onlyReefKv,
  /** With API version V1, TiKV's feed takes a key that begins with "r" for a raw key, and ends. */
  feedOfAllKeys: onlyReefKv
} satisfies Record<string, (kind: ServerKind) => boolean>

export type Ability = keyof typeof abilities

export const stateOfAbility = (cluster: Cluster, ability: Ability): "present" | "absent" | "unknown" => {
  const kind = serversOf(cluster).known()
  if (kind === undefined) return "unknown"
  return abilities[ability](kind) ? "present" : "absent"
}

export const isKnownToHave = (cluster: Cluster, ability: Ability): boolean =>
  stateOfAbility(cluster, ability) === "present"

/** For a request that concerns only one store. In a mixed cluster, our stores still serve it. */
export const storeHas = (cluster: Cluster, storeId: StoreId, ability: Ability): boolean => {
  const kind = serversOf(cluster).known()
  return isKnownToHave(cluster, ability) || (kind?.name === "TiKV" && kind.ownStoreIds?.includes(storeId) === true)
}

/** Asks the servers if the ability is unknown. */
export const learnAbility = (cluster: Cluster, ability: Ability, deadlineMs: number): Effect.Effect<boolean, KvError> =>
  Effect.map(serversOf(cluster).learn(deadlineMs), abilities[ability])
