/**
 * The JSON that the scheduler's port sends to the dashboard. Both sides use these types:
 * `packages/server/src/dashboard` sends the data, and `apps/dashboard` draws it. Times are Unix milliseconds, sizes are
 * bytes, and rates are per second.
 *
 * `GET /dashboard/api/live` is a stream of server-sent events. The first message is a `state`; then follow `change`s,
 * at most one every `CHANGE_INTERVAL_MS`. Each message has an id. A page that reconnects sends the last id that it
 * received, as browsers do, and gets the `change`s that it missed. If it was away for too long, it gets a new `state`.
 * With `?once`, the response ends after these first messages.
 */
export type LiveMessage =
  { readonly type: "state"; readonly state: ClusterState } | { readonly type: "change"; readonly change: ClusterChange }

export const CHANGE_INTERVAL_MS = 250

export interface ClusterState {
  /** A decimal string, because the id has 64 bits. */
  readonly clusterId: string
  readonly version: string
  readonly nowMs: number
  /** Wanted replicas of each region. */
  readonly replicas: number
  /** Most urgent first. Empty means that all is well. */
  readonly problems: ReadonlyArray<Problem>
  /** The progress of a growth or a repair. Null or absent while all regions are complete. */
  readonly replication?: ReplicationRow | null
  readonly stores: ReadonlyArray<StoreRow>
  /** The scheduler processes, by name. */
  readonly members?: ReadonlyArray<MemberRow>
  /** The continuous backups, by the name of the archive. */
  readonly backups?: ReadonlyArray<BackupRow>
  /** In key order. */
  readonly regions: ReadonlyArray<RegionRow>
  readonly operators: ReadonlyArray<OperatorRow>
  readonly schedulers: ReadonlyArray<SchedulerRow>
  /** The newest events, oldest first. */
  readonly events: ReadonlyArray<EventRow>
}

/**
 * The differences from the previous message. A list that is present replaces the old list, except for `regions` and
 * `events`.
 */
export interface ClusterChange {
  readonly nowMs: number
  readonly problems?: ReadonlyArray<Problem>
  readonly replication?: ReplicationRow | null
  readonly stores?: ReadonlyArray<StoreRow>
  readonly members?: ReadonlyArray<MemberRow>
  readonly backups?: ReadonlyArray<BackupRow>
  /** Regions that are new or changed. */
  readonly regions?: ReadonlyArray<RegionRow>
  readonly removedRegionIds?: ReadonlyArray<number>
  readonly operators?: ReadonlyArray<OperatorRow>
  readonly schedulers?: ReadonlyArray<SchedulerRow>
  /** New events, to be appended to the events that the page already has. */
  readonly events?: ReadonlyArray<EventRow>
}

export interface ReplicationRow {
  readonly regions: number
  readonly completeRegions: number
  readonly text: string
}

export interface Problem {
  readonly severity: "critical" | "warning"
  /** What is wrong: `2 regions have no quorum`. */
  readonly text: string
  /** What to do next, or what happens by itself. */
  readonly advice: string
  readonly storeIds: ReadonlyArray<number>
  /** At most 100. */
  readonly regionIds: ReadonlyArray<number>
}

export interface BackupRow {
  readonly to: string
  readonly lagMs: number
  /** The times that can be restored, oldest first. */
  readonly restorable: ReadonlyArray<{ readonly fromMs: number; readonly untilMs: number }>
}

export interface MemberRow {
  readonly name: string
  readonly address: string
  /** A learner replicates the scheduler's data, but does not vote. */
  readonly role: "leader" | "follower" | "learner"
  /** The member does not answer the leader. */
  readonly isSilent: boolean
}

