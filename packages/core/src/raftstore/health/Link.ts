/**
 * What this store sees of one other store. Each keep-alive message carries a probe, which repeats the send time of the
 * last probe in the other direction, as NTP does. That needs no further message and no common clock, and it tells the
 * directions apart:
 *
 * - No probe arrives: the path from the other store is cut, or that store has stopped.
 * - Probes arrive, but repeat an old time: the path to the other store is cut.
 *
 * Silence is counted in this store's own rounds, so a pause of this process does not count as silence of the other
 * store.
 */
import type { metapb, raft_serverpb, StoreId } from "@reefkv/wire"
import { Samples } from "./Samples.ts"

const roundTripsKept = 16
/** TCP retransmits a lost packet, so over TCP packet loss shows as some probes arriving late. */
const roundTripRank = 4
const recentRoundTrips = 8
const recentRank = 3
const lossesKept = 32
/** This many consecutive probes are not lost by chance. The link was down, which `unheardMs` has already reported. */
const outageProbes = 6
/**
 * An outage within this many probes of the previous one counts as packet loss, because each outage alone may be too
 * short for the scheduler's verdict.
 */
const repeatedOutageProbes = 60

export class Link {
  /** False if this store only answers the probes of the other one, because it has no region in common with it. */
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

  /** Begins a round. */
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

  /** `bulkMs`: how long the store's own data may have delayed the probe on a good network. */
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

  /** Rises sooner than the round-trip time in `report`, but is less reliable. */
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
