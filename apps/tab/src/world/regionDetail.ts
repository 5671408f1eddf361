/** What the region panel asks for: what the leader of a region knows, read from its memory without a request. */
import type { RegionDetail } from "@reefkv/server"
import { regionRow } from "@reefkv/server"
import { decodeStoredLock } from "@reefkv/storage/testing"
import { boundText, keyText } from "@reefkv/wire"
import { Effect } from "effect"
import type { Lab } from "./Lab.ts"

const leadersMax = 50
const locksMax = 100

export const regionDetail = ({ cluster, observer }: Lab, regionId: number): RegionDetail | undefined => {
  const { service } = cluster.scheduler
  const known = service === undefined ? [] : Effect.runSync(service.regions)
  const status = known.find(({ region }) => region?.id === regionId)
  if (status === undefined) return undefined
  const leader = cluster.leaderOf(regionId)
  const running = leader?.store.running
  return {
    region: regionRow(status),
    lastIndex: leader?.status.lastIndex ?? 0,
    commitIndex: leader?.status.commitIndex ?? 0,
    appliedIndex: leader?.status.appliedIndex ?? 0,
    progress: running?.router.progress(regionId) ?? [],
    leaders: observer.events
      .filter((event) => event.type === "LeaderElected" && event.regionId === regionId)
      .slice(-leadersMax)
      .reverse()
      .map(({ atMs, storeId, term = 0 }) => ({ storeId, term, sinceMs: atMs })),
    locks: running === undefined || leader === undefined ? [] : locksOf(running.engine.latest, leader.status.region)
  }
}

type View = NonNullable<Lab["cluster"]["stores"][number]["running"]>["engine"]["latest"]

const locksOf = (
  view: View,
  { endKey, startKey }: { readonly startKey: Uint8Array; readonly endKey: Uint8Array }
): RegionDetail["locks"] => {
  const found: Array<RegionDetail["locks"][number]> = []
  view.scan("lock", { start: startKey, end: endKey, limit: locksMax }, (key, value) => {
    const stored = decodeStoredLock(value)
    for (const lock of stored.type === "shared" ? stored.locks : [stored]) {
      const { primary, startTs, ttlMs, type } = lock
      found.push({ key: boundText(key), primary: keyText(primary), startTs: String(startTs), ttlMs, type, waiting: 0 })
    }
  })
  return found
}
