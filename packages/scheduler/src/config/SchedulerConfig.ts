/**
 * The scheduler's configuration, with units and defaults. `validateSchedulerConfig` checks the values against each other
 * before a start or a change. Options with PD's meaning have PD's names. A comment gives the reason where a default
 * differs.
 */
export interface SchedulerConfig {
  /**
   * Replicas per region. PD `max-replicas`. The number of voters among them is odd: see `votersAmong`. If there are fewer
   * stores, a region has one replica per store.
   */
  readonly maxReplicas: number
  /**
   * The keys of the labels that say where a store is, the largest place first: `zone`, `host`. Replicas of a region are kept as
   * far apart as the stores allow: see cluster/locations.ts. PD `location-labels`.
   */
  readonly locationLabels: ReadonlyArray<string>
  /**
   * Empty, or one of `locationLabels`. A replica is never added in a place of this level that has one already, even if the
   * region then has too few. PD `isolation-level`.
   */
  readonly isolationLevel: string
  /** The maximum number of running operators that balance leaders. PD `leader-schedule-limit`. */
  readonly leaderScheduleLimit: number
  /**
   * The maximum number of running operators that balance replicas. Each sends a snapshot. PD's default is 2,048,
   * because PD also limits the rate per store; this scheduler does not.
   */
  readonly regionScheduleLimit: number
  /**
   * The maximum number of running operators that repair replicas. PD `replica-schedule-limit`. Operators that clients
   * or control tools request have no limit.
   */
  readonly replicaScheduleLimit: number
  /**
   * The maximum number of running merges that the merge checker has started; 0 turns the checker off. PD
   * `merge-schedule-limit`.
   */
  readonly mergeScheduleLimit: number
  /**
   * A region is merged into a neighbour only if it has at most this many bytes and keys; 0 turns the merge checker off.
   * The merged region must also fit the split size of its stores, so these settings need no change if that size is
   * small. PD `max-merge-region-size` and `max-merge-region-keys`.
   */
  readonly maxMergeRegionBytes: number
  readonly maxMergeRegionKeys: number
  /**
   * A region is not merged for this long after its split, or after the scheduler's start. PD's default is an hour; here
   * the space of deleted data comes back within minutes. PD `split-merge-interval`.
   */
  readonly splitMergeIntervalMs: number
  /** The maximum number of running operators that move or split hot regions. PD `hot-region-schedule-limit`. */
  readonly hotRegionScheduleLimit: number
  /** A region is hot if at least this many keys are read and written per second. */
  readonly hotRegionKeyRate: number
  /** Hot regions leave a store only if its thread uses this share of the CPU time that it can get. 0: the keys alone decide. */
  readonly hotRegionCpuRatio: number
  /**
   * Changes several voters in one joint change. Without it a region that grows from one voter to three has two voters
   * during one conf change, and stops if a store fails in this moment.
   */
  readonly useJointConsensus: boolean
  /**
   * A store receives no new leaders or replicas if its last heartbeat is older than this. One that reports the interval of its
   * heartbeats is disconnected sooner, when a heartbeat is 2.5 s late.
   */
  readonly storeDisconnectedMs: number
  readonly storeUnhealthyMs: number
  /** A store is down after this time without a heartbeat, and its replicas are replaced. PD `max-store-down-time`. */
  readonly maxStoreDownMs: number
  /**
   * The time of a store's last heartbeat is persisted again when the persisted one is older by this much. So after a
   * scheduler restart a store may count as down later by this time, but never earlier. PD: 5 min; shorter here, as one
   * write is for all stores.
   */
  readonly storePersistIntervalMs: number
  /** Pause between two patrol batches. PD: 10 ms; longer here, because the cost per batch hardly depends on its size. */
  readonly patrolIntervalMs: number
  /** Regions per patrol batch. */
  readonly patrolBatch: number
  /** A balancer runs again after `min` if it made a plan. Each run without a plan doubles the pause, up to `max`. */
  readonly scheduleIntervalMinMs: number
  readonly scheduleIntervalMaxMs: number
  /** Timeout of an operator that only transfers a leader. */
  readonly leaderOperatorTimeoutMs: number
  /** Timeout of all other operators. It starts again whenever the snapshot that an operator waits for makes progress. */
  readonly regionOperatorTimeoutMs: number
  /**
   * Longest pause before a step without effect is sent again. The first pause is an eighth of it, and each one is twice as
   * long as the one before. It starts short because a new leader rejects conf changes until its first entry is committed.
   */
  readonly operatorResendMs: number
  /** Ended operators stay in the history for this time; it holds at most `operatorHistoryMax`. */
  readonly operatorHistoryMs: number
  readonly operatorHistoryMax: number
  /**
   * After a restart, scheduling begins when this share of the persisted regions has sent a heartbeat, or after
   * `prepareTimeoutMs`. PD: 0.8 and 5 min.
   */
  readonly prepareRegionsRatio: number
  readonly prepareTimeoutMs: number
  /** A store that sends, receives or applies more snapshots gets no new replica. */
  readonly maxSnapshotCount: number
  /** A store gets no new replica while this many of its replicas are pending or planned. */
  readonly maxPendingPeerCount: number
  /** A store that uses a larger share of its disk gets no new replica, and gives some away (cluster/space.ts). PD `low-space-ratio`. */
  readonly lowSpaceRatio: number
  /**
   * A disk is slow if a write takes this long and also four times as long as on the fastest other disk. At five times
   * this value, a disk is slow regardless of the others.
   */
  readonly slowDiskMs: number
  /** Like `slowDiskMs`, for a round trip between two stores or two schedulers. */
  readonly slowNetworkMs: number
  /**
   * The number of leaders of two stores may differ by one, and by this share of the average. PD tolerates a fixed number of
   * several leaders, and so never balances a cluster with few regions.
   */
  readonly leaderToleranceRatio: number
  /** The sizes of two stores may differ by one replica, and by this share of the average. */
  readonly regionToleranceRatio: number
  /** Changed regions are persisted at this interval. A crash loses at most the last interval; heartbeats restore it. */
  readonly regionFlushIntervalMs: number
  /** How long `splitRegions` waits until a region starts at each key. */
  readonly splitRegionsTimeoutMs: number
  /**
   * The persisted upper limit of timestamps is raised in steps of at most this length. After a crash, requests for
   * timestamps wait up to this long.
   */
  readonly tsoSaveIntervalMs: number
  /** Number of ids that one write reserves. */
  readonly idReserveStep: number
  /** Names of the enabled balancers. `evict-leader` is enabled by `evictLeaderStores`, and by a full disk. */
  readonly schedulers: ReadonlyArray<string>
  /** Stores that must not lead regions. */
  readonly evictLeaderStores: ReadonlyArray<number>
  /** Old versions of transactional data are kept for this long. TiDB `tidb_gc_life_time`. */
  readonly gcLifeTimeMs: number
  /** Transactions, snapshots and watches hold the safe point at most this much longer. TiDB `tidb_gc_max_wait_time`. */
  readonly gcHoldMaxMs: number
  /** Whether the cluster moves its safe point by itself. `default`: not if an earlier release has founded it. */
  readonly gcMode: (typeof gcModes)[number]
  /** Stops all checkers and balancers. Requested operators still run. PD `halt-scheduling`. */
  readonly haltScheduling: boolean
}

