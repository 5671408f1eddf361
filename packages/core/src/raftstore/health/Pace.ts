/**
 * Compares the delay of this store with the delays that its neighbours report in their probes. A store's delay is the
 * latency that its disk or network adds to a write that it leads. command/handOver.ts uses the comparison to move
 * leaders away from a slow store, without the scheduler.
 *
 * The threshold here is higher than the scheduler's thresholds for a slow store. So the scheduler also considers the
 * store slow, and does not move the leaders back.
 */
import type { metapb, StoreId } from "@reefkv/wire"
import { isQuorum } from "../../raft/isQuorum.ts"
import { confStateOf } from "../codec/confState.ts"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import type { Health } from "./Health.ts"

/** The minimum delay at which a store can count as slow. TCP retransmits a lost packet after 200 ms at the earliest. */
const floorMsMin = 150
/** The minimum delay as a fraction of the election timeout, because a longer timeout suggests a slower network. */
const floorOfElection = 0.15
/**
 * Appends that take this fraction of the election timeout count at once, without waiting for the report's average. They
 * make followers miss heartbeats and start elections.
 */
const urgentOfElection = 0.4
/** A store is much faster than another one if its delay is shorter by this factor. */
const factor = 4
/**
 * A slow network must last for this many probes before the store counts as slow. After a fault of the whole network,
 * the measurements of all stores return to normal within that time.
 */
const linkConfirmProbes = 2
/**
 * After a store has transferred its leaders, it does not announce a low delay for this long, so that it attracts no
 * leaders. The load of leading may have caused the delay, which would then return with the leaders.
 */
const restMs = 30_000

export class Pace {
  /** True while a neighbour is much faster than this store. */
  isBehind = false
  /** The stores that have announced a stop, until they run again. */
  readonly stopped = new Set<StoreId>()
  private delayMs = 0
  private behindSinceMs: number | undefined
  private restsUntilMs = Number.NEGATIVE_INFINITY
  /** The last delay that each neighbour reported. Stores that have reported no delay are missing. */
  private readonly delays = new Map<StoreId, number>()
  /** The stores whose last reported delay does not count, because they are probably dead. */
  private lost: ReadonlyArray<StoreId> = []
  private readonly electionMs: number
  private readonly floorMs: number

  constructor({ electionTicks, raftTickMs }: StoreConfig) {
    this.electionMs = electionTicks * raftTickMs
    this.floorMs = Math.max(floorMsMin, floorOfElection * this.electionMs)
  }

  /** The delay to report in `Probe.delay_ms`. 0 reports no delay at all: see `restMs`. */
  announcedMs(nowMs: number): number {
    return nowMs < this.restsUntilMs && this.delayMs < this.floorMs ? 0 : Math.max(1, this.delayMs)
  }
  onAnnounced(storeId: StoreId, delayMs: number): void {
    if (delayMs === 0) this.delays.delete(storeId)
    else this.delays.set(storeId, delayMs)
  }
  onHandOver(nowMs: number): void {
    this.restsUntilMs = nowMs + restMs
  }

  update(health: Health, nowMs: number): void {
    const { links, pauseMs, probeIntervalMs, syncMs } = health.report(0)
    for (const id of this.delays.keys()) if (!health.hasLink(id)) this.delays.delete(id)
    const ofLinks = links
      .map(({ lostPercent, roundTripMs, storeId, unconfirmedMs, unheardMs }) => {
        const silenceMs = Math.max(unheardMs, unconfirmedMs) - probeIntervalMs
        const lossMs = (lostPercent / 100) * this.electionMs
        const measuredMs = Math.max(roundTripMs, health.recentRoundTripMs(storeId), lossMs)
        return [Math.max(measuredMs, silenceMs), measuredMs] as const
      })
      .sort(([a], [b]) => a - b)
    // Use the median link, rounded toward the faster half, because a slow link may be the fault of the remote store.
    const [networkMs, measuredMs] = ofLinks[Math.floor((ofLinks.length - 1) / 2)] ?? [0, 0]
    const { recentAppendMs } = health
    // Subtract the thread's pauses, because a busy thread notices the end of a sync late.
    const diskMs = Math.max(syncMs - pauseMs, recentAppendMs >= urgentOfElection * this.electionMs ? recentAppendMs : 0)
    this.delayMs = Math.round(Math.max(networkMs, diskMs))
    // One dead neighbour and one busy, silent neighbour together look like a fault of this store's network. But a
    // network fault would silence both at about the same time. So a neighbour counts as dead if it has been silent for
    // much longer, or has announced a stop.
    const isOfSilence = networkMs >= this.floorMs && Math.max(measuredMs, diskMs) < this.floorMs
    this.lost = links.flatMap(({ storeId, unheardMs }) =>
      isOfSilence && (unheardMs > networkMs + this.electionMs || this.stopped.has(storeId)) ? storeId : []
    )
    const isBehind = [...this.delays.values()].some((otherMs) => this.isMuchFaster(otherMs, this.delayMs))
    this.behindSinceMs = isBehind ? (this.behindSinceMs ?? nowMs) : undefined
    const confirmMs = diskMs > networkMs ? 0 : linkConfirmProbes * probeIntervalMs
    this.isBehind = this.behindSinceMs !== undefined && nowMs - this.behindSinceMs >= confirmMs
  }

  /**
   * Returns the voters that are much faster than the voter on store `of`, if they form a majority. Otherwise returns
   * none, because a new leader would still have to wait for a slow voter.
   */
  fasterMajority(voters: ReadonlyArray<metapb.Peer>, of: StoreId, ownId: StoreId): ReadonlyArray<metapb.Peer> {
    const delayOf = (storeId: StoreId) => (storeId === ownId ? this.delayMs : this.delays.get(storeId))
    const faster = voters.filter(
      ({ storeId }) => !this.lost.includes(storeId) && this.isMuchFaster(delayOf(storeId), delayOf(of))
    )
    return isQuorum(confStateOf({ peers: voters }), (id) => faster.some((one) => one.id === id)) ? faster : []
  }

  private isMuchFaster(oneMs: number | undefined, thanMs: number | undefined): boolean {
    return oneMs !== undefined && thanMs !== undefined && thanMs >= this.floorMs && thanMs >= factor * oneMs
  }
}
