/**
 * The cluster as the page knows it: `applyMessage` makes the next state from the last one and a message of the server. Pure;
 * unchanged lists keep their identity, so that what is drawn from them is drawn again only after a change.
 */
import type { ClusterChange, ClusterState, EventRow, LiveMessage, RegionRow, StoreRow } from "@reefkv/server"
import { firstOfEach } from "./firstOfEach.ts"
import { compareKeys, holds } from "./keyText.ts"

/** Each topic has this bound, so that thousands of transactions or size checks do not displace the last split. */
export const EVENTS_OF_TOPIC_MAX = 600

/** A change before the first state is ignored: there is nothing that it could change. */
export const applyMessage = (state: ClusterState | undefined, message: LiveMessage): ClusterState | undefined => {
  if (message.type === "state") return { ...message.state, events: keepNewest(message.state.events) }
  return state === undefined ? undefined : applyChange(state, message.change)
}

const applyChange = (state: ClusterState, change: ClusterChange): ClusterState => ({
  ...state,
  nowMs: change.nowMs,
  problems: change.problems ?? state.problems,
  replication: change.replication === undefined ? (state.replication ?? null) : change.replication,
  stores: change.stores ?? state.stores,
  members: change.members ?? state.members ?? [],
  backups: change.backups ?? state.backups ?? [],
  operators: change.operators ?? state.operators,
  schedulers: change.schedulers ?? state.schedulers,
  regions: changeRegions(state.regions, change.regions ?? [], change.removedRegionIds ?? []),
  events: change.events === undefined ? state.events : keepNewest(addNewer(state.events, change.events))
})

/** After a reconnection the server may repeat events. */
const addNewer = (known: ReadonlyArray<EventRow>, more: ReadonlyArray<EventRow>): ReadonlyArray<EventRow> => {
  const last = known.at(-1)?.id ?? -1
  return known.concat(more.filter((event) => event.id > last))
}

const keepNewest = (events: ReadonlyArray<EventRow>): ReadonlyArray<EventRow> => {
  if (events.length <= EVENTS_OF_TOPIC_MAX) return events
  const kept = firstOfEach(events.toReversed(), EVENTS_OF_TOPIC_MAX, (event) =>
    event.transaction ? "transaction" : event.topic
  )
  return kept.length === events.length ? events : kept.toReversed()
}

/** Regions whose start did not change stay where they are; the others are inserted in key order. */
const changeRegions = (
  regions: ReadonlyArray<RegionRow>,
  changed: ReadonlyArray<RegionRow>,
  removedIds: ReadonlyArray<number>
): ReadonlyArray<RegionRow> => {
  if (changed.length === 0 && removedIds.length === 0) return regions
  const removed = new Set(removedIds)
  const changes = new Map(changed.map((region) => [region.id, region]))
  const kept: Array<RegionRow> = []
  for (const region of regions) {
    if (removed.has(region.id)) continue
    const change = changes.get(region.id)
    if (change !== undefined && orderOf(change) !== orderOf(region)) continue
    kept.push(change ?? region)
    changes.delete(region.id)
  }
  return changes.size === 0 ? kept : place(kept, changes.values())
}

const place = (kept: Array<RegionRow>, moved: Iterable<RegionRow>): ReadonlyArray<RegionRow> => {
  for (const region of moved) {
    let low = 0
    let high = kept.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareKeys(orderOf(kept[middle]!), orderOf(region)) < 0) low = middle + 1
      else high = middle
    }
    kept.splice(low, 0, region)
  }
  return kept
}

const orderOf = (region: RegionRow): string => region.order ?? region.start

const indexes = new WeakMap<ReadonlyArray<RegionRow>, Map<number, number>>()

/** The position of a region in key order, or -1. */
export const positionOf = (regions: ReadonlyArray<RegionRow>, id: number): number => {
  // Many browsers still lack `getOrInsertComputed`.
  const index = indexes.get(regions) ?? new Map(regions.map((region, at) => [region.id, at]))
  indexes.set(regions, index)
  return index.get(id) ?? -1
}

/** The position of the region that holds a key, or -1. */
export const positionOfKey = (regions: ReadonlyArray<RegionRow>, key: string): number =>
  regions.findIndex((region) => holds(region, key))

/** The stores without those that were removed for good. */
export const membersOf = (stores: ReadonlyArray<StoreRow>): ReadonlyArray<StoreRow> =>
  stores.filter((store) => store.state !== "tombstone")
