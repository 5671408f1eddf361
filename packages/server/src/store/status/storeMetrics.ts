/**
 * `GET /metrics` of a store. A metric with the same meaning as in TiKV has TiKV's name, others begin with `reefkv_`.
 * All values are read when requested. No metric has a region as label, because there can be many.
 */
import { processMetrics } from "../../monitoring/processMetrics.ts"
import { byLabel, counter, type Family, gauge, histogram, type Sample } from "../../monitoring/prometheus.ts"
import type { StatusSource } from "./StatusSource.ts"

/**
 * The store's counters that are exported under a metric name of TiKV. All other counters are in
 * `reefkv_store_events_total`.
 */
const namedEvents = new Set([
  "proposals",
  "readsByLease",
  "readsByIndex",
  "mailboxRefusals",
  "raftMessagesReceived",
  "splitsApplied",
  "mergesPrepared",
  "mergesCommitted",
  "mergesAborted",
  "mergesRolledBack"
])
/** Matches the pending counts that belong to workers. All other pending counts are in `reefkv_store_pending`. */
const tasks = /Tasks$/
/** The transport values that can decrease, and are therefore exported as gauges. */
const transportGauges = new Set(["raft_messages_waiting", "raft_links_open"])

export const storeMetrics = (source: StatusSource): ReadonlyArray<Family> => [
  ...requestMetrics(source),
  ...raftMetrics(source),
  ...regionMetrics(source),
  ...spaceMetrics(source),
  ...connectionMetrics(source),
  ...processMetrics(source.startSeconds, source.tls)
]

const requestMetrics = ({ storage, times }: StatusSource): ReadonlyArray<Family> => {
  const { latchedKeys, lockWaits, slicedReads } = storage.stats()
  const waits = storage.waits()
  const { gcKeys, gcRegions, rawExpiryRegions } = storage.pendingCleanup()
  return [
    histogram(
      "tikv_grpc_msg_duration_seconds",
      "Time from the arrival of a client's request to its response, by method.",
      times.all().map(({ durations, type }) => ({ labels: { type }, value: durations }))
    ),
    counter(
      "tikv_storage_engine_async_request_total",
      "Requests that failed with a region error, by reason.",
      byLabel("status", times.regionErrors)
    ),
    counter(
      "reefkv_key_errors_total",
      "Transactional requests that failed with a key error, such as a lock or a write conflict, by reason.",
      byLabel("reason", times.keyErrors)
    ),
    histogram(
      "tikv_scheduler_latch_wait_duration_seconds",
      "Time that atomic commands waited for other commands on the same keys.",
      waits.latches
    ),
    histogram(
      "tikv_lock_manager_waiter_lifetime_duration",
      "How long requests waited for the locks of transactions, in seconds.",
      waits.locks
    ),
    gauge("reefkv_lock_waits", "Requests that wait for the locks or turns of transactions.", lockWaits),
    gauge("reefkv_raw_long_scans", "Running scans and checksums that need more than one event-loop tick.", slicedReads),
    gauge("reefkv_raw_latched_keys", "Keys on which atomic commands hold a latch.", latchedKeys),
    counter(
      "reefkv_expired_keys_deleted_total",
      "Expired raw keys that this store deleted as the leader of their regions.",
      storage.expiredKeysDeleted()
    ),
    gauge(
      "reefkv_expiry_pending_regions",
      "Regions that this store leads and has still to search for expired raw keys.",
      rawExpiryRegions
    ),
    gauge(
      "reefkv_gc_pending_keys",
      "Written keys that GC will search on this store once the safe point has passed them, counted once for each write.",
      gcKeys
    ),
    gauge("reefkv_gc_pending_regions", "Regions that this store leads and that GC will search as a whole.", gcRegions),
    counter(
      "reefkv_gc_versions_deleted_total",
      "Old versions that this store deleted as the leader of their regions.",
      storage.cleaned().versions
    ),
    counter(
      "reefkv_gc_records_searched_total",
      "Records that GC read on this store to find old versions.",
      storage.cleaned().searchedRecords
    ),
    counter(
      "reefkv_gc_transactions_resolved_total",
      "Old transactions whose locks GC resolved on this store, counted once for each region.",
      storage.cleaned().transactions
    )
  ]
}

