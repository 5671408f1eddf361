/** The configuration keys of a store. [raftstore] has the fields of StoreConfig, with its defaults. */

import { completeStoreConfig, defaultStoreConfig as d, type StoreConfig } from "@reefkv/core"
import { engineKinds, findEngine } from "@reefkv/engine"
import { usualCacheBytes } from "@reefkv/wire"
import { choice, durationMs, following, type Given, integer, type Key, list, pairs, sizeBytes, text } from "./key.ts"
import { memoryKey, planOfKeys, withinMemory } from "./memoryKeys.ts"
import { securityKeys } from "./securityKeys.ts"

export const engineKey = (doc: string): Key<string> => ({
  ...text(
    "sqlite",
    `${doc} For your own engine, give its package, or its module's path, which in a file is relative to that file.`
  ),
  expects: `one of ${engineKinds.join(", ")}`,
  locate: findEngine
})

const cacheBytes: Key<number> = {
  ...sizeBytes(
    usualCacheBytes,
    "The memory for the caches and memtables of the storage engine. If it is not set, it follows storage.memory."
  ),
  resolve: (given, all) => Number(given.cacheBytes ?? planOfKeys(all).cacheBytes)
}

const completeRaftstore = (given: Partial<StoreConfig>, all: Readonly<Record<string, Given>>): StoreConfig =>
  withinMemory(completeStoreConfig(given), given, planOfKeys(all))

/** The keys that must differ between stores on one machine, or that the command starting those stores must choose. */
export const singleStoreKeys = [
  "server.addr",
  "server.advertise-addr",
  "server.status-addr",
  "pd.endpoints",
  "storage.data-dir"
] as const

