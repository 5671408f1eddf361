/**
 * Lists what the servers can do beyond a default TiKV. The client uses an ability only if all stores are known to have
 * it, so a single TiKV store in a ReefKV cluster turns ReefKV's extensions off. storeKinds.ts and askServers.ts detect
 * the kind of the stores, once for each client.
 *
 * Until then, every ability is `unknown`. A caller that has a fallback that works on all servers uses `isKnownToHave`.
 * Any other caller waits for the detection with `learnAbility`.
 *
 * Differences between ReefKV's releases are not listed here. Each store announces them as a `StoreFeature`, or shows
 * them in its reply.
 */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { type Cluster, type ServerKind, serversOf } from "../contract/Servers.ts"

const onlyReefKv = ({ name }: ServerKind): boolean => name === "ReefKV"

const abilities = {
  // ---- requests that crash a TiKV store

  /** The feed resolves a timestamp on request. TiKV panics at `notify_txn_status`, and resolves only at its own interval. */
  resolveOnRequest: onlyReefKv,
  /** Raw keys can have TTLs. A TiKV without `storage.enable-ttl` panics at RawGetKeyTTL. */
  rawTtls: (kind: ServerKind) => kind.name === "ReefKV" || kind.isV1Ttl || kind.isV2 === true,
  /**
   * Raw writes may use the column families `lock` and `write`. TiKV mistakes them for transactional records, and panics
   * at some.
   */
  rawFamilyWrites: onlyReefKv,
  /**
   * Raw writes are safe while a watch is open. With API version V1, TiKV's feed mistakes a raw write for a
   * transactional one, and panics. A TiKV with V1 and TTLs is safe, because it serves no watches.
   */
  rawWritesBesideFeed: (kind: ServerKind) => kind.name === "ReefKV" || kind.isV1Ttl || kind.isV2 === true,
  /** The store refuses a read in the future. TiKV raises its `max_ts` to that timestamp, or panics. */
  futureReadCheck: onlyReefKv,
  /**
   * The feed accepts any range, and each watch can have its own stream. TiKV needs a feature header, one shared stream
   * and ordered bounds.
   */
  plainFeed: onlyReefKv,

  // ---- fields, methods and headers that TiKV and PD lack

  /** `page` limits the bytes of a reply. TiKV sends a reply of any size. */
  pageLimits: onlyReefKv,
  /** `clock_reading` keeps a paused leader from answering a raw read with an old value. TiKV would ignore it. */
  clockReadings: onlyReefKv,
  /** `count_limit` makes the store count keys. TiKV has to send the keys, and the client counts them. */
  countedScans: onlyReefKv,
  /** `shows_readable` asks for all keys that the client may read. TiKV has no rights for keys. */
  readableScans: onlyReefKv,
  /** `reads` lets a prewrite check the reads of a serializable transaction. TiKV would ignore them. */
  readChecks: onlyReefKv,
  /** `reserved` extends a pessimistic lock over ranges. TiKV would ignore them. */
  reservedRanges: onlyReefKv,
  /** `wait_ms` lets a status check wait for the end of the transaction. TiKV would answer at once. */
  statusWaits: onlyReefKv,
  /** `wants_range_deletions` makes the feed report a deleted range. TiKV's feed omits range deletions. */
  rangeDeletionEvents: onlyReefKv,
  /** `wants_positions` and `positions` let a feed learn whether its history was kept. TiKV cannot tell. */
  feedPositions: onlyReefKv,
  /** ReadBlock returns a block of a backup. TiKV must be scanned. */
  backupBlocks: onlyReefKv,
  /** A store that stops says which requests of a stream it has run. TiKV only ends the stream. */
  drainNotices: onlyReefKv,
  /**
   * The scheduler serves UpdateBackupState, RaiseTimestamps and backup reports. With PD, backup records go into its
   * etcd instead.
   */
  schedulerExtensions: (kind: ServerKind) => kind.name === "ReefKV" || kind.hasOwnScheduler === true,

  // ---- the same request has another effect

  /**
   * Async commit is safe. On TiKV, a client that does not support it can roll back such a transaction after it has
   * committed.
   */
  asyncCommit: onlyReefKv,
  /** Large requests can commit in one phase. TiKV's own clients never do that, so it is untested there. */
  largeOnePhase: onlyReefKv,
  /** Pessimistic locks survive the loss of a leader. They still expire, so no check may be skipped for this reason. */
  replicatedLocks: onlyReefKv,
  /**
   * Reads and locks hold back the GC safe point, and a read below it is refused. TiKV answers such a read with whatever
   * versions remain.
   */
  protectedHistory: onlyReefKv,
  /** The cluster advances its GC safe point by itself. On TiKV a client must do that, unless a TiDB does. */
  automaticGc: onlyReefKv,
  /** A leader serves every stale read. A leader of TiKV without a lease refuses it. */
  staleReadsAtLeader: onlyReefKv,
  /** RawGetKeyTTL does not find a deleted key. With API version V2, TiKV reports it as a key that never expires. */
  noTtlAfterDelete: onlyReefKv,
  /** A reverse scan needs no upper bound. TiKV finds nothing without one. */
  openReverseScans: onlyReefKv,
  /**
   * The feed handles all keys. With API version V1, TiKV's feed mistakes a key that begins with "r" for a raw key, and
   * ends.
   */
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

/** Returns true if one particular store has the ability. In a mixed cluster, ReefKV's stores still have it. */
export const storeHas = (cluster: Cluster, storeId: StoreId, ability: Ability): boolean => {
  const kind = serversOf(cluster).known()
  return isKnownToHave(cluster, ability) || (kind?.name === "TiKV" && kind.ownStoreIds?.includes(storeId) === true)
}

/** Returns whether the servers have the ability. It first detects their kind if that is still unknown. */
export const learnAbility = (cluster: Cluster, ability: Ability, deadlineMs: number): Effect.Effect<boolean, KvError> =>
  Effect.map(serversOf(cluster).learn(deadlineMs), abilities[ability])