export interface StoreRow {
  readonly id: number
  readonly address: string
  readonly state: "up" | "offline" | "tombstone"
  readonly liveness: "alive" | "disconnected" | "unhealthy" | "down"
  /**
   * The kind of the store's problem, such as `slow-disk`. Absent if there is no problem beyond what `liveness` shows.
   */
  readonly fault?: string
  readonly leaders: number
  readonly peers: number
  /** The kind of its storage engine. Absent for a store of TiKV. */
  readonly engine?: string
  /** The store has no disk. */
  readonly isInMemory?: boolean
  /** 0 if the store has no disk, or has sent this scheduler no heartbeat. */
  readonly capacityBytes: number
  readonly availableBytes: number
  readonly usedBytes: number
  readonly readBytesRate: number
  readonly writeBytesRate: number
  readonly lastHeartbeatMs: number
  readonly labels: { readonly [name: string]: string }
}

export interface RegionRow {
  readonly id: number
  /** The region's bounds, formatted as users write keys. "" means unbounded. */
  readonly start: string
  readonly end: string
  /**
   * The sort key to use instead of `start`. Present if the displayed keys omit a part of the stored key, as with API
   * version V2.
   */
  readonly order?: string
  readonly version: number
  readonly confVer: number
  readonly term: number
  /** 0 if no leader is known. */
  readonly leaderStoreId: number
  readonly peers: ReadonlyArray<PeerRow>
  readonly bytes: number
  readonly keys: number
  readonly readKeysRate: number
  readonly writeKeysRate: number
}

export interface PeerRow {
  readonly id: number
  readonly storeId: number
  readonly role: "voter" | "learner" | "incoming" | "demoting"
  /** `pending`: its log is behind; `down`: no answer to the leader. */
  readonly health: "ok" | "pending" | "down"
}

export interface OperatorRow {
  readonly id: number
  readonly regionId: number
  readonly name: string
  readonly steps: ReadonlyArray<string>
  /** The index of the step under way. */
  readonly step: number
  readonly startedMs: number
}

export interface SchedulerRow {
  readonly name: string
  readonly paused: boolean
  /** Why the balancer is idle; "" if it has work. */
  readonly idleBecause: string
}

/** An event of the scheduler or of a store. */
export interface EventRow {
  /** Grows by at least one for each event. */
  readonly id: number
  readonly atMs: number
  /** The type of the event: `LeaderElected`, `SplitAsked`, `OperatorStarted`, `TransactionStep` … */
  readonly type: string
  readonly level: "debug" | "info" | "warning" | "error"
  /**
   * Each topic keeps its own newest events, so that a busy topic does not displace a quiet one. `routine` is periodic
   * work, such as a check that finds nothing to split. Absent for all other events, and in those of a store of 0.14.
   */
  readonly topic?: "split" | "merge" | "leader" | "operator" | "transaction" | "routine"
  /** One line for people. */
  readonly text: string
  /** 0 if the event is not of one region, or not of one store. */
  readonly regionId: number
  readonly storeId: number
  /**
   * Identifies a change that every replica reports, such as a split. All those reports have the same value, and the
   * dashboard gets only the first of them.
   */
  readonly change?: string
  /** Elections: the term of the new leader. */
  readonly term?: number
  /** For a split, the resulting regions. For a merge, the source and the target. */
  readonly regionIds?: ReadonlyArray<number>
  /** Present in the events for the start and the end of an operator. */
  readonly operator?: {
    /** Such as `balance-leader`. */
    readonly name: string
    /**
     * The start event has the steps in words. It also says whether a step transfers the leader, and names the target of
     * a merge.
     */
    readonly steps?: ReadonlyArray<string>
    readonly movesLeader?: boolean
    readonly targetId?: number
    /** Present in the event for the operator's end. */
    readonly isSuccess?: boolean
  }
  /** Present in the event for a step of a transaction. All steps of one transaction have the same `startTs`. */
  readonly transaction?: {
    readonly startTs: string
    readonly step: "lock" | "prewrite" | "commit" | "rollback" | "resolve" | "check"
    readonly keys: ReadonlyArray<string>
    readonly primary: string
    readonly elapsedMs: number
    readonly error: string
    /** A prewrite that has committed too, because all keys were in one request. No commit follows. */
    readonly isOnePhase?: boolean
  }
}

