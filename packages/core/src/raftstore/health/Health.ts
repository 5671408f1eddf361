/**
 * A store's measurements of its disk, its thread and its links to other stores
 * (docs/internals/decisions/0037-measured-health.md). This class makes no decisions: the scheduler compares the stores. The tick
 * timer and the router update it outside the store's loop, because the loop may be blocked on the disk.
 */
import type { metapb, raft_serverpb, StoreId } from "@reefkv/wire"
import type { StoreConfig } from "../contract/StoreConfig.ts"
import { Link } from "./Link.ts"
import { Samples } from "./Samples.ts"
import { Stalls } from "./Stalls.ts"

/** Keep-alive messages to each store per election timeout. */
const keepAlivesPerTimeout = 3
export const ticksPerRound = (config: StoreConfig): number =>
  Math.max(1, Math.floor(config.electionTicks / keepAlivesPerTimeout))

/**
 * If a store shares no region with this one, this store keeps answering it for this many rounds after its last probe.
 */
const answeredRounds = 10
const answeredStoresMax = 256
/**
 * Any healthy disk or network transfers 20 MB per second. The transfer time at that rate does not count as slowness.
 */
const bytesPerMs = 20_000
/** The length of a sampling period. All writes of one period are combined into one sample. */
const periodMs = 1_000
const periodsKept = 3
/**
 * The fraction of a stall's length that counts as write latency. It is below 1 because even a healthy disk stalls
 * occasionally under full load.
 */
const stallShare = 1 / 4
/**
 * An idle disk is probed at this interval, and twice as often once it has been slower than `quickSyncMs`. Rarer probes
 * could all fall between the hangs of a disk that hangs for two seconds at a time.
 */
const idleMsMax = 1_000
/**
 * A disk wait of at least this length counts as a hang. If the disk hangs for two seconds, some probe waits this long.
 */
const hangMsMin = 800
/** A pause of the thread of at least this length counts as a freeze. Shorter pauses are common on a loaded machine. */
const freezeMsMin = 1_500
const quickSyncMs = 25
/**
 * The number of consecutive slow log appends after which the store considers its disk slow, without other evidence. A
 * single slow append is only a stall.
 */
const recentAppends = 2
const pausesKept = 24
const pauseRank = 8
/**
 * A timer that fires this late shows a long pause of the thread. Messages that arrive right after such a pause were
 * probably delayed by the thread, not by the network.
 */
const longPauseMs = 50

export class Health {
  /**
   * The number of consecutive ticks that the loop has not handled. This measures disk waits, because the loop waits for
   * nothing else.
   */
  private stuckTicks = 0
  private timerMs: number | undefined
  private readonly pauses = new Samples(pausesKept)
  private readonly syncs = new Samples(periodsKept)
  private readonly appends = new Samples(recentAppends)
  private readonly hangs = new Stalls(hangMsMin)
  private readonly freezes = new Stalls(freezeMsMin)
  private period = { endsMs: 0, sumMs: 0, sumOfSquares: 0, writes: 0, bytes: 0 }
  private lastPeriodBytes = 0
  private appendedMs = Number.NEGATIVE_INFINITY
  private readonly links = new Map<StoreId, Link>()
  private readonly config: StoreConfig

  constructor(config: StoreConfig) {
    this.config = config
  }

  /**
   * True if the store has links to other stores. An embedded or single store has none, and skips all costly
   * measurements.
   */
  get hasLinks(): boolean {
    return this.links.size > 0
  }
  /** True if the thread's timers are often late. */
  get isBusy(): boolean {
    return this.pauses.largest(pauseRank) >= longPauseMs
  }
  hasLink(storeId: StoreId): boolean {
    return this.links.has(storeId)
  }
  recentRoundTripMs(storeId: StoreId): number {
    return this.links.get(storeId)?.recentRoundTripMs ?? 0
  }
  /** The shortest disk wait among the last appends. It rises seconds earlier than the report's `syncMs`. */
  get recentAppendMs(): number {
    return this.appends.largest(recentAppends)
  }
  get diskWaitMs(): number {
    return this.stuckTicks * this.config.raftTickMs
  }

  /** The timer of the ticks has fired. */
  onTimer(nowMs: number, isLoopStuck: boolean): void {
    this.stuckTicks = isLoopStuck ? this.stuckTicks + 1 : 0
    this.pauses.add(this.overdueMs(nowMs))
    if (this.hasLinks) this.freezes.onWait(this.pauses.last, nowMs)
    this.timerMs = nowMs
    const { bytes, endsMs, sumMs, sumOfSquares, writes } = this.period
    if (nowMs < endsMs) return
    // The plain mean hides a stall among many quick writes. So also use a mean that weights each write by its duration.
    if (writes > 0) this.syncs.add(sumMs === 0 ? 0 : Math.max(sumMs / writes, (stallShare * sumOfSquares) / sumMs))
    this.lastPeriodBytes = bytes
    this.period = { endsMs: nowMs + periodMs, sumMs: 0, sumOfSquares: 0, writes: 0, bytes: 0 }
  }

