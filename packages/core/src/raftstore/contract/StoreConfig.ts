/**
 * The store's configuration, with defaults. Durations are in milliseconds, sizes in bytes, Raft timings in ticks.
 * `validateStoreConfig` checks the values against each other before the store starts.
 */
export interface StoreConfig {
  /** Time between two ticks. */
  readonly raftTickMs: number
  /** A leader sends heartbeats every `heartbeatTicks` ticks. */
  readonly heartbeatTicks: number
  /**
   * How long a leader waits for new entries with which to send a new commit index, before it sends the index alone. The
   * delay lets a follower apply one write while it appends the next. A busy store waits until its next heartbeat
   * instead. With 0, the commit index is always sent at once.
   */
  readonly commitDelayMs: number
  /** A follower starts an election after [n, 2n) ticks without a message from a leader. */
  readonly electionTicks: number
  /**
   * Length of a leader's lease, in which it serves reads without asking its followers. It starts when the leader sends a round
   * of heartbeats, and is valid once a quorum has answered that round. At most `leaseBoundMs`. With 0, every read
   * asks a quorum.
   */
  readonly leaseMs: number
  readonly maxEntriesBytesPerMessage: number
  readonly maxInflightMessages: number
  /**
   * The maximum size of the entries in flight to one member of a region. All regions share one connection to a store,
   * so a member that has to catch up with large entries must not fill it.
   */
  readonly maxInflightBytes: number
  readonly maxUncommittedBytes: number
  readonly maxCommittedBytesPerReady: number
  /** A larger proposal is rejected with RaftEntryTooLarge. */
  readonly raftEntryMaxBytes: number
  readonly keyMaxBytes: number
  readonly valueMaxBytes: number
  /**
   * Requests and messages that may wait for the store's loop. If there are more, requests are rejected with ServerIsBusy, and
   * Raft messages are dropped and counted.
   */
  readonly mailboxMax: number
  /** Writes of one region that may wait for their commit. More are rejected with ServerIsBusy. */
  readonly proposalsMaxPerRegion: number
  /** Bytes of all writes on this store that are not answered yet. Above it, writes are rejected with ServerIsBusy. */
  readonly openWritesMaxBytes: number
  /**
   * Writes that add data are rejected with DiskFull while the disk has less free space. With 0, the reserve depends on
   * the size of the volume (`reserveOf`).
   */
  readonly diskReserveBytes: number
  /** Timeout of a request that names no deadline. The answer is then DeadlineExceeded or UndeterminedResult. */
  readonly requestTimeoutMs: number
  /** A region with more bytes or keys than `regionMax…` is split into regions of about `regionSplit…`. */
  readonly regionMaxBytes: number
  readonly regionSplitBytes: number
  readonly regionMaxKeys: number
  readonly regionSplitKeys: number
  /** The maximum number of new regions in one split by size. */
  readonly batchSplitLimit: number
  readonly splitCheckIntervalMs: number
  /** Long scans, such as split checks and snapshots, yield to other fibers after this many entries. */
  readonly scanSliceEntries: number
  readonly regionHeartbeatIntervalMs: number
  readonly storeHeartbeatIntervalMs: number
  readonly logGcIntervalMs: number
  /**
   * The maximum number of entries that the leader keeps for a slow follower. Beyond that, it compacts the log and sends
   * a snapshot instead.
   */
  readonly logGcCountLimit: number
  readonly logGcBytesLimit: number
  readonly logGcThreshold: number
  readonly snapshotChunkBytes: number
  readonly snapshotSendsMax: number
  readonly snapshotReceivesMax: number
  /** A snapshot is abandoned when no bytes of it have been transferred for this long. */
  readonly snapshotTimeoutMs: number
  /** A peer without a leader for this long asks the scheduler whether it still belongs to its region. */
  readonly stalePeerCheckMs: number
  /** A leader reports a peer as down after this time without a message from it. */
  readonly peerDownMs: number
  /**
   * The interval of the consistency check. In each interval the store picks at most one changed region that it leads,
   * and compares the hashes of its replicas. 0 disables the check.
   */
  readonly consistencyCheckIntervalMs: number
  /**
   * In each interval one replica on this store is read completely, so that corrupt data is found while the other replicas are
   * intact. 0 disables it.
   */
  readonly scrubIntervalMs: number
  /** A group hibernates after this many ticks without traffic. 0 disables hibernation. */
  readonly hibernateAfterTicks: number
}

const kib = 1024
const mib = 1024 * kib

