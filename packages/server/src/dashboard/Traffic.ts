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
 */
import type { RegionStatus } from "@reefkv/scheduler"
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
/** The heat map of the last minutes has a column for each second. */
const recentMinutes = 5
/** The number of replaced regions that are remembered. A split's parent is replaced until its own heartbeat arrives. */
const replacedMax = 1_024
/** A heat map continues the rates of at most this many regions, the busiest, from their last heartbeat until now. */
const continuedMax = 1_024

/** A region's last heartbeat, and its rates in keys per second. */
interface Meter {
  startKey: Uint8Array
  endKey: Uint8Array
  leaderId: number | undefined
  term: number
  heardMs: number
  readRate: number
  writeRate: number
  expiresMs: number
  /** The sum of both rates, without the assumption that the load has just begun. */
  averageRate: number
  /** The counts of heartbeats that together cover less than `measuredMsMin`. */
  unmeasured: { readonly reads: number; readonly writes: number; readonly ms: number } | undefined
}

const rateOf = (meter: Meter): number => meter.readRate + meter.writeRate

export class Traffic {
  private readonly meters = new Map<number, Meter>()
  private readonly replaced = new Map<number, Meter>()
  /** The regions with a rate above 0, until `takeExpired` returns them. */
  private readonly active = new Map<number, Meter>()
  private readonly hour: HeatMap
  private readonly recent: HeatMap
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
    this.hour = new HeatMap(nowMs)
    this.recent = new HeatMap(nowMs, { columnMs: 1_000, columnsMax: recentMinutes * 60 })
  }

  onRegion(status: RegionStatus, replacedIds: ReadonlyArray<number>): void {
    for (const id of replacedIds) this.retire(id)
    if (status.region === undefined) return
    const { endKey, id, startKey } = status.region
    const meter = this.meters.get(id) ?? this.revive(id)
    const nowMs = this.nowMs()
    const isIdle = status.keysRead + status.keysWritten + rateOf(meter) === 0 && meter.unmeasured === undefined
    if (!isIdle && meter.leaderId === status.leader?.id && meter.term === status.term) this.count(meter, status, nowMs)
    meter.startKey = startKey
    meter.endKey = endKey
    meter.leaderId = status.leader?.id
    meter.term = status.term
    meter.heardMs = nowMs
    if (rateOf(meter) > 0) this.active.set(id, meter)
    else if (!isIdle) this.active.delete(id)
  }

  /** Returns the status with the region's present rates. */
  withRates(status: RegionStatus): RegionStatus {
    const meter = this.active.get(status.region?.id ?? 0)
    const isValid = meter !== undefined && this.nowMs() < meter.expiresMs
    return { ...status, readKeysRate: isValid ? meter.readRate : 0, writeKeysRate: isValid ? meter.writeRate : 0 }
  }

  /** Returns the regions whose rates have dropped to 0 without a heartbeat, since the last call. */
  takeExpired(): ReadonlyArray<number> {
    const nowMs = this.nowMs()
    const ids = [...this.active].flatMap(([id, { expiresMs }]) => (nowMs < expiresMs ? [] : id))
    for (const id of ids) this.active.delete(id)
    return ids
  }

  /** The time since a region's last heartbeat is filled with its present rate, so the newest column shows that rate. */
  heat(of: "reads" | "writes", minutes: number): Heat {
    const toMs = this.nowMs()
    const unreported = [...this.active.values()]
      .filter(({ expiresMs, heardMs }) => heardMs < toMs && toMs < expiresMs)
      .sort((a, b) => rateOf(b) - rateOf(a))
      .slice(0, continuedMax)
      .map(({ endKey, heardMs: fromMs, readRate, startKey, writeRate }): Sample => {
        const seconds = (toMs - fromMs) / 1_000
        return { startKey, endKey, fromMs, toMs, reads: readRate * seconds, writes: writeRate * seconds }
      })
    return (minutes <= recentMinutes ? this.recent : this.hour).read(of, minutes, unreported)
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
    const busyMs = change === undefined ? ms : busyIntervalMs
    if (reads + writes > 0) {
      const fromMs = nowMs - (change === "began" ? busyMs : ms)
      const sample = { startKey: meter.startKey, endKey: meter.endKey, fromMs, toMs: fromMs + busyMs, reads, writes }
      this.hour.add(sample)
      this.recent.add(sample)
    }
    if (change === "ended") measure(meter, 0, 0, ms, nowMs)
    else measure(meter, reads, writes, busyMs, nowMs)
    meter.averageRate = rateOf(meter) * (change === "began" ? busyMs / ms : 1)
  }

  private retire(id: number): void {
    const meter = this.meters.get(id)
    if (meter === undefined) return
    this.meters.delete(id)
    this.active.delete(id)
    this.replaced.set(id, meter)
    if (this.replaced.size > replacedMax) this.replaced.delete(this.replaced.keys().next().value!)
  }

  private revive(id: number): Meter {
    const meter = this.replaced.get(id) ?? {
      startKey: noKey,
      endKey: noKey,
      leaderId: undefined,
      term: -1,
      heardMs: 0,
      readRate: 0,
      writeRate: 0,
      expiresMs: 0,
      averageRate: 0,
      unmeasured: undefined
    }
    this.replaced.delete(id)
    this.meters.set(id, meter)
    return meter
  }
}

const noKey = new Uint8Array(0)

/**
 * Detects a load that began at the end of a quiet interval, or ended at its start. In both cases an average would
 * spread the load over the whole interval. Longer intervals, such as TiKV's, say nothing about the time of a load.
 */
const changeIn = (ms: number, keys: number, rateBefore: number): "began" | "ended" | undefined => {
  const overdueMs = busyIntervalMs + graceMs
  if (ms <= overdueMs || ms > quietIntervalMs + graceMs) return undefined
  if (rateBefore < busyRate) return keys >= (busyRate * ms) / 1_000 ? "began" : undefined
  return keys <= (rateBefore * Math.min(overdueMs, ms / 2)) / 1_000 ? "ended" : undefined
}

const measure = (meter: Meter, newReads: number, newWrites: number, newMs: number, nowMs: number): void => {
  const reads = newReads + (meter.unmeasured?.reads ?? 0)
  const writes = newWrites + (meter.unmeasured?.writes ?? 0)
  const ms = newMs + (meter.unmeasured?.ms ?? 0)
  meter.unmeasured = ms < measuredMsMin ? { reads, writes, ms } : undefined
  if (meter.unmeasured !== undefined) return
  meter.readRate = (reads * 1_000) / ms
  meter.writeRate = (writes * 1_000) / ms
  meter.expiresMs = nowMs + Math.max(ms, rateOf(meter) < busyRate ? quietIntervalMs : busyIntervalMs) + graceMs
}
