/**
 * Turns region heartbeats into the dashboard's traffic figures: the present rate of each region, and the heat maps. The
 * header and the Traffic view both come from here, so they agree. The scheduler's decisions do not use these figures.
 *
 * The counts of a heartbeat cannot be taken as they are:
 *
 * 1. A peer also counts the writes that it applies as a follower, and reports them all when it becomes the leader. The
 *    previous leader has reported those writes already, so a leader's first heartbeat is not counted.
 * 2. The heartbeat after a split or a merge has the new key range, but its counts belong to the previous range.
 * 3. A busy region reports every two seconds, and a quiet one every ten (core: peer/traffic.ts). No heartbeat announces
 *    the end of a load, and a dead store sends none. So a rate expires when the next heartbeat is overdue.
 * 4. The first quiet heartbeat after a load mixes the load's last keys with the traffic that remains.
 */
import type { RegionStatus } from "@reefkv/scheduler"
import { copyBytes, type metapb } from "@reefkv/wire"
import type { Heat } from "../contract/dashboard.ts"
import { HeatMap, type Sample } from "./Heat.ts"

/** Keys per second from which a store reports a region every `busyIntervalMs`. */
const busyRate = 100
const busyIntervalMs = 2_000
const quietIntervalMs = 10_000
/** A heartbeat is overdue this long after it was expected. */
const graceMs = 2_000
/** A shorter time gives no usable rate. */
const measuredMsMin = 1_000
/** A time of at least this length is a whole quiet interval, even if its first heartbeat was delayed. */
const quietMsMin = quietIntervalMs - 1_000
/** A time without keys is only a pause in a small load, if the load has at most this many keys in such a time. */
const pauseKeysMax = 4
/** The heat map of the last minutes has a column for each second. */
const recentMinutes = 5
/**
 * Columns of a second are recorded only while at most this many regions are active. They cost 15 times as much as the
 * hour's columns, both to record and to read.
 */
export const recentRegionsMax = 32
/**
 * Above this number of meters, a region without traffic has none. Its next counts are then timed only in whole seconds,
 * but idle regions cost neither memory nor time.
 */
export const idleMetersMax = 1_024
/** The number of replaced regions that are remembered. A split's parent is replaced until its own heartbeat arrives. */
const replacedMax = 1_024
/** A heat map continues the rates of at most this many regions from their last heartbeat until now. */
const continuedMax = 512

/** Keys per second. */
interface Rates {
  readonly reads: number
  readonly writes: number
}

/** A region's last heartbeat, and its rates. */
interface Meter {
  /** The version of the region's epoch, which changes with its key range. */
  version: number
  startKey: Uint8Array
  endKey: Uint8Array
  leaderId: number | undefined
  term: number
  heardMs: number
  rates: Rates
  expiresMs: number
  /** The rates of the last whole quiet interval. They are assumed to continue during a bigger load, and after it. */
  quietRates: Rates
  /** The sum of both rates, without the assumption that the load has just begun. */
  averageRate: number
  /** The counts of heartbeats that together cover too short a time. */
  unmeasured: { readonly reads: number; readonly writes: number; readonly ms: number } | undefined
}

const noRates: Rates = { reads: 0, writes: 0 }
const sumOf = ({ reads, writes }: Rates): number => reads + writes
const ratesOver = (ms: number, reads: number, writes: number): Rates =>
  reads + writes === 0 ? noRates : { reads: (reads * 1_000) / ms, writes: (writes * 1_000) / ms }
/** A rate near `busyRate` falls below it in some seconds, so its next heartbeat may be a regular one. */
const isReportedOften = (rates: Rates): boolean => sumOf(rates) >= 2 * busyRate
const overdueAfter = (heardMs: number): number => heardMs + quietIntervalMs + graceMs

const hasNoTraffic = (meter: Meter): boolean =>
  meter.averageRate === 0 && meter.quietRates === noRates && meter.unmeasured === undefined

const ratesAt = (meter: Meter, nowMs: number): Rates => {
  if (nowMs < meter.expiresMs) return meter.rates
  return nowMs < overdueAfter(meter.heardMs) ? meter.quietRates : noRates
}

