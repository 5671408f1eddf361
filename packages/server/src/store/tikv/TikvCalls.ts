/**
 * Helpers that all client calls of a store share: the check of the cluster id, the deadline, and the counters for
 * /metrics.
 */
import type { RouterService } from "@reefkv/core"
import type { Call } from "@reefkv/rpc"
import type { Storage, StorageClocks, WideValues } from "@reefkv/storage"
import type { ClusterId, kvrpcpb, ReplyLimit } from "@reefkv/wire"
import type { Clients } from "../../access/Clients.ts"
import type { ForwardTargets } from "./forwarding/ForwardTargets.ts"
import { noForwardTargets } from "./forwarding/noForwardTargets.ts"
import { RequestTimes } from "./RequestTimes.ts"
import type { RequestTraces } from "./RequestTraces.ts"
import { StoreHealth } from "./StoreHealth.ts"

/** The dependencies of the service. */
export interface TikvParts {
  readonly clusterId: ClusterId
  readonly router: RouterService
  /** See `StoreFeature.timestamp`. */
  readonly takesTimestamps?: () => boolean
  readonly storage: Storage
  readonly clocks: StorageClocks
  /** Wall-clock time in milliseconds since the epoch, because gRPC deadlines use it. */
  readonly nowMs: () => number
  readonly limits: TikvLimits
  /** Without it, the messages of stores that have the switch are dropped. */
  readonly wideValues?: WideValues | undefined
  /** The limit on the size of replies to TiKV's clients. If absent, they get the same limit as ReefKV's own clients. */
  readonly replyLimit?: ReplyLimit | undefined
  /** The access rules. If absent, every client may do everything. */
  readonly clients?: Clients | undefined
  /** Finds the store to which a call is forwarded. If absent, no call is forwarded. */
  readonly forwardTargets?: ForwardTargets | undefined
  /** Records the spans of traced requests. If absent, no spans are recorded. */
  readonly traces?: RequestTraces | undefined
}

export interface TikvLimits {
  /** The most commands in flight on one BatchCommands stream; above it the stream is paused. */
  readonly commandsInFlightMax: number
  /** The most bytes of running commands on one BatchCommands stream, so that large values do not fill the memory. */
  readonly requestBytesMax: number
  /**
   * The most bytes of unsent replies on one BatchCommands stream; above it no further command is started. This limit is
   * needed because a request of a few kilobytes can ask for gigabytes.
   */
  readonly replyBytesWaitingMax: number
  /** A BatchCommands reply is divided into frames of about this size. */
  readonly replyFrameBytes: number
  /** The most received chunks of a snapshot that wait to be processed. */
  readonly snapshotChunksWaitingMax: number
}

export const defaultTikvLimits: TikvLimits = {
  commandsInFlightMax: 4_096,
  requestBytesMax: 16 * 1024 * 1024,
  replyBytesWaitingMax: 16 * 1024 * 1024,
  replyFrameBytes: 1024 * 1024,
  snapshotChunksWaitingMax: 4
}

export type RequestContext = kvrpcpb.Context | undefined

export class TikvCalls {
  readonly parts: TikvParts
  readonly health: StoreHealth
  readonly times: RequestTimes
  readonly forwardTargetOf: ForwardTargets
  private readonly counts = new Map<string, number>()

  constructor(parts: TikvParts) {
    this.parts = parts
    this.forwardTargetOf = parts.forwardTargets ?? noForwardTargets
    this.times = new RequestTimes(parts.clocks.monotonicMs)
    this.health = new StoreHealth(parts.router.storeId(), Math.floor(parts.nowMs()))
  }

  /**
   * The error text for a request of another cluster; undefined for this cluster and for clients that send no cluster
   * id.
   */
  clusterRefusal(context: RequestContext): string | undefined {
    const sent = context?.clusterId ?? 0n
    if (sent === 0n || sent === this.parts.clusterId) return undefined
    return `the cluster id of the request does not match the TiKV cluster. cluster id of the request: ${sent}, TiKV cluster: ${this.parts.clusterId}`
  }

  /** The earlier of the request's and the call's deadline, on the store's monotonic clock; 0 if there is none. */
  deadlineMs(context: RequestContext, call: Call | undefined): number {
    const own = context?.maxExecutionDurationMs ?? 0
    const callEpochMs = call?.deadlineEpochMs
    if (own === 0 && callEpochMs === undefined) return 0
    const left = callEpochMs === undefined ? Number.POSITIVE_INFINITY : callEpochMs - this.parts.nowMs()
    // 0 means "no deadline", so an expired deadline must never become 0.
    return Math.max(this.parts.clocks.monotonicMs() + Math.min(own === 0 ? left : own, left), Number.MIN_VALUE)
  }

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1)
  }

  /**
   * Returns the counts of streams and their messages, by name. `broken-seal:BatchRaft` counts messages from other
   * stores that had a wrong checksum. Requests are counted in `times` instead.
   */
  counters(): ReadonlyMap<string, number> {
    return this.counts
  }
}
