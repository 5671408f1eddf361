/** `GET /dashboard/api/region/:id`: what the region's leader knows, from its status port. */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect, Schema } from "effect"
import type { EventRow, RegionDetail } from "../contract/dashboard.ts"
import { refuse } from "../port/Routes.ts"
import { regionRow } from "./rows.ts"
import { storeJson } from "./storeJson.ts"
import type { Traffic } from "./Traffic.ts"

const leadersMax = 50

const LeaderView = Schema.Struct({
  last_index: Schema.Number,
  commit_index: Schema.Number,
  applied_index: Schema.Number,
  progress: Schema.Array(
    Schema.Struct({
      peer_id: Schema.Number,
      store_id: Schema.Number,
      match_index: Schema.Number,
      state: Schema.String
    })
  )
})
const Locks = Schema.Array(
  Schema.Struct({
    key: Schema.String,
    primary: Schema.String,
    startTs: Schema.String,
    ttlMs: Schema.Number,
    type: Schema.String,
    waiting: Schema.Number
  })
)

/** The stores that led the region, as far as the events go back. */
const leadersOf = (regionId: number, events: ReadonlyArray<EventRow>): RegionDetail["leaders"] =>
  events
    .filter((event) => event.type === "LeaderElected" && event.regionId === regionId)
    .slice(-leadersMax)
    .reverse()
    .map(({ atMs, storeId, term = 0 }) => ({ storeId, term, sinceMs: atMs }))

export const regionDetail = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  traffic: Traffic,
  events: ReadonlyArray<EventRow>,
  regionId: number
) {
  const status = yield* scheduler.region(regionId)
  if (status === undefined) return yield* refuse(404, `there is no region ${regionId}`)
  const stores = yield* scheduler.stores
  const address = stores.find(({ store }) => store.id === status.leader?.storeId)?.store.statusAddress ?? ""
  const [leader, locks] = yield* Effect.all(
    [storeJson(address, `/region/${regionId}`, LeaderView), storeJson(address, `/region/${regionId}/locks`, Locks)],
    { concurrency: 2 }
  )
  const detail: RegionDetail = {
    region: regionRow(traffic.withRates(status)),
    lastIndex: leader?.last_index ?? 0,
    commitIndex: leader?.commit_index ?? 0,
    appliedIndex: leader?.applied_index ?? 0,
    progress: (leader?.progress ?? []).map((peer) => ({
      peerId: peer.peer_id,
      storeId: peer.store_id,
      matchIndex: peer.match_index,
      state: peer.state
    })),
    leaders: leadersOf(regionId, events),
    areLocksUnknown: locks === undefined,
    locks: locks ?? []
  }
  return detail
})