export const defaultStoreConfig: StoreConfig = {
  raftTickMs: 100,
  heartbeatTicks: 2,
  commitDelayMs: 5,
  electionTicks: 10,
  leaseMs: 800,
  maxEntriesBytesPerMessage: mib,
  maxInflightMessages: 256,
  maxInflightBytes: 4 * mib,
  maxUncommittedBytes: 64 * mib,
  maxCommittedBytesPerReady: 16 * mib,
  raftEntryMaxBytes: 8 * mib,
  keyMaxBytes: 8 * kib,
  valueMaxBytes: 6 * mib,
  mailboxMax: 65_536,
  proposalsMaxPerRegion: 8_192,
  openWritesMaxBytes: 128 * mib,
  diskReserveBytes: 0,
  requestTimeoutMs: 10_000,
  regionMaxBytes: 144 * mib,
  regionSplitBytes: 96 * mib,
  regionMaxKeys: 1_440_000,
  regionSplitKeys: 960_000,
  batchSplitLimit: 10,
  splitCheckIntervalMs: 1_000,
  scanSliceEntries: 512,
  regionHeartbeatIntervalMs: 10_000,
  storeHeartbeatIntervalMs: 1_000,
  logGcIntervalMs: 1_000,
  logGcCountLimit: 20_000,
  logGcBytesLimit: 48 * mib,
  logGcThreshold: 50,
  snapshotChunkBytes: mib,
  snapshotSendsMax: 4,
  snapshotReceivesMax: 4,
  snapshotTimeoutMs: 120_000,
  stalePeerCheckMs: 60_000,
  peerDownMs: 300_000,
  consistencyCheckIntervalMs: 10_000,
  scrubIntervalMs: 60_000,
  hibernateAfterTicks: 100
}

/**
 * The longest safe lease: `electionTicks - 1` ticks.
 *
 * A follower that receives a heartbeat rejects vote requests for the next `electionTicks` ticks, so no other peer can be
 * elected and write while the leader serves reads by its lease. The first of these ticks can follow the heartbeat at once,
 * which is why it does not count. A delay of the follower's loop does not shorten the time: ticks enter the mailbox at least
 * `raftTickMs` apart, and are handled after the messages that arrived before them.
 *
 * This assumes that all clocks run at the same rate. If they run up to a fraction `d` too fast or too slow, the safe lease is
 * `(1 - d) / (1 + d)` of this bound. The defaults allow 3 %. `validateStoreConfig` does not consider it.
 */
export const leaseBoundMs = (config: Pick<StoreConfig, "electionTicks" | "raftTickMs">): number =>
  (config.electionTicks - 1) * config.raftTickMs

const zeroAllowed: ReadonlySet<string> = new Set([
  "commitDelayMs",
  "consistencyCheckIntervalMs",
  "diskReserveBytes",
  "hibernateAfterTicks",
  "leaseMs",
  "scrubIntervalMs"
])

/** One sentence for each rule that the configuration violates; empty if it is valid. */
export const validateStoreConfig = (config: StoreConfig): ReadonlyArray<string> => {
  const problems: Array<string> = []
  for (const [key, value] of Object.entries(config)) {
    const mayBeZero = zeroAllowed.has(key)
    if (!Number.isSafeInteger(value) || value < (mayBeZero ? 0 : 1)) {
      problems.push(
        `${key} must be ${mayBeZero ? "an integer of at least 0" : "an integer of at least 1"}, got ${value}`
      )
    }
  }
  if (config.electionTicks <= config.heartbeatTicks) {
    problems.push(`electionTicks (${config.electionTicks}) must be more than heartbeatTicks (${config.heartbeatTicks})`)
  }
  if (config.leaseMs > leaseBoundMs(config)) {
    problems.push(
      `leaseMs (${config.leaseMs}) must be at most electionTicks - 1 ticks, ${leaseBoundMs(config)} ms, or two leaders could serve reads`
    )
  }
  if (config.valueMaxBytes + config.keyMaxBytes >= config.raftEntryMaxBytes) {
    problems.push(`raftEntryMaxBytes (${config.raftEntryMaxBytes}) must exceed keyMaxBytes + valueMaxBytes`)
  }
  if (config.regionSplitBytes > config.regionMaxBytes) {
    problems.push(
      `regionSplitBytes (${config.regionSplitBytes}) must not exceed regionMaxBytes (${config.regionMaxBytes})`
    )
  }
  if (config.regionSplitKeys > config.regionMaxKeys) {
    problems.push(`regionSplitKeys (${config.regionSplitKeys}) must not exceed regionMaxKeys (${config.regionMaxKeys})`)
  }
  return problems
}
