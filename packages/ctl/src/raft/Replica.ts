/**
 * A replica of a region with its Raft state, read from the status port of a running store or from the files of a
 * stopped store. The field names match the status port's JSON.
 */
import type { LogEntryText, RegionStatus } from "@reefkv/core"
import { epochOf, hex } from "@reefkv/wire"
import { Schema } from "effect"

const Member = Schema.Struct({ id: Schema.Number, store_id: Schema.Number, role: Schema.Number })

export const Replica = Schema.Struct({
  id: Schema.Number,
  /** The key in hex. */
  start_key: Schema.String,
  end_key: Schema.String,
  epoch: Schema.Struct({ conf_ver: Schema.Number, version: Schema.Number }),
  peers: Schema.Array(Member),
  peer_id: Schema.Number,
  leader_peer_id: Schema.Number,
  /**
   * The role of the replica, such as `leader`, `follower` or `damaged`. It is `stopped` if the replica was read from
   * files.
   */
  role: Schema.String,
  term: Schema.Number,
  applied_index: Schema.Number,
  commit_index: Schema.Number,
  last_index: Schema.Number,
  last_term: Schema.Number,
  /** The first entry of the log has the index after this one. */
  truncated_index: Schema.Number,
  damage: Schema.NullOr(Schema.String),
  /** True if the replica is damaged, but votes. */
  is_voting: Schema.Boolean,
  /** Why some rows are wrong or unreadable, if the replica keeps running with them. */
  mismatch: Schema.NullOr(Schema.String),
  /** The target region, while the replica is the frozen source of a merge. */
  merging_into: Schema.NullOr(Schema.Number),
  /** The last consistency check of this replica. */
  checked: Schema.NullOr(Schema.Struct({ index: Schema.Number, hash: Schema.String })),
  approximate_bytes: Schema.Number,
  approximate_keys: Schema.Number
})
export type Replica = typeof Replica.Type

/**
 * A replica with the leader's replication progress for each member. `progress` is empty if the store does not lead the
 * region.
 */
export const LedReplica = Schema.Struct({
  ...Replica.fields,
  progress: Schema.Array(
    Schema.Struct({
      peer_id: Schema.Number,
      match_index: Schema.Number,
      next_index: Schema.Number,
      state: Schema.String
    })
  )
})
export type LedReplica = typeof LedReplica.Type

const LogEntry = Schema.Struct({ index: Schema.Number, term: Schema.Number, bytes: Schema.Number, text: Schema.String })
export const LogEntries = Schema.Array(LogEntry)
export type LogEntries = ReadonlyArray<LogEntryText>

/** Converts a region from the files of a stopped store to the status port's format. */
export const replicaOf = ({ region, ...status }: RegionStatus): LedReplica => {
  const { confVer, version } = epochOf(region)
  return {
    id: region.id,
    start_key: hex(region.startKey),
    end_key: hex(region.endKey),
    epoch: { conf_ver: confVer, version },
    peers: region.peers.map(({ id, role, storeId }) => ({ id, store_id: storeId, role })),
    peer_id: status.peerId,
    leader_peer_id: status.leaderPeerId,
    role: status.role,
    term: status.term,
    applied_index: status.appliedIndex,
    commit_index: status.commitIndex,
    last_index: status.lastIndex,
    last_term: status.lastTerm,
    truncated_index: status.truncatedIndex,
    damage: status.damage ?? null,
    is_voting: status.isVoting ?? false,
    mismatch: status.mismatch ?? null,
    merging_into: status.mergingInto ?? null,
    checked: null,
    approximate_bytes: status.approximateBytes,
    approximate_keys: status.approximateKeys,
    progress: []
  }
}
