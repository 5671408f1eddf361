/**
 * Metrics of each store's health: the faults that the scheduler has diagnosed, and the measurements behind the
 * diagnosis.
 */
import type { StoreStatus } from "@reefkv/scheduler"
import { runningFaultKinds } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { type Family, gauge } from "../../monitoring/prometheus.ts"

export const healthMetrics = (all: ReadonlyArray<StoreStatus>): ReadonlyArray<Family> => {
  const stores = all.filter(({ store }) => store.state !== metapb.StoreState.Tombstone)
  const labelsOf = ({ store }: StoreStatus) => ({ address: store.address, store: store.id })
  const measured = (msOf: (report: metapb.HealthReport) => number) =>
    stores.flatMap((status) => {
      const report = status.liveness === "alive" ? status.stats?.health : undefined
      return report === undefined ? [] : [{ labels: labelsOf(status), value: msOf(report) / 1_000 }]
    })
  return [
    gauge(
      "reefkv_store_fault",
      "1 if `ctl status` names the store for this kind of fault.",
      stores.flatMap((status) =>
        runningFaultKinds.map((kind) => ({
          labels: { ...labelsOf(status), kind },
          value: Number(status.fault === kind)
        }))
      )
    ),
    gauge(
      "reefkv_store_avoided",
      "1 while the store gets no leaders, because it has a fault or had one recently.",
      stores.map((status) => ({ labels: labelsOf(status), value: Number(status.isAvoided === true) }))
    ),
    gauge(
      "reefkv_store_disk_write_seconds",
      "The typical time of a write to the store's disk, or the time for which a write has been hanging.",
      measured(({ diskWaitMs, syncMs }) => Math.max(diskWaitMs, syncMs))
    ),
    gauge(
      "reefkv_store_round_trip_seconds",
      "The round-trip time of the store's slowest link to another store.",
      measured(({ links }) => Math.max(0, ...links.map(({ roundTripMs }) => roundTripMs)))
    )
  ]
}