export const storeKeys = {
  server: {
    addr: text("127.0.0.1:20160", "The address to listen on for clients and other stores (gRPC)."),
    advertiseAddr: text("", "The address to which clients and other stores connect. Without it, they use addr."),
    statusAddr: text(
      "127.0.0.1:20180",
      "The HTTP address of /status, /metrics and /config. If it is empty, they are not served."
    ),
    labels: pairs(
      "The labels of the store, each as key=value, such as zone=a. The scheduler keeps replicas apart by the labels in schedule.location-labels. A node sets the label host to its own host, unless you set that label."
    ),
    gracefulShutdownTimeoutMs: durationMs(
      20_000,
      "The time that a stopping store has to transfer its leaders and to finish the requests that it has accepted. With 0s it stops at once."
    )
  },
  pd: {
    endpoints: list(["127.0.0.1:2379"], "The addresses of the schedulers.")
  },
  storage: {
    engine: engineKey("The storage engine for the data and the raft log."),
    dataDir: text("data/store", "The data directory. It is created if it does not exist."),
    memory: memoryKey(
      "The memory of the process, or of all processes of a node. Caches, memtables and batches are sized for it. auto follows the limit of a container that is too small for the defaults. The short flag is --memory."
    ),
    cacheBytes,
    apiVersion: choice(
      ["auto", "dual", "v1", "v1ttl", "v2"],
      "auto",
      "The API version, which cannot change after the store's first start. dual serves transactions and raw keys with TTLs. The others are TiKV's: v1 serves either transactions or raw keys, without TTLs; v1ttl serves only raw keys, with TTLs; v2 serves both kinds in keyspaces. auto uses the version of the data directory, or else that of the cluster, or else dual."
    ),
    ttlCheckPollIntervalMs: durationMs(
      600_000,
      "How often the store deletes the raw values that expired more than a minute ago. 0ms turns this off."
    )
  },
  log: {
    level: choice(["debug", "info", "warning", "error"], "info", "The lowest level that is logged."),
    format: choice(["text", "json"], "text", "The format of log lines: text for people, or one JSON object per line.")
  },
  tracing: {
    endpoint: text(
      "",
      "The URL that receives the spans of traced requests as OTLP over HTTP, such as http://127.0.0.1:4318/v1/traces. If it is empty, no spans are sent."
    )
  },
  security: securityKeys,
  recovery: {
    acceptLoss: text(
      "",
      "Starts an older copy of a cluster's only store, and gives up the writes since the copy. The value is the number that the refusal names, and works once."
    )
  },
  raftstore: following<StoreConfig>(completeRaftstore, {
    raftTickMs: durationMs(d.raftTickMs, "The length of a Raft tick."),
    heartbeatTicks: integer(d.heartbeatTicks, "The number of ticks between two heartbeats of a leader."),
    commitDelayMs: durationMs(
      d.commitDelayMs,
      "A leader sends a new commit index together with its next entries. If there are none within this time, it sends the index alone. While the store is busy with other writes, the index may wait for the next heartbeat. With 0ms it always sends the index at once."
    ),
    electionTicks: integer(
      d.electionTicks,
      "The election timeout. A follower that has no leader starts an election after a random time between this many ticks and twice as many."
    ),
    leaseMs: durationMs(
      d.leaseMs,
      "The length of a leader's lease, during which it serves reads without asking its followers. On every store of the cluster, election-ticks minus one tick must last at least as long as the lease plus the possible clock drift in that time. 0s makes every read ask a quorum, so that reads rely on no clock. On a node, 0s also applies to its scheduler."
    ),
    maxEntriesBytesPerMessage: sizeBytes(
      d.maxEntriesBytesPerMessage,
      "The maximum size of the entries in one append message."
    ),
    maxInflightMessages: integer(
      d.maxInflightMessages,
      "The maximum number of unacknowledged append messages to one follower."
    ),
    maxInflightBytes: sizeBytes(d.maxInflightBytes, "The maximum size of the unacknowledged entries to one follower."),
    maxUncommittedBytes: sizeBytes(
      d.maxUncommittedBytes,
      "The maximum size of the uncommitted proposals of one region."
    ),
    maxCommittedBytesPerReady: sizeBytes(
      d.maxCommittedBytesPerReady,
      "The maximum size of the committed entries that one region applies in one pass of the store loop."
    ),
    raftEntryMaxBytes: sizeBytes(
      d.raftEntryMaxBytes,
      "The maximum size of a Raft entry; larger requests are rejected."
    ),
    keyMaxBytes: sizeBytes(d.keyMaxBytes, "The maximum size of a key."),
    valueMaxBytes: sizeBytes(d.valueMaxBytes, "The maximum size of a value."),
    mailboxMax: integer(d.mailboxMax, "The maximum number of requests and messages that wait for the store loop."),
    proposalsMaxPerRegion: integer(
      d.proposalsMaxPerRegion,
      "The maximum number of proposals of one region that wait to be committed and applied."
    ),
    openWritesMaxBytes: sizeBytes(
      d.openWritesMaxBytes,
      "The maximum size of all writes on this store that wait to be committed and applied."
    ),
    diskReserveBytes: sizeBytes(
      d.diskReserveBytes,
      "While the disk has less free space than this, the store rejects writes that add data, but accepts deletes. 0B means 256MiB, or a quarter of a volume that is smaller than 1GiB."
    ),
    requestTimeoutMs: durationMs(d.requestTimeoutMs, "The timeout of requests without their own deadline."),
    regionMaxBytes: sizeBytes(d.regionMaxBytes, "A region larger than this is split."),
    regionSplitBytes: sizeBytes(
      d.regionSplitBytes,
      "A region that exceeds region-max-size is split into regions of this size."
    ),
    regionMaxKeys: integer(d.regionMaxKeys, "A region with more keys than this is split."),
    regionSplitKeys: integer(
      d.regionSplitKeys,
      "A region that exceeds region-max-keys is split into regions with this many keys."
    ),
    batchSplitLimit: integer(
      d.batchSplitLimit,
      "The maximum number of new regions that one split by size or by number of keys creates."
    ),
    splitCheckIntervalMs: durationMs(
      d.splitCheckIntervalMs,
      "How often the store checks whether a region must be split."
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
      "A Raft log is compacted when it has this many applied entries, even if a slow follower still needs them."
    ),
    logGcBytesLimit: sizeBytes(
      d.logGcBytesLimit,
      "A Raft log is compacted when it reaches this size, even if a slow follower still needs the entries."
    ),
    logGcThreshold: integer(
      d.logGcThreshold,
      "A Raft log is not compacted if that would remove fewer entries than this."
    ),
    snapshotChunkBytes: sizeBytes(d.snapshotChunkBytes, "A snapshot is sent in chunks of this size."),
    snapshotSendsMax: integer(
      d.snapshotSendsMax,
      "The maximum number of snapshots that the store sends at the same time. If it is above 1, a single other store cannot take all of them."
    ),
    snapshotReceivesMax: integer(
      d.snapshotReceivesMax,
      "The maximum number of snapshots that the store receives at the same time. If it is above 1, a single other store cannot take all of them."
    ),
    snapshotTimeoutMs: durationMs(
      d.snapshotTimeoutMs,
      "A snapshot is abandoned when no bytes of it have been transferred for this long. The whole transfer may take longer."
    ),
    stalePeerCheckMs: durationMs(
      d.stalePeerCheckMs,
      "A peer without a leader for this long asks the scheduler if it is still a member of its region."
    ),
    peerDownMs: durationMs(d.peerDownMs, "A follower that does not answer for this long is reported as down."),
    consistencyCheckIntervalMs: durationMs(
      d.consistencyCheckIntervalMs,
      "How often the store compares the replicas of a region by hash. Each check takes one of the regions that the store leads and that have changed since their last check. After a large region the store waits longer, so that hashing takes at most 2% of its time. 0ms turns this off."
    ),
    scrubIntervalMs: durationMs(
      d.scrubIntervalMs,
      "How often the store reads one of its replicas completely to find corrupt data and lost writes. 0ms turns this off, but not the check after each start."
    ),
    hibernateAfterTicks: integer(
      d.hibernateAfterTicks,
      "A region without traffic hibernates after this many ticks, and then sends no Raft heartbeats. 0 turns this off."
    )
  })
}
