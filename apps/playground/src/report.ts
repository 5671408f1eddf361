/** The report at the end: where the replicas are, how fast the data was loaded, and whether every key was read back. */

import type { RawClientService, RegionDescription } from "@reefkv/client"
import { votersAmong } from "@reefkv/scheduler"
import { counted, metapb } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import type { LoadResult, ReadBackResult } from "./load.ts"

/** How long to wait for the scheduler to place all replicas; after that the report shows the current state. */
const settleTimeoutMs = 30_000
/** After a load each change of a region restarts that timeout, up to this limit. */
const settleMsMax = 180_000
const settlePollMs = 200

export interface Placement {
  readonly regions: ReadonlyArray<RegionDescription>
  readonly stores: ReadonlyArray<metapb.Store>
  readonly settled: boolean
}

/** True if every region has a leader and `replicas` replicas, with the right number of voters among them. */
const isSettled = (regions: ReadonlyArray<RegionDescription>, replicas: number): boolean =>
  regions.every(
    (region) =>
      region.leader !== undefined &&
      region.peers.length === replicas &&
      region.peers.filter((peer) => peer.role === metapb.PeerRole.Voter).length === votersAmong(replicas)
  )

/** Waits until every region has its replicas. Answers false when the time-out is over and some are missing. */
export const awaitReplicas = Effect.fnUntraced(function* (client: RawClientService, replicas: number) {
  const giveUpMs = (yield* Clock.currentTimeMillis) + settleTimeoutMs
  for (;;) {
    const regions = yield* client.regions()
    if (regions.length > 0 && isSettled(regions, replicas)) return true
    if ((yield* Clock.currentTimeMillis) >= giveUpMs) return false
    yield* Effect.sleep(settlePollMs)
  }
})

/** No region may change for this long. That is several split checks, since the last one follows the last write. */
const stableMs = 1_000

/** Changes when a region splits or a replica is moved. */
const shapeOf = (regions: ReadonlyArray<RegionDescription>): string =>
  regions.map(({ id, epoch }) => `${id}/${epoch.version}/${epoch.confVer}`).join(" ")

/** Waits until no region splits and no replica is moved, or until the timeout. */
export const settle = Effect.fnUntraced(function* (client: RawClientService, replicas: number) {
  const startMs = yield* Clock.currentTimeMillis
  let giveUpMs = startMs + settleTimeoutMs
  let shape = ""
  let stableSinceMs = 0
  for (;;) {
    const regions = yield* client.regions()
    const nowMs = yield* Clock.currentTimeMillis
    const present = shapeOf(regions)
    if (present !== shape) giveUpMs = Math.min(nowMs + settleTimeoutMs, startMs + settleMsMax)
    if (present !== shape || !isSettled(regions, replicas)) stableSinceMs = nowMs
    shape = present
    const settled = nowMs - stableSinceMs >= stableMs
    if (settled || nowMs >= giveUpMs) {
      const placement: Placement = { regions, stores: yield* client.stores(), settled }
      return placement
    }
    yield* Effect.sleep(settlePollMs)
  }
})

const table = (header: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>): Array<string> => {
  const widths = header.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]!.length)))
  const line = (cells: ReadonlyArray<string>) =>
    `  ${cells.map((cell, column) => cell.padEnd(widths[column]!)).join("  ")}`.trimEnd()
  return [line(header), line(widths.map((width) => "-".repeat(width))), ...rows.map(line)]
}

const mebibytes = (bytes: number): string => `${(bytes / 1024 / 1024).toFixed(1)} MiB`
const rate = ({ keys, elapsedMs }: LoadResult): string => `${Math.round((keys * 1000) / Math.max(1, elapsedMs))} keys/s`

export const placementLines = ({ regions, stores, settled }: Placement): Array<string> => [
  `${counted(regions.length, "region")} on ${counted(stores.length, "store")}${settled ? "" : " (replicas are still being moved)"}`,
  ...table(
    ["store", "address", "status address", "leaders", "peers"],
    [...stores]
      .sort((a, b) => a.id - b.id)
      .map((store) => [
        String(store.id),
        store.address,
        store.statusAddress,
        String(regions.filter(({ leader }) => leader?.storeId === store.id).length),
        String(regions.filter(({ peers }) => peers.some(({ storeId }) => storeId === store.id)).length)
      ])
  )
]

export const loadLines = (load: LoadResult, back: ReadBackResult): Array<string> => [
  `loaded    ${counted(load.keys, "key")}, ${mebibytes(load.bytes)}, in ${(load.elapsedMs / 1000).toFixed(1)} s (${rate(load)})`,
  `read back ${counted(back.keys, "key")} in ${(back.elapsedMs / 1000).toFixed(1)} s (${rate(back)}): ${
    back.missing + back.different === 0
      ? "every value is as it was written"
      : `${back.missing} MISSING, ${back.different} DIFFERENT`
  }`
]