const second = 1_000
const minute = 60 * second

export const gcModes = ["default", "on", "off"] as const
export const schedulerNames = ["balance-leader", "balance-region", "balance-hot-region"] as const

export const defaultSchedulerConfig: SchedulerConfig = {
  maxReplicas: 3,
  locationLabels: [],
  isolationLevel: "",
  leaderScheduleLimit: 4,
  regionScheduleLimit: 16,
  replicaScheduleLimit: 64,
  mergeScheduleLimit: 8,
  maxMergeRegionBytes: 20 * 1024 * 1024,
  maxMergeRegionKeys: 200_000,
  splitMergeIntervalMs: 2 * minute,
  hotRegionScheduleLimit: 4,
  hotRegionKeyRate: 200,
  hotRegionCpuRatio: 0.7,
  useJointConsensus: true,
  storeDisconnectedMs: 20 * second,
  storeUnhealthyMs: 10 * minute,
  maxStoreDownMs: 30 * minute,
  storePersistIntervalMs: minute,
  patrolIntervalMs: 100,
  patrolBatch: 128,
  scheduleIntervalMinMs: 100,
  scheduleIntervalMaxMs: 5 * second,
  leaderOperatorTimeoutMs: 10 * second,
  regionOperatorTimeoutMs: 10 * minute,
  operatorResendMs: 2 * second,
  operatorHistoryMs: 10 * minute,
  operatorHistoryMax: 1_000,
  prepareRegionsRatio: 0.8,
  prepareTimeoutMs: 5 * minute,
  maxSnapshotCount: 16,
  maxPendingPeerCount: 16,
  lowSpaceRatio: 0.8,
  slowDiskMs: 50,
  slowNetworkMs: 100,
  leaderToleranceRatio: 0.05,
  regionToleranceRatio: 0.05,
  regionFlushIntervalMs: second,
  splitRegionsTimeoutMs: 10 * second,
  tsoSaveIntervalMs: 3 * second,
  idReserveStep: 1_000,
  schedulers: schedulerNames,
  evictLeaderStores: [],
  gcLifeTimeMs: 10 * minute,
  gcHoldMaxMs: 24 * 60 * minute,
  gcMode: "default",
  haltScheduling: false
}

