/** The responses of the scheduler's HTTP API that this tool reads. Names and units are PD's. */
import { Schema } from "effect"

const Peer = Schema.Struct({
  id: Schema.Number,
  store_id: Schema.Number,
  role_name: Schema.optional(Schema.String),
  is_learner: Schema.optional(Schema.Boolean)
})

export const PdRegion = Schema.Struct({
  id: Schema.Number,
  /** The key in hex. */
  start_key: Schema.String,
  end_key: Schema.String,
  epoch: Schema.Struct({ conf_ver: Schema.optional(Schema.Number), version: Schema.optional(Schema.Number) }),
  peers: Schema.Array(Peer),
  /** For a region without a leader, PD sends a peer without ids. */
  leader: Schema.optional(
    Schema.Struct({ ...Peer.fields, id: Schema.optional(Schema.Number), store_id: Schema.optional(Schema.Number) })
  ),
  pending_peers: Schema.optional(Schema.Array(Peer)),
  down_peers: Schema.optional(Schema.Array(Schema.Struct({ peer: Schema.optional(Peer) }))),
  /** The term of the last leader that sent a heartbeat. PD has no such field. */
  term: Schema.optional(Schema.Number),
  written_bytes: Schema.optional(Schema.Number),
  read_bytes: Schema.optional(Schema.Number),
  /** The size in MiB. */
  approximate_size: Schema.optional(Schema.Number),
  approximate_keys: Schema.optional(Schema.Number)
})
export type PdRegion = typeof PdRegion.Type

export const PdStore = Schema.Struct({
  store: Schema.Struct({
    id: Schema.Number,
    address: Schema.String,
    /** The TiKV version whose features the store has. */
    version: Schema.optional(Schema.String),
    /** ReefKV stores send their release in this field. */
    git_hash: Schema.optional(Schema.String),
    status_address: Schema.optional(Schema.String),
    /** The address of the node that the store is part of. PD has no such field. */
    node_address: Schema.optional(Schema.String),
    /** The store's storage engine. Absent if the store or the scheduler is TiKV or PD. */
    engine: Schema.optional(Schema.String),
    state_name: Schema.String,
    labels: Schema.optional(Schema.NullOr(Schema.Array(Schema.Struct({ key: Schema.String, value: Schema.String }))))
  }),
  status: Schema.Struct({
    capacity: Schema.optional(Schema.String),
    available: Schema.optional(Schema.String),
    used_size: Schema.optional(Schema.String),
    /** The store has no disk, so `capacity` and `available` are 0. PD has no such field. */
    is_in_memory: Schema.optional(Schema.Boolean),
    /** The store is upgraded, but its cluster still writes the data format of 0.14. PD has no such field. */
    awaits_upgrades: Schema.optional(Schema.Boolean),
    leader_count: Schema.optional(Schema.Number),
    region_count: Schema.optional(Schema.Number),
    /** The kind of the problem that the cluster status reports for this store. PD has no such field. */
    fault: Schema.optional(Schema.String),
    uptime: Schema.optional(Schema.String),
    last_heartbeat_ts: Schema.optional(Schema.String)
  })
})
export type PdStore = typeof PdStore.Type

