/**
 * A region that gets no more writes must not stay above its size limit, if it can be split. The size is counted from the
 * leader's rows, because a wrong or forgotten estimate is what this check looks for.
 */
import { userKeyOf } from "@reefkv/core"
import { allFamilies } from "@reefkv/engine"
import type { Cluster, RunningStore } from "@reefkv/sim"
import { compareBytes, equalBytes, formatRegion, type metapb } from "@reefkv/wire"
import { unlessUnreadable } from "./Leftovers.ts"

const families = allFamilies.filter((cf) => cf !== "raft")

/** Describes the first region that should be split; undefined if there is none. */
export const whyOversized = (cluster: Cluster): string | undefined => {
  for (const { id } of cluster.knownRegions()) {
    const leader = cluster.leaderOf(id)
    const running = leader?.store.running
    if (leader === undefined || running === undefined) continue
    const why = unlessUnreadable(() => whyToSplit(running, leader.status.region, cluster.options.apiVersion === "DUAL"))
    if (why !== undefined) return why
  }
  return undefined
}

const whyToSplit = ({ engine, handle }: RunningStore, region: metapb.Region, isDual: boolean): string | undefined => {
  const { regionMaxBytes, regionMaxKeys, regionSplitBytes, regionSplitKeys } = handle.config
  const range = { start: region.startKey, end: region.endKey, limit: Number.MAX_SAFE_INTEGER }
  const rows: Array<{ readonly key: Uint8Array; readonly bytes: number }> = []
  for (const cf of families) {
    engine.latest.scan(
      cf,
      range,
      (key, value) => void rows.push({ key: key.slice(), bytes: key.length + value.length })
    )
  }
  const bytesOf = (some: typeof rows): number => some.reduce((sum, { bytes }) => sum + bytes, 0)
  if (bytesOf(rows) <= regionMaxBytes && rows.length <= regionMaxKeys) return undefined
  // A split needs a full first piece, and keeps all versions of a user key together.
  const last = userKeyOf(rows.reduce((a, b) => (compareBytes(a.key, b.key) < 0 ? b : a)).key, isDual)
  const before = rows.filter(({ key }) => !equalBytes(userKeyOf(key, isDual), last))
  if (bytesOf(before) < regionSplitBytes && before.length < regionSplitKeys) return undefined
  return `${formatRegion(region)} has ${bytesOf(rows)} bytes in ${rows.length} rows, and is not split`
}
