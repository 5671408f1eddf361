/** The configuration keys of a store. [raftstore] has the fields of StoreConfig, with its defaults. */
import { completeStoreConfig, defaultStoreConfig as d, type StoreConfig } from "@reefkv/core"
import { choice, durationMs, following, integer, list, pairs, sizeBytes, text } from "./key.ts"
import { securityKeys } from "./securityKeys.ts"

export const engineKinds = ["sqlite", "rocksdb", "memory"] as const

export const storeKeys = {
  server: {
    addr: text("127.0.0.1:20160", "The address to listen on for clients and other stores (gRPC)."),
    advertiseAddr: text("", "The address for clients and other stores; empty means addr."),
    statusAddr: text(
      "127.0.0.1:20180",
      "The HTTP address of /status, /metrics and /config; empty means that they are not served."
    ),
    labels: pairs(
      "Labels of the store, each as key=value, such as zone=a. The scheduler keeps replicas apart by schedule.location-labels. A node's label host is its host unless it is given."
    ),
    gracefulShutdownTimeoutMs: durationMs(
      20_000,
      "How long a store that is stopped may take to transfer its leaders and to finish accepted requests; 0s closes it at once."
    )
  },
  pd: {
    endpoints: list(["127.0.0.1:2379"], "Addresses of the scheduler.")
  },
  storage: {
    engine: choice(engineKinds, "sqlite", "The storage engine for the data and the raft log."),
    dataDir: text("data/store", "The data directory; created if absent."),
    cacheBytes: sizeBytes(
      96 * 1024 ** 2,
      "Memory for the caches and tables of the storage engine. The process needs about 120 MB besides, and more while it is busy."
    ),
    apiVersion: choice(
      ["auto", "dual", "v1", "v1ttl", "v2"],
      "auto",
      "What the store serves, fixed at its first start. dual: raw keys with TTLs, and transactions. As in TiKV, v1ttl has only the former, v1 one kind without TTLs, v2 both in keyspaces. auto: that of the directory, else of the cluster, else dual."
    ),
    ttlCheckPollIntervalMs: durationMs(
      600_000,
      "How often raw values that have expired more than a minute ago are searched and deleted; 0ms means never."
    )
  },
  log: {
    level: choice(["debug", "info", "warning", "error"], "info", "The lowest level that is logged."),
    format: choice(["text", "json"], "text", "How each line is written: for people, or as a JSON object.")
  },
  tracing: {
    endpoint: text(
      "",
      "Where to send the spans of requests that clients trace, as OTLP over HTTP, such as http://127.0.0.1:4318/v1/traces; empty means nowhere."
    )
  },
  security: securityKeys,
  raftstore: following<StoreConfig>(completeStoreConfig, {
    raftTickMs: durationMs(d.raftTickMs, "The length of a Raft tick."),
    heartbeatTicks: integer(d.heartbeatTicks, "The number of ticks between two heartbeats of a leader."),
    commitDelayMs: durationMs(
      d.commitDelayMs,
      "A leader sends a new commit index with its next entries, or alone after this time; 0ms means always at once."
    ),
    electionTicks: integer(
      d.electionTicks,
      "The election timeout: a follower without a leader campaigns after one to two times this many ticks."
    ),
    leaseMs: durationMs(
      d.leaseMs,
      "The length of a leader's lease, during which it serves reads without asking its followers. At most election-ticks - 1 ticks of every store of the cluster, minus the possible drift of clocks in that time."
    ),
    maxEntriesBytesPerMessage: sizeBytes(
      d.maxEntriesBytesPerMessage,
      "The most bytes of entries in one append message."
    ),
    maxInflightMessages: integer(
      d.maxInflightMessages,
      "The most append messages to one follower that are not acknowledged."
    ),
    maxInflightBytes: sizeBytes(
      d.maxInflightBytes,
      "The most bytes of entries to one follower that are not acknowledged."
    ),
    maxUncommittedBytes: sizeBytes(
      d.maxUncommittedBytes,
      "The most bytes of proposals of one region that are not committed."
    ),
    maxCommittedBytesPerReady: sizeBytes(
      d.maxCommittedBytesPerReady,
      "The most bytes of committed entries of one region that are applied in one pass."
    ),
    raftEntryMaxBytes: sizeBytes(
      d.raftEntryMaxBytes,
      "The maximum size of a Raft entry; larger requests are rejected."
    ),
    keyMaxBytes: sizeBytes(d.keyMaxBytes, "The maximum size of a key."),
    valueMaxBytes: sizeBytes(d.valueMaxBytes, "The maximum size of a value."),
    mailboxMax: integer(d.mailboxMax, "The most requests and messages that wait for the store loop."),
    proposalsMaxPerRegion: integer(
      d.proposalsMaxPerRegion,
      "The most proposals of one region that wait to be committed and applied."
    ),
    openWritesMaxBytes: sizeBytes(
      d.openWritesMaxBytes,
      "The most bytes of all writes on this store that wait to be committed and applied."
    ),
    diskReserveBytes: sizeBytes(
      d.diskReserveBytes,
      "Writes that add data are rejected while the disk has less free space than this; deletes go on. Checked at each store heartbeat."
    ),
    requestTimeoutMs: durationMs(d.requestTimeoutMs, "The timeout of requests without their own deadline."),
    regionMaxBytes: sizeBytes(d.regionMaxBytes, "A region larger than this is split."),
    regionSplitBytes: sizeBytes(d.regionSplitBytes, "The size of the regions after such a split."),
    regionMaxKeys: integer(d.regionMaxKeys, "A region with more keys than this is split."),
    regionSplitKeys: integer(d.regionSplitKeys, "The number of keys in each region after such a split."),
    batchSplitLimit: integer(d.batchSplitLimit, "The most new regions from one split by size or number of keys."),
    splitCheckIntervalMs: durationMs(
      d.splitCheckIntervalMs,
      "How often the sizes of regions are compared with the limits."
    ),
    scanSliceEntries: integer(
      d.scanSliceEntries,
      "The number of entries that a background scan reads before it lets other work run."
    ),
    regionHeartbeatIntervalMs: durationMs(
      d.regionHeartbeatIntervalMs,
      "How often a leader sends a region heartbeat if nothing has changed."
    ),
    storeHeartbeatIntervalMs: durationMs(d.storeHeartbeatIntervalMs, "How often a store sends a store heartbeat."),
    logGcIntervalMs: durationMs(d.logGcIntervalMs, "How often raft logs are checked for compaction."),
    logGcCountLimit: integer(
      d.logGcCountLimit,
      "The log is compacted at this number of applied entries, even if a slow follower still needs them."
    ),
    logGcBytesLimit: sizeBytes(
      d.logGcBytesLimit,
      "The log is compacted at this size, even if a slow follower still needs the entries."
    ),
    logGcThreshold: integer(d.logGcThreshold, "The log is not compacted for fewer entries than this."),
    snapshotChunkBytes: sizeBytes(d.snapshotChunkBytes, "The size of a message with a part of a snapshot."),
    snapshotSendsMax: integer(d.snapshotSendsMax, "The most snapshots that are sent at the same time."),
    snapshotReceivesMax: integer(d.snapshotReceivesMax, "The most snapshots that are received at the same time."),
    snapshotTimeoutMs: durationMs(d.snapshotTimeoutMs, "The timeout for sending or receiving one snapshot."),
    stalePeerCheckMs: durationMs(
      d.stalePeerCheckMs,
      "A peer without a leader for this long asks the scheduler if it is still a member of its region."
    ),
    peerDownMs: durationMs(d.peerDownMs, "A follower that does not answer for this long is reported as down."),
    consistencyCheckIntervalMs: durationMs(
      d.consistencyCheckIntervalMs,
      "How often the replicas of one region with its leader on this store are compared by hash; 0ms means never."
    ),
    scrubIntervalMs: durationMs(
      d.scrubIntervalMs,
      "How often one replica on this store is read completely, to find corrupt data; 0ms means never."
    ),
    hibernateAfterTicks: integer(
      d.hibernateAfterTicks,
      "A region without traffic hibernates (sends no heartbeats) after this many ticks; 0 means never."
    )
  })
}