const positive = [
  "maxReplicas",
  "hotRegionKeyRate",
  "gcLifeTimeMs",
  "gcHoldMaxMs",
  "storeDisconnectedMs",
  "storeUnhealthyMs",
  "maxStoreDownMs",
  "storePersistIntervalMs",
  "patrolIntervalMs",
  "patrolBatch",
  "scheduleIntervalMinMs",
  "scheduleIntervalMaxMs",
  "leaderOperatorTimeoutMs",
  "regionOperatorTimeoutMs",
  "operatorResendMs",
  "operatorHistoryMs",
  "operatorHistoryMax",
  "prepareTimeoutMs",
  "maxSnapshotCount",
  "maxPendingPeerCount",
  "slowDiskMs",
  "slowNetworkMs",
  "regionFlushIntervalMs",
  "splitRegionsTimeoutMs",
  "tsoSaveIntervalMs",
  "idReserveStep"
] as const satisfies ReadonlyArray<keyof SchedulerConfig>
const notNegative = [
  "leaderScheduleLimit",
  "regionScheduleLimit",
  "replicaScheduleLimit",
  "mergeScheduleLimit",
  "maxMergeRegionBytes",
  "maxMergeRegionKeys",
  "splitMergeIntervalMs",
  "hotRegionScheduleLimit"
] as const
const ratios = [
  "prepareRegionsRatio",
  "lowSpaceRatio",
  "leaderToleranceRatio",
  "regionToleranceRatio",
  "hotRegionCpuRatio"
] as const

/**
 * A restart skips the rest of the reserved timestamps and ids, and that cannot be undone. With larger steps, timestamps would
 * stay far ahead of the clock, so that locks do not expire, and ids would leave the safe integers.
 */
const reserveMax = [
  ["tsoSaveIntervalMs", minute],
  ["idReserveStep", 1_000_000]
] as const

/** Lowers larger steps to their limits. A file or a stored setting of the first release can have any step. */
export const withinReserveLimits = (settings: Partial<SchedulerConfig>): Partial<SchedulerConfig> => {
  const lowered = { ...settings }
  for (const [name, most] of reserveMax) if ((lowered[name] ?? 0) > most) lowered[name] = most
  return lowered
}