export class Traffic {
  private readonly meters = new Map<number, Meter>()
  private readonly replaced = new Map<number, Meter>()
  /** The regions with a rate above 0, until `takeExpired` returns them. */
  private readonly active = new Map<number, Meter>()
  private readonly hour: HeatMap
  private readonly recent: HeatMap
  /** The last time at which `recent` missed a sample, because too many regions were active. */
  private crowdedMs = Number.NEGATIVE_INFINITY
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
    this.hour = new HeatMap(nowMs)
    this.recent = new HeatMap(nowMs, { columnMs: 1_000, columnsMax: recentMinutes * 60 })
  }

  onRegion(status: RegionStatus, replacedIds: ReadonlyArray<number>, hasSameLeader = false): void {
    for (const id of replacedIds) this.retire(id)
    const { leader, region, term } = status
    if (region === undefined) return
    const known = this.meters.get(region.id) ?? this.revive(region.id)
    const isIdle = status.keysRead + status.keysWritten === 0 && (known === undefined || hasNoTraffic(known))
    if (isIdle && this.meters.size >= idleMetersMax) {
      if (known !== undefined) this.meters.delete(region.id)
      return
    }
    const nowMs = this.nowMs()
    const meter = known ?? this.create(region, status, hasSameLeader, nowMs)
    if (!isIdle) {
      // This heartbeat may give no new rate. The store is alive, so a small rate then lasts until the next heartbeat.
      meter.rates = ratesAt(meter, nowMs)
      if (!isReportedOften(meter.rates)) meter.expiresMs = Math.max(meter.expiresMs, overdueAfter(nowMs))
      if (meter.leaderId === leader?.id && meter.term === term) this.count(meter, status, nowMs)
      if (meter.rates === noRates) this.active.delete(region.id)
      else this.active.set(region.id, meter)
    }
    const version = region.regionEpoch?.version ?? 0
    if (meter.version !== version) {
      meter.version = version
      meter.startKey = copyBytes(region.startKey)
      meter.endKey = copyBytes(region.endKey)
    }
    meter.leaderId = leader?.id
    meter.term = term
    meter.heardMs = nowMs
  }

  /** Returns the status with the region's present rates. */
  withRates(status: RegionStatus): RegionStatus {
    const meter = this.active.get(status.region?.id ?? 0)
    const { reads, writes } = meter === undefined ? noRates : ratesAt(meter, this.nowMs())
    return { ...status, readKeysRate: reads, writeKeysRate: writes }
  }

  /** Returns the regions whose rates have dropped without a heartbeat, since the last call. */
  takeExpired(): ReadonlyArray<number> {
    const nowMs = this.nowMs()
    const ids: Array<number> = []
    this.active.forEach((meter, id) => {
      if (nowMs < meter.expiresMs) return
      ids.push(id)
      meter.rates = ratesAt(meter, nowMs)
      meter.expiresMs = overdueAfter(meter.heardMs)
      if (meter.rates === noRates) this.active.delete(id)
    })
    return ids
  }

  /** The time since a region's last heartbeat is filled with its present rate, so the newest column shows that rate. */
  heat(of: keyof Rates, minutes: number): Heat {
    const nowMs = this.nowMs()
    const isRecent = minutes <= recentMinutes && this.crowdedMs < nowMs - minutes * 60_000
    return (isRecent ? this.recent : this.hour).read(of, minutes, this.unreported(of, nowMs))
  }

  /**
   * Estimates the keys since each region's last heartbeat. Above `continuedMax` regions, a small estimate is carried
   * over to the next region, until their sum is large enough. That keeps the total, and every large estimate in place.
   */
  private unreported(of: keyof Rates, toMs: number): Array<Sample> {
    const rateOf = (meter: Meter): number => (meter.heardMs < toMs ? ratesAt(meter, toMs)[of] : 0)
    let rateMin = 0
    if (this.active.size > continuedMax)
      for (const meter of this.active.values()) rateMin += rateOf(meter) / continuedMax
    const samples: Array<Sample> = []
    let carried = 0
    for (const meter of this.active.values()) {
      let rate = rateOf(meter)
      if (rate === 0) continue
      if (rate < rateMin) {
        carried += rate
        if (carried < rateMin) continue
        rate = carried
        carried = 0
      }
      const { endKey, heardMs: fromMs, startKey } = meter
      samples.push({ startKey, endKey, fromMs, toMs, ...noRates, [of]: (rate * (toMs - fromMs)) / 1_000 })
    }
    return samples
  }

  private count(meter: Meter, status: RegionStatus, nowMs: number): void {
    const { intervalSeconds, keysRead: reads, keysWritten: writes } = status
    // The store's interval has only whole seconds. The time between two arrivals is finer, unless a heartbeat was
    // delayed or lost.
    const ms = Math.min(
      Math.max(nowMs - meter.heardMs, (intervalSeconds - 1) * 1_000, 0),
      (intervalSeconds + 1) * 1_000
    )
    const change = changeIn(ms, reads + writes, meter.averageRate)
    if (change === undefined) {
      this.record(meter, nowMs - ms, nowMs, reads, writes)
      if (measure(meter, reads, writes, ms, nowMs)) meter.averageRate = sumOf(meter.rates)
      return
    }
    const steadyReads = Math.min(reads, (meter.quietRates.reads * ms) / 1_000)
    const steadyWrites = Math.min(writes, (meter.quietRates.writes * ms) / 1_000)
    const [burstReads, burstWrites] = [reads - steadyReads, writes - steadyWrites]
    const burstFromMs = nowMs - (change === "began" ? busyIntervalMs : ms)
    this.record(meter, nowMs - ms, nowMs, steadyReads, steadyWrites)
    this.record(meter, burstFromMs, burstFromMs + busyIntervalMs, burstReads, burstWrites)
    meter.unmeasured = undefined
    if (change === "ended") {
      measure(meter, steadyReads, steadyWrites, ms, nowMs)
      meter.averageRate = sumOf(meter.rates)
    } else {
      const share = busyIntervalMs / ms
      measure(meter, burstReads + steadyReads * share, burstWrites + steadyWrites * share, busyIntervalMs, nowMs)
      meter.averageRate = ((reads + writes) * 1_000) / ms
    }
  }

  private record({ endKey, startKey }: Meter, fromMs: number, toMs: number, reads: number, writes: number): void {
    if (reads + writes === 0) return
    const sample = { startKey, endKey, fromMs, toMs, reads, writes }
    this.hour.add(sample)
    if (this.active.size <= recentRegionsMax) this.recent.add(sample)
    else this.crowdedMs = Math.max(this.crowdedMs, toMs)
  }

  private retire(id: number): void {
    const meter = this.meters.get(id)
    if (meter === undefined) return
    this.meters.delete(id)
    this.active.delete(id)
    this.replaced.set(id, meter)
    if (this.replaced.size > replacedMax) this.replaced.delete(this.replaced.keys().next().value!)
  }

  private revive(id: number): Meter | undefined {
    const meter = this.replaced.get(id)
    if (meter === undefined) return undefined
    this.replaced.delete(id)
    this.meters.set(id, meter)
    return meter
  }

  /** The meter describes the heartbeat before `status`, as far as that is known. */
  private create(region: metapb.Region, status: RegionStatus, hasSameLeader: boolean, nowMs: number): Meter {
    const meter: Meter = {
      version: region.regionEpoch?.version ?? 0,
      startKey: copyBytes(region.startKey),
      endKey: copyBytes(region.endKey),
      leaderId: status.leader?.id,
      term: hasSameLeader ? status.term : -1,
      heardMs: nowMs - status.intervalSeconds * 1_000,
      rates: noRates,
      expiresMs: 0,
      quietRates: noRates,
      averageRate: 0,
      unmeasured: undefined
    }
    this.meters.set(region.id, meter)
    return meter
  }
}