const raftMetrics = ({ health, router }: StatusSource): ReadonlyArray<Family> => {
  const durations = router.durations()
  const events = router.counters()
  const event = (name: string): number => events.get(name) ?? 0
  const pending = [...router.pending()]
  return [
    histogram(
      "tikv_raftstore_append_log_duration_seconds",
      "Time of a write to the Raft log, including its sync.",
      durations.appendLog
    ),
    histogram(
      "tikv_raftstore_commit_log_duration_seconds",
      "Time from the proposal of a write until it is committed.",
      durations.commitLog
    ),
    histogram(
      "tikv_raftstore_apply_log_duration_seconds",
      "Time to apply committed entries, including the write to the engine.",
      durations.applyLog
    ),
    histogram(
      "tikv_storage_engine_async_request_duration_seconds",
      "Time from the proposal of a write until it is applied.",
      [{ labels: { type: "write" }, value: durations.write }]
    ),
    counter("tikv_raftstore_proposal_total", "Proposals and reads that leaders accepted.", [
      { labels: { type: "normal" }, value: event("proposals") },
      { labels: { type: "local_read" }, value: event("readsByLease") },
      { labels: { type: "read_index" }, value: event("readsByIndex") }
    ]),
    counter("tikv_raftstore_admin_cmd_total", "Admin commands that were applied.", [
      { labels: { type: "batch-split", status: "success" }, value: event("splitsApplied") },
      { labels: { type: "prepare_merge", status: "success" }, value: event("mergesPrepared") },
      { labels: { type: "commit_merge", status: "success" }, value: event("mergesCommitted") },
      { labels: { type: "abort_merge", status: "success" }, value: event("mergesAborted") },
      { labels: { type: "rollback_merge", status: "success" }, value: event("mergesRolledBack") }
    ]),
    counter("tikv_server_raft_message_recv_total", "Received Raft messages.", event("raftMessagesReceived")),
    counter("tikv_channel_full_total", "Requests and messages that were rejected because the store's queue was full.", [
      { labels: { type: "store" }, value: event("mailboxRefusals") }
    ]),
    counter(
      "reefkv_store_events_total",
      "Events in the store's Raft loop that have no metric of their own.",
      byLabel(
        "event",
        [...events].filter(([name]) => !namedEvents.has(name))
      )
    ),
    gauge(
      "tikv_worker_pending_task_total",
      "Waiting and running tasks of the store's workers.",
      byLabel(
        "name",
        pending.filter(([name]) => tasks.test(name))
      )
    ),
    gauge(
      "reefkv_store_pending",
      "Pending work in the store's Raft loop. It is 0 when the store is idle.",
      byLabel(
        "what",
        pending.filter(([name]) => !tasks.test(name))
      )
    ),
    gauge(
      "tikv_raftstore_slow_score",
      "How slow this store is, from 1 to 100. Clients avoid a store with 80 or more.",
      health.slowScore
    )
  ]
}

const regionMetrics = ({ engine, router, startSeconds, version }: StatusSource): ReadonlyArray<Family> => {
  const regions = router.regions()
  const { availableBytes, capacityBytes, kind, openSnapshots, sizeBytes } = engine.stats()
  const sizes: ReadonlyArray<readonly [string, number | undefined]> = [
    ["capacity", capacityBytes],
    ["available", availableBytes],
    ["used", sizeBytes]
  ]
  const leaders = regions.filter(({ peerId, leaderPeerId }) => peerId === leaderPeerId)
  return [
    gauge("tikv_raftstore_region_count", "Regions on this store, and regions that this store leads.", [
      { labels: { type: "region" }, value: regions.length },
      { labels: { type: "leader" }, value: leaders.length }
    ]),
    gauge(
      "tikv_raftstore_leader_missing",
      "Regions for which this store knows no leader.",
      regions.filter(({ leaderPeerId }) => leaderPeerId === 0).length
    ),
    gauge(
      "tikv_store_size_bytes",
      "Capacity and free space of the disk, and size of the data.",
      sizes.flatMap(
        ([type, value]): ReadonlyArray<Sample> => (value === undefined ? [] : [{ labels: { type }, value }])
      )
    ),
    gauge(
      "reefkv_region_approximate_bytes",
      "Estimated size of all regions.",
      regions.reduce((sum, region) => sum + region.approximateBytes, 0)
    ),
    gauge(
      "reefkv_region_approximate_keys",
      "Estimated number of keys of all regions.",
      regions.reduce((sum, region) => sum + region.approximateKeys, 0)
    ),
    gauge("reefkv_engine_open_snapshots", "Open snapshots of the engine.", [
      { labels: { engine: kind }, value: openSnapshots }
    ]),
    gauge("tikv_server_info", "The label has the version of this store. The value is the store's start time.", [
      { labels: { version }, value: startSeconds }
    ])
  ]
}

const spaceMetrics = ({ engine, raftLog }: StatusSource): ReadonlyArray<Family> => {
  const parts = Object.entries({ data: engine.stats(), log: raftLog.stats() })
  const samples = (name: "sizeBytes" | "reclaimableBytes" | "reclaimedBytes") =>
    parts.map(([part, stats]) => ({ labels: { part }, value: stats[name] ?? 0 }))
  return [
    gauge(
      "reefkv_engine_size_bytes",
      "Size of the data and of the Raft log, with their journals.",
      samples("sizeBytes")
    ),
    gauge(
      "reefkv_engine_reclaimable_bytes",
      "Estimated space of deleted data that is not yet returned to the file system.",
      samples("reclaimableBytes")
    ),
    counter(
      "reefkv_engine_reclaimed_bytes_total",
      "Space that was returned to the file system.",
      samples("reclaimedBytes")
    )
  ]
}

const connectionMetrics = ({ grpc, times, transport }: StatusSource): ReadonlyArray<Family> => {
  const { connections, openCalls } = grpc.stats()
  const counts = [...transport()]
  return [
    counter(
      "reefkv_grpc_requests_total",
      "gRPC calls by method. It also counts commands in BatchCommands (prefix batch:), and everything in reefkv_grpc_streams_total.",
      byLabel("method", [...times.arrivals(), ...grpc.streams()])
    ),
    counter(
      "reefkv_grpc_streams_total",
      "Messages on gRPC streams by method, and Raft messages with a wrong checksum (prefix broken-seal:).",
      byLabel("method", grpc.streams())
    ),
    gauge("reefkv_grpc_open_calls", "Open calls, including streams.", openCalls),
    gauge("reefkv_grpc_connections", "Open connections of clients and other stores.", connections),
    counter(
      "reefkv_transport_events_total",
      "Events of Raft messages and of streams to other stores.",
      byLabel(
        "event",
        counts.filter(([name]) => !transportGauges.has(name))
      )
    ),
    gauge(
      "reefkv_transport",
      "Open Raft connections to other stores, and messages that wait to be sent on them.",
      byLabel(
        "what",
        counts.filter(([name]) => transportGauges.has(name))
      )
    )
  ]
}
