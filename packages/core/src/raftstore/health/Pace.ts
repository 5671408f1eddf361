/**
 * Compares the delay of this store with that of its neighbours, which their probes carry. The delay is how long a
 * store's disk or network holds up a write that it leads. command/handOver.ts acts on the comparison, without the
 * scheduler.
 *
 * The threshold is higher than the thresholds of the scheduler's verdict, so that the scheduler does not move leaders
 * back to such a store.
 */
import type { metapb, StoreId } from "@reefkv/wire"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import type { Health } from "./Health.ts"

/** A shorter delay is never acted on. TCP retransmits a lost packet after 200 ms at the earliest. */
const floorMsMin = 150
/** A cluster with a longer election timeout expects a slower network. */
const floorOfElection = 0.15
/** With appends this slow, followers miss heartbeats and start elections. So the store does not wait for the report's average. */
const urgentOfElection = 0.4
/** A store is much faster than another one if its delay is shorter by this factor. */
const factor = 4
/** After a fault of the whole network, the measurements of all stores return to normal within this many probes. */
const linkConfirmProbes = 2
/**
 * How long a store does not ask for leaders after it has transferred its own. The work of leading may have caused its
 * delay, which would then end with the transfers and return with the leaders.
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
  /** Omits the stores that have not reported their delay. */
  private readonly delays = new Map<StoreId, number>()
  /** The stores whose last reported delay does not count, because they are probably dead. */
  private lost: ReadonlyArray<StoreId> = []
  private readonly electionMs: number
  private readonly floorMs: number

  constructor({ electionTicks, raftTickMs }: StoreConfig) {
    this.electionMs = electionTicks * raftTickMs
    this.floorMs = Math.max(floorMsMin, floorOfElection * this.electionMs)
  }

  /** For `Probe.delay_ms`. */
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
    // Use the better half of the links, because the other links may be slow due to the store at their other end.
    const [networkMs, measuredMs] = ofLinks[Math.floor((ofLinks.length - 1) / 2)] ?? [0, 0]
    const { recentAppendMs } = health
    // A busy thread sees the end of a sync late.
    const diskMs = Math.max(syncMs - pauseMs, recentAppendMs >= urgentOfElection * this.electionMs ? recentAppendMs : 0)
    this.delayMs = Math.round(Math.max(networkMs, diskMs))
    // Beside a dead store, the silence of a busy one looks like a fault of this store's network. Such a fault would
    // have silenced both at about the same time.
    const isOfSilence = networkMs >= this.floorMs && Math.max(measuredMs, diskMs) < this.floorMs
    this.lost = links.flatMap(({ storeId, unheardMs }) =>
      isOfSilence && (unheardMs > networkMs + this.electionMs || this.stopped.has(storeId)) ? storeId : []
    )
    const isBehind = [...this.delays.values()].some((otherMs) => this.isMuchFaster(otherMs, this.delayMs))
    this.behindSinceMs = isBehind ? (this.behindSinceMs ?? nowMs) : undefined
    const confirmMs = diskMs > networkMs ? 0 : linkConfirmProbes * probeIntervalMs
    this.isBehind = this.behindSinceMs !== undefined && nowMs - this.behindSinceMs >= confirmMs
  }

  /** The voters that are much faster than the one on store `of`, if they are a majority. Otherwise a new leader would gain nothing. */
  fasterMajority(voters: ReadonlyArray<metapb.Peer>, of: StoreId, ownId: StoreId): ReadonlyArray<metapb.Peer> {
    const delayOf = (storeId: StoreId) => (storeId === ownId ? this.delayMs : this.delays.get(storeId))
    const faster = voters.filter(
      ({ storeId }) => !this.lost.includes(storeId) && this.isMuchFaster(delayOf(storeId), delayOf(of))
    )
    return 2 * faster.length > voters.length ? faster : []
  }

  private isMuchFaster(oneMs: number | undefined, thanMs: number | undefined): boolean {
    return oneMs !== undefined && thanMs !== undefined && thanMs >= this.floorMs && thanMs >= factor * oneMs
  }
}