export const locationLabelsMax = 6

/** Label keys must have PD's format, so that the same labels work with PD and with this scheduler. */
export const whyNotLabelKey = (key: unknown): string | undefined =>
  typeof key === "string" && /^\$?[a-z\d]([\w./-]{0,251}[a-z\d])?$/i.test(key)
    ? undefined
    : `a label key can contain only letters, digits and "-_./", and must begin and end with a letter or digit, got ${JSON.stringify(key)}`

const whyNotLocations = ({ isolationLevel, locationLabels }: SchedulerConfig): string | undefined => {
  const malformed = locationLabels.map(whyNotLabelKey).find((why) => why !== undefined)
  if (malformed !== undefined) return `locationLabels: ${malformed}`
  const keys = new Set(locationLabels.map((key) => key.toLowerCase()))
  if (keys.size < locationLabels.length || keys.size > locationLabelsMax) {
    return `locationLabels must be at most ${locationLabelsMax} different keys, got ${locationLabels.join(",")}`
  }
  if (isolationLevel === "" || locationLabels.includes(isolationLevel)) return undefined
  return `isolationLevel must be empty or one of locationLabels (${locationLabels.join(",") || "none"}), got ${JSON.stringify(isolationLevel)}`
}

/** One sentence for each rule that the configuration violates; empty if it is valid. */
export const validateSchedulerConfig = (config: SchedulerConfig): ReadonlyArray<string> => {
  const broken: Array<string> = []
  for (const name of positive) {
    const value = config[name]
    if (!Number.isSafeInteger(value) || value < 1) broken.push(`${name} must be an integer of at least 1, got ${value}`)
  }
  for (const name of notNegative) {
    const value = config[name]
    if (!Number.isSafeInteger(value) || value < 0) broken.push(`${name} must be an integer of at least 0, got ${value}`)
  }
  for (const name of ratios) {
    const value = config[name]
    if (!(value >= 0 && value <= 1)) broken.push(`${name} must be between 0 and 1, got ${value}`)
  }
  for (const [name, most] of reserveMax) {
    if (config[name] > most) broken.push(`${name} must be at most ${most}, got ${config[name]}`)
  }
  if (!config.evictLeaderStores.every((id) => Number.isSafeInteger(id) && id >= 1)) {
    broken.push(`evictLeaderStores must be store ids, got ${JSON.stringify(config.evictLeaderStores)}`)
  }
  if (!gcModes.includes(config.gcMode))
    broken.push(`gcMode must be one of ${gcModes.join(", ")}, got ${JSON.stringify(config.gcMode)}`)
  if (config.scheduleIntervalMinMs > config.scheduleIntervalMaxMs) {
    broken.push(
      `scheduleIntervalMinMs (${config.scheduleIntervalMinMs}) must not be above scheduleIntervalMaxMs (${config.scheduleIntervalMaxMs})`
    )
  }
  if (config.storeDisconnectedMs > config.storeUnhealthyMs || config.storeUnhealthyMs > config.maxStoreDownMs) {
    broken.push(
      `storeDisconnectedMs (${config.storeDisconnectedMs}), storeUnhealthyMs (${config.storeUnhealthyMs}) and maxStoreDownMs (${config.maxStoreDownMs}) must rise in this order`
    )
  }
  if (config.operatorResendMs >= config.leaderOperatorTimeoutMs) {
    broken.push(
      `operatorResendMs (${config.operatorResendMs}) must be below leaderOperatorTimeoutMs (${config.leaderOperatorTimeoutMs}), or a lost step is never sent again`
    )
  }
  const misplaced = whyNotLocations(config)
  if (misplaced !== undefined) broken.push(misplaced)
  for (const name of config.schedulers) {
    if (!(schedulerNames as ReadonlyArray<string>).includes(name)) {
      broken.push(`unknown scheduler ${name}; expected one of ${schedulerNames.join(", ")}`)
    }
  }
  return broken
}