/** `GET /dashboard/api/region/:id`: what the region's leader knows about the region. */
export interface RegionDetail {
  readonly region: RegionRow
  readonly lastIndex: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly progress: ReadonlyArray<{
    readonly peerId: number
    readonly storeId: number
    readonly matchIndex: number
    readonly state: string
  }>
  /** Newest first. */
  readonly leaders: ReadonlyArray<{ readonly storeId: number; readonly term: number; readonly sinceMs: number }>
  /** True if the leader did not answer the request for its locks, so that an empty `locks` means nothing. */
  readonly areLocksUnknown?: boolean
  /** At most 100. */
  readonly locks: ReadonlyArray<{
    readonly key: string
    readonly primary: string
    readonly startTs: string
    readonly ttlMs: number
    readonly type: string
    /** The number of requests that wait for this lock. */
    readonly waiting: number
  }>
}

/**
 * `GET /dashboard/api/heat?of=writes|reads&minutes=60`: the traffic of each key range over time. `values[column][row]` is the number
 * of keys per second in `times[column] … times[column + 1]` and `bounds[row] … bounds[row + 1]`.
 */
export interface Heat {
  readonly times: ReadonlyArray<number>
  /** At most 257 printed keys. */
  readonly bounds: ReadonlyArray<string>
  readonly values: ReadonlyArray<ReadonlyArray<number>>
}

/**
 * `POST /dashboard/api/keys`: one request to the store. The reply also lists the steps that the request took.
 *
 * Raw keys and transactional keys are separate. If `isTransaction` is absent, the request is for raw keys, except with
 * API version V1, where it is for transactional keys.
 */
export type KeyRequest = { readonly isTransaction?: boolean } & (
  | { readonly op: "get" | "delete"; readonly key: string }
  | {
      readonly op: "put"
      readonly key: string
      readonly value: string
      /** Other keys that the same transaction writes. */
      readonly also?: ReadonlyArray<{ readonly key: string; readonly value: string }>
    }
  | { readonly op: "scan"; readonly start: string; readonly end: string; readonly limit: number }
)

export interface KeyPair {
  readonly key: string
  readonly value: string
  /** True if the value is cut off, or shown with escapes because it is not UTF-8. A put of this text would change it. */
  readonly isInexact?: boolean
}

export interface KeyReply {
  /** What the request has found or changed, with the kind of key: `no such raw key`. */
  readonly summary: string
  readonly pairs: ReadonlyArray<KeyPair>
  /** Present if a scan's range has more keys than its limit: the `start` of the next page. */
  readonly next?: string
  /** True if a get, a scan or a delete found no key. Such a delete has changed nothing. */
  readonly isMissing?: boolean
  /** True if no key was found, but the other kind (raw or transactional) has this key, or a key in this range. */
  readonly isOfOtherKind?: boolean
  readonly regionId: number
  readonly storeId: number
  readonly steps: ReadonlyArray<{ readonly text: string; readonly elapsedMs: number }>
  /** The transaction's start timestamp. The events with this timestamp show what the stores did. */
  readonly startTs?: string
}

/**
 * `POST /dashboard/api/actions`. The reply is a sentence that says what was done or is still running, as
 * `{ "text": string }`. An action that has failed is answered like a refused request.
 */
export type Action =
  | { readonly action: "split"; readonly regionId: number }
  | { readonly action: "merge"; readonly regionId: number; readonly targetId: number }
  | { readonly action: "transferLeader"; readonly regionId: number; readonly storeId: number }
  | { readonly action: "addPeer" | "removePeer"; readonly regionId: number; readonly storeId: number }
  | { readonly action: "drainStore" | "keepStore"; readonly storeId: number }

/**
 * The body of every refused request (status 4xx or 5xx). The message says what was expected, what was found, and what
 * to do.
 */
export interface Refusal {
  readonly error: string
  /** The collection or queue that owns a key which the request would have changed. */
  readonly collection?: string | undefined
}