export const Stores = Schema.Struct({ count: Schema.Number, stores: Schema.NullOr(Schema.Array(PdStore)) })
export const Regions = Schema.Struct({ count: Schema.Number, regions: Schema.NullOr(Schema.Array(PdRegion)) })
const PdMember = Schema.Struct({
  name: Schema.String,
  client_urls: Schema.Array(Schema.String),
  /** PD has no such field. */
  is_learner: Schema.optional(Schema.Boolean)
})
export const Members = Schema.Struct({ members: Schema.Array(PdMember), leader: Schema.optional(PdMember) })
export const MemberHealth = Schema.Array(Schema.Struct({ name: Schema.String, health: Schema.Boolean }))
/** `/members/node/:address` of a scheduler of ReefKV. */
export const NodeRemoval = Schema.Struct({
  address: Schema.String,
  state: Schema.Literals(["staying", "leaving", "removed"]),
  store_ids: Schema.Array(Schema.Number),
  replicas: Schema.Number,
  has_seat: Schema.Boolean,
  costs: Schema.Array(Schema.String),
  obstacle: Schema.optional(Schema.String)
})
export type NodeRemoval = typeof NodeRemoval.Type
export const Operators = Schema.NullOr(Schema.Array(Schema.String))
/** `GET /operators/:region?object` of a scheduler of ReefKV. */
export const Operator = Schema.Struct({ status: Schema.String, reason: Schema.String })
export const Schedulers = Schema.Array(
  Schema.Struct({ name: Schema.String, enabled: Schema.Boolean, diagnostic: Schema.String })
)
export const Settings = Schema.Record(Schema.String, Schema.Unknown)
/** The part of a store's `GET /config` that is used. */
export const StoreSettings = Schema.Struct({
  storage: Schema.Struct({
    "api-version": Schema.Number,
    "enable-ttl": Schema.optional(Schema.Boolean),
    dual: Schema.optional(Schema.Boolean)
  })
})
export const Keyspace = Schema.Struct({ id: Schema.Number, name: Schema.String })

/** `GET /ready` of a scheduler or a store of ReefKV. */
export const Readiness = Schema.Struct({ ready: Schema.Boolean, reasons: Schema.optional(Schema.Array(Schema.String)) })

/** `GET /status` of a scheduler of ReefKV. PD has no such page. */
export const ClusterHealth = Schema.Struct({
  cluster_id: Schema.String,
  is_well: Schema.Boolean,
  /** Under PD, pdHealth.ts leaves out this field and `is_on_one_machine`. */
  is_fragile: Schema.optional(Schema.Boolean),
  is_on_one_machine: Schema.optional(Schema.Boolean),
  problems: Schema.Array(
    Schema.Struct({
      kind: Schema.String,
      machine: Schema.optional(Schema.String),
      change: Schema.optional(Schema.String),
      related_kinds: Schema.optional(Schema.Array(Schema.String)),
      severity: Schema.Literals(["critical", "warning"]),
      text: Schema.String,
      advice: Schema.String,
      store_ids: Schema.Array(Schema.Number),
      region_ids: Schema.Array(Schema.Number)
    })
  ),
  schedulers: Schema.Array(
    Schema.Struct({ name: Schema.String, address: Schema.String, role: Schema.String, is_silent: Schema.Boolean })
  ),
  /** `parseBackupReport` reads its elements. */
  backups: Schema.Array(Schema.Unknown),
  /** The sums over the stores that report their cleanup. Absent if none does. */
  cleanup: Schema.optional(
    Schema.Struct({
      gc_keys: Schema.Number,
      gc_regions: Schema.Number,
      raw_expiry_regions: Schema.Number,
      reclaimable_bytes: Schema.Number,
      file_bytes: Schema.Number
    })
  ),
  /** Absent if no balancer is paused. */
  paused_balancers: Schema.optional(Schema.Array(Schema.String)),
  stores: Schema.Struct({
    count: Schema.Number,
    alive: Schema.Number,
    leaving: Schema.Number,
    capacity_bytes: Schema.Number,
    available_bytes: Schema.Number
  }),
  regions: Schema.Struct({
    count: Schema.Number,
    replicas_wanted: Schema.Number,
    bytes: Schema.Number,
    keys: Schema.Number,
    operators: Schema.Number
  }),
  /** Absent under PD. */
  replication: Schema.optional(
    Schema.Struct({
      replicas: Schema.Number,
      complete_regions: Schema.Number,
      regions_lacking_voters: Schema.Number,
      single_copy_regions: Schema.Number,
      remaining_bytes: Schema.Number,
      text: Schema.String
    })
  )
})
export type ClusterHealth = typeof ClusterHealth.Type

/** PD has no `mode`. */
export const GcMode = Schema.Struct({ mode: Schema.optional(Schema.String) })