  private overdueMs(nowMs: number): number {
    return this.timerMs === undefined ? 0 : Math.max(0, nowMs - this.timerMs - this.config.raftTickMs)
  }

  onAppend(startedMs: number, endedMs: number, bytes: number): void {
    this.appendedMs = endedMs
    this.period.bytes += bytes
    this.period.writes++
    const elapsedMs = endedMs - startedMs - bytes / bytesPerMs
    this.appends.add(this.stuckMsOf(elapsedMs))
    this.onWrite(elapsedMs)
  }
  onEngineWrite(elapsedMs: number): void {
    this.onWrite(elapsedMs - this.bulkMs)
  }
  private onWrite(elapsedMs: number): void {
    if (elapsedMs <= 0) return
    this.period.sumMs += elapsedMs
    this.period.sumOfSquares += elapsedMs ** 2
    if (this.stuckTicks === 0 || !this.hasLinks) return
    this.hangs.onWait(this.stuckMsOf(elapsedMs), this.timerMs ?? 0)
  }
  /**
   * Returns the part of a write's duration that is attributed to the disk: the time in which the tick timer kept firing
   * while the loop was blocked. Two ticks are added, because the timer notices the wait only at its second tick, and
   * the write ends between two ticks.
   */
  private stuckMsOf(elapsedMs: number): number {
    return this.stuckTicks === 0 ? 0 : Math.min(elapsedMs, this.diskWaitMs + 2 * this.config.raftTickMs)
  }
  private get bulkMs(): number {
    return Math.max(this.period.bytes, this.lastPeriodBytes) / bytesPerMs
  }

  /** True if the store should write something only to see how long it takes. */
  isDiskProbeDue(nowMs: number): boolean {
    return this.hasLinks && nowMs - this.appendedMs >= (this.syncs.last > quickSyncMs ? periodMs / 2 : idleMsMax)
  }

  /** Begins a round of probes, and returns the probe for each linked store. */
  nextProbes(neighbours: ReadonlySet<StoreId>, runId: number, nowMs: number) {
    for (const id of neighbours) if (!this.links.has(id)) this.links.set(id, new Link(runId))
    const probes: Array<readonly [StoreId, ReturnType<Link["nextProbe"]>]> = []
    for (const [id, link] of this.links) {
      link.isNeighbour = neighbours.has(id)
      if (link.isNeighbour || link.unaskedRounds < answeredRounds) probes.push([id, link.nextProbe(nowMs)])
      else this.links.delete(id)
    }
    return probes
  }

  onProbe(from: StoreId, probe: raft_serverpb.Probe, runId: number, nowMs: number): void {
    if (!this.links.has(from) && !probe.isAnswer && this.links.size < answeredStoresMax) {
      this.links.set(from, new Link(runId))
    }
    const pauseMs = Math.max(this.overdueMs(nowMs), this.pauses.last)
    const waitedMs = pauseMs < longPauseMs ? 0 : pauseMs + this.config.raftTickMs
    this.links.get(from)?.onProbe(probe, nowMs - waitedMs, this.bulkMs)
  }

  onLagging(regionsByStore: ReadonlyMap<StoreId, number>): void {
    for (const [id, link] of this.links) link.laggingRegions = regionsByStore.get(id) ?? 0
  }

  report(clockMs: number): metapb.HealthReport {
    const probeIntervalMs = ticksPerRound(this.config) * this.config.raftTickMs
    const nowMs = this.timerMs ?? 0
    return {
      probeIntervalMs,
      syncMs: Math.round(Math.max(this.syncs.largest(Math.ceil(periodsKept / 2)), this.hangs.repeatedMs(nowMs))),
      diskWaitMs: this.diskWaitMs,
      pauseMs: Math.round(Math.max(this.pauses.largest(pauseRank), this.freezes.repeatedMs(nowMs))),
      clockMs: Math.max(0, Math.round(clockMs)),
      links: Array.from(this.links, ([id, link]) => link.report(id, probeIntervalMs)),
      notices: []
    }
  }
}

/**
 * Returns PD's slow score for a store's disk: 1 is healthy, and at 100 PD evicts the store's leaders. A wait of 500 ms
 * gives 100, which matches TiKV's limit for one write.
 */
export const slowScoreOf = ({ diskWaitMs, syncMs }: metapb.HealthReport): number =>
  Math.max(1, Math.min(100, Math.floor(Math.max(syncMs, diskWaitMs) / 5)))
