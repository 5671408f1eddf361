/**
 * Measures the link between this store and one remote store. Each keep-alive message carries a probe, which echoes the
 * send time of the last probe received, as NTP does. That needs no extra message and no common clock, and it shows
 * which direction has failed:
 *
 * - No probe arrives: the path from the remote store is cut, or that store has stopped.
 * - Probes arrive, but echo an old time: the path to the remote store is cut.
 *
 * Silence is counted in this store's own probe rounds, so a pause of this process is not blamed on the remote store.
 */
import type { metapb, raft_serverpb, StoreId } from "@reefkv/wire"
import { Samples } from "./Samples.ts"

const roundTripsKept = 16
/**
 * The report uses the n-th largest round trip instead of the median. TCP retransmits lost packets, so packet loss shows
 * only as a few late probes.
 */
const roundTripRank = 4
const recentRoundTrips = 8
const recentRank = 3
const lossesKept = 32
/** Losing this many consecutive probes counts as an outage instead of packet loss. `unheardMs` reports outages. */
const outageProbes = 6
/**
 * An outage within this many probes of the previous one counts as packet loss, because each outage alone may be too
 * short for the scheduler's verdict.
 */
const repeatedOutageProbes = 60

export class Link {
  /** True if the two stores have a region in common. Otherwise this store only answers the remote store's probes. */
  isNeighbour = false
  /** Rounds since the last probe that asked for an answer. */
  unaskedRounds = 0
  laggingRegions = 0
  private sequence = 0
  private unheardRounds = 0
  private unconfirmedRounds = 0
  private last: { readonly probe: raft_serverpb.Probe; readonly arrivedMs: number } | undefined
  private confirmedMs = -1
  /** The number of the first probe after the last outage. */
  private outageSequence = Number.NEGATIVE_INFINITY
  private roundTrips = new Samples(roundTripsKept)
  /** 1 for each lost probe, 0 for each that has arrived. */
  private losses = new Samples(lossesKept)
  private readonly runId: number

  constructor(runId: number) {
    this.runId = runId
  }

  /** Begins a probe round, and returns the probe to send. */
  nextProbe(nowMs: number): Omit<raft_serverpb.Probe, "delayMs" | "hashMethod"> {
    if (this.unheardRounds === 0 && this.last !== undefined) this.unconfirmedRounds++
    this.unheardRounds++
    this.unaskedRounds++
    const { last } = this
    return {
      runId: this.runId,
      sequence: ++this.sequence,
      sentMs: Math.round(nowMs),
      echoRunId: last?.probe.runId ?? 0,
      echoSentMs: last?.probe.sentMs ?? 0,
      echoHeldMs: last === undefined ? 0 : Math.max(0, Math.round(nowMs - last.arrivedMs)),
      isAnswer: !this.isNeighbour
    }
  }

  /**
   * Records a received probe. `bulkMs` is how long this store's own traffic may have delayed it on a healthy network.
   */
  onProbe(probe: raft_serverpb.Probe, arrivedMs: number, bulkMs: number): void {
    const before = this.last?.probe
    if (before?.runId === probe.runId) {
      if (probe.sentMs <= before.sentMs) return
      const lost = probe.sequence - before.sequence - 1
      const isCounted = lost < outageProbes || probe.sequence - this.outageSequence < repeatedOutageProbes
      if (isCounted) for (let count = 0; count < Math.min(lost, outageProbes); count++) this.losses.add(1)
      if (lost >= outageProbes) this.outageSequence = probe.sequence
    } else {
      this.roundTrips = new Samples(roundTripsKept)
      this.losses = new Samples(lossesKept)
      this.unconfirmedRounds = 0
      this.outageSequence = Number.NEGATIVE_INFINITY
    }
    this.losses.add(0)
    this.last = { probe, arrivedMs }
    this.unheardRounds = 0
    if (!probe.isAnswer) this.unaskedRounds = 0
    if (probe.echoRunId !== this.runId) return
    if (probe.echoSentMs > this.confirmedMs) {
      this.confirmedMs = probe.echoSentMs
      this.unconfirmedRounds = 0
    }
    this.roundTrips.add(arrivedMs - probe.echoSentMs - probe.echoHeldMs - bulkMs)
  }

  /** The round-trip time over the last few probes. It rises sooner than the value in `report`, but is less reliable. */
  get recentRoundTripMs(): number {
    return this.roundTrips.largest(recentRank, recentRoundTrips)
  }

  report(storeId: StoreId, intervalMs: number): metapb.LinkReport {
    const { losses, roundTrips } = this
    return {
      storeId,
      unheardMs: Math.max(0, this.unheardRounds - 1) * intervalMs,
      unconfirmedMs: Math.max(0, this.unconfirmedRounds - 1) * intervalMs,
      roundTripMs: roundTrips.count === 0 ? 0 : Math.max(1, Math.round(roundTrips.largest(roundTripRank))),
      lostPercent: Math.round((100 * losses.sum) / lossesKept),
      laggingRegions: this.laggingRegions
    }
  }
}
