/**
 * Decides whether the scheduler may treat a replica as down. One of these conditions must hold:
 *
 * - The replica's store has sent no heartbeat for `maxStoreDownMs`, or was removed.
 * - The leader has received nothing from the replica for `maxStoreDownMs`, and the replica's store is disconnected.
 */
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { pdpb, StoreId } from "@reefkv/wire"
import type { Checker } from "./Checker.ts"

export interface SilenceOptions {
  readonly nowMs: () => number
  readonly maxStoreDownMs: number
  readonly storeUnhealthyMs: number
  readonly storeDisconnectedMs: number
  /** Returns true while the wall clocks of all scheduler hosts show the true simulated time. */
  readonly areClocksRight: () => boolean
  /** The rate of the fastest monotonic clock that the scheduler may have. */
  readonly clockRateMax: number
  readonly isTombstone: (storeId: StoreId) => boolean
}

/** Tolerance for rounding, because the scheduler reads its clocks in whole milliseconds. */
const slackMs = 2

export class Silence implements Checker {
  private readonly options: SilenceOptions
  private readonly heardMs = new Map<StoreId, number>()
  /** By peer id: the longest `downSeconds` that a leader has reported, in milliseconds. */
  private readonly missedMs = new Map<number, number>()
  private startedMs = 0
  /**
   * True once the scheduler's wall clock has been wrong. The scheduler may then believe that a store was silent for any
   * length of time before the scheduler started.
   */
  private isMoved = false

  constructor(options: SilenceOptions) {
    this.options = options
  }

  onSchedulerStart(): void {
    this.startedMs = this.options.nowMs()
    this.look()
  }
  onSchedulerEvent(event: SchedulerEvent): void {
    if (event.type === "StoreJoined") this.onHeard(event.storeId, this.options.nowMs())
  }
  onStoreHeartbeat(storeId: StoreId): () => void {
    const receivedMs = this.options.nowMs()
    return () => this.onHeard(storeId, receivedMs)
  }
  private onHeard(storeId: StoreId, atMs: number): void {
    this.heardMs.set(storeId, atMs)
    this.look()
  }
  onRegionHeartbeat({ downPeers }: pdpb.RegionHeartbeatRequest): undefined {
    for (const { peer, downSeconds } of downPeers) {
      const id = peer?.id ?? 0
      this.missedMs.set(id, Math.max(this.missedMs.get(id) ?? 0, downSeconds * 1_000))
    }
  }

  /** The reason why the replica must not count as down; undefined if it may. */
  whyNotDown(storeId: StoreId, peerId: number): string | undefined {
    const nowMs = this.options.nowMs()
    const { clockRateMax, maxStoreDownMs, storeUnhealthyMs, storeDisconnectedMs, isTombstone } = this.options
    this.look()
    if (isTombstone(storeId)) return undefined
    const heardMs = this.heardMs.get(storeId) ?? 0
    const silentMs = (nowMs - heardMs) * clockRateMax + slackMs
    // The scheduler uses its wall clock to measure how long a store was silent before the scheduler started. Even if
    // that clock is wrong, the scheduler always waits for `storeUnhealthyMs` after its own start.
    const waitedMs = (nowMs - Math.max(heardMs, this.startedMs)) * clockRateMax + slackMs
    const isOver = this.isMoved && heardMs < this.startedMs ? waitedMs > storeUnhealthyMs : silentMs > maxStoreDownMs
    if (isOver) return undefined
    if (waitedMs > storeDisconnectedMs && (this.missedMs.get(peerId) ?? 0) >= maxStoreDownMs) return undefined
    return `store ${storeId} sent a heartbeat ${silentMs.toFixed(0)} ms ago, and is down only after ${maxStoreDownMs} ms`
  }

  private look(): void {
    this.isMoved ||= !this.options.areClocksRight()
  }
}