/**
 * Detects a load that began at the end of a quiet interval, or ended at its start. In both cases an average would
 * spread the load over the whole interval. Longer intervals, such as TiKV's, say nothing about the time of a load.
 */
const changeIn = (ms: number, keys: number, rateBefore: number): "began" | "ended" | undefined => {
  const overdueMs = busyIntervalMs + graceMs
  if (ms <= overdueMs || ms > quietIntervalMs + graceMs) return undefined
  const rate = (keys * 1_000) / ms
  if (rateBefore < busyRate) return rate >= Math.max(busyRate, 2 * rateBefore) ? "began" : undefined
  // The earlier load would have reached this count in under half a second. It is more likely that a small load ran for
  // the whole interval, so the average is right.
  if (rate < busyRate && keys < rateBefore / 2) return undefined
  return keys <= (rateBefore * Math.min(overdueMs, ms / 2)) / 1_000 ? "ended" : undefined
}

/** Sets the meter's rates. Returns false if the time is too short for that; the counts then wait for the next call. */
const measure = (meter: Meter, newReads: number, newWrites: number, newMs: number, nowMs: number): boolean => {
  // The keys of a short time are left out if a usable time follows, or a burst would be shown seconds after its end.
  if (newMs >= measuredMsMin && sumOf(meter.unmeasured ?? noRates) > 0) meter.unmeasured = undefined
  const reads = newReads + (meter.unmeasured?.reads ?? 0)
  const writes = newWrites + (meter.unmeasured?.writes ?? 0)
  const ms = newMs + (meter.unmeasured?.ms ?? 0)
  const expectedKeys = (sumOf(meter.rates) * ms) / 1_000
  const isPause = reads + writes === 0 && ms < quietMsMin && expectedKeys > 0 && expectedKeys <= pauseKeysMax
  meter.unmeasured = ms < measuredMsMin || isPause ? { reads, writes, ms } : undefined
  if (meter.unmeasured !== undefined) return false
  meter.rates = ratesOver(ms, reads, writes)
  meter.expiresMs = nowMs + Math.max(ms, isReportedOften(meter.rates) ? busyIntervalMs : quietIntervalMs) + graceMs
  const isQuiet = ms >= quietMsMin && sumOf(meter.rates) < busyRate
  if (isQuiet || sumOf(meter.rates) < sumOf(meter.quietRates)) meter.quietRates = meter.rates
  return true
}
