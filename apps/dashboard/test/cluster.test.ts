import { describe, expect, test } from "bun:test"
import type { ClusterState, EventRow, RegionRow } from "@reefkv/server"
import { asSeen } from "../src/page/state/asSeen.ts"
import { applyMessage, EVENTS_OF_TOPIC_MAX, positionOf, positionOfKey } from "../src/page/state/cluster.ts"
import { compareKeys } from "../src/page/state/keyText.ts"
import { worldOf } from "./fake/scenarios.ts"

const started = (scenario: "small" | "broken" = "small") => {
  const world = worldOf(scenario)
  return { world, state: applyMessage(undefined, { type: "state", state: world.state() })! }
}

const starts = (state: ClusterState) => state.regions.map((region) => region.start)

test("a change before the first state changes nothing", () => {
  expect(applyMessage(undefined, { type: "change", change: { nowMs: 1 } })).toBeUndefined()
})

test("after hundreds of changes the page knows what the server knows", () => {
  const { world, state: first } = started()
  let state = first
  for (let i = 0; i < 800; i++) state = applyMessage(state, { type: "change", change: world.play() })!
  expect(state.regions.length).toBeGreaterThan(first.regions.length)
  expect(state.regions).toEqual(world.state().regions)
  expect(state.stores).toEqual(world.state().stores)
})

test("the progress of a growth stays until a change removes it", () => {
  const replication = { regions: 4, completeRegions: 1, text: "1 of 4 regions are complete." }
  let { state } = started()
  const shown = [{ replication }, {}, { replication: null }].map((change) => {
    state = applyMessage(state, { type: "change", change: { nowMs: 1, ...change } })!
    return state.replication
  })
  expect(shown).toEqual([replication, replication, null])
})

test("lists without a change keep their identity", () => {
  const { state } = started()
  const next = applyMessage(state, { type: "change", change: { nowMs: state.nowMs + 250 } })!
  expect(next.regions).toBe(state.regions)
  expect(next.events).toBe(state.events)
})

test("a split puts the new region before the old one, which keeps its id", () => {
  const { state } = started()
  const old = state.regions[2]!
  const created: RegionRow = { ...old, id: 900, end: "city/FR/m", version: old.version + 1 }
  const rest: RegionRow = { ...old, start: "city/FR/m", version: old.version + 1 }
  const next = applyMessage(state, { type: "change", change: { nowMs: 0, regions: [rest, created] } })!
  expect(next.regions.slice(2, 4).map((region) => region.id)).toEqual([900, old.id])
  expect(starts(next)).toEqual(starts(next).toSorted())
})

test("regions keep their order where printed keys do not sort", () => {
  const { state } = started()
  const bounds = ["", "r\\000\\000\\000", "city/A", "city/M", ""]
  const regions = bounds.slice(1).map((end, i) => {
    const start = bounds[i]!
    return {
      ...state.regions[0]!,
      id: i,
      start,
      end,
      order: start.startsWith("city") ? `r\\000\\000\\000${start}` : start
    }
  })
  const created = { ...regions[2]!, id: 9, start: "city/D", order: "r\\000\\000\\000city/D" }
  const next = applyMessage({ ...state, regions }, { type: "change", change: { nowMs: 0, regions: [created] } })!
  expect(next.regions.map((one) => one.id)).toEqual([0, 1, 2, 9, 3])
})

test("peers of a silent store do not answer, and it leads nothing, until it is heard again", () => {
  const { state } = started()
  const silent = { ...state, stores: state.stores.map((store) => ({ ...store, liveness: "disconnected" as const })) }
  const [region] = asSeen(silent).regions
  expect([region?.leaderStoreId, ...region!.peers.map((peer) => peer.health)]).toEqual([0, "down", "down", "down"])
  expect(asSeen({ ...silent }).regions).toBe(asSeen(silent).regions)
  expect(asSeen(state)).toBe(state)
})

test("a merged region disappears", () => {
  const { state } = started()
  const [first, second] = state.regions as [RegionRow, RegionRow]
  const change = { nowMs: 0, regions: [{ ...second, start: first.start }], removedRegionIds: [first.id] }
  const next = applyMessage(state, { type: "change", change })!
  expect(next.regions[0]).toMatchObject({ id: second.id, start: "" })
  expect(positionOf(next.regions, first.id)).toBe(-1)
})

test("events are kept up to a limit, and transactions do not displace others", () => {
  const { state } = started()
  const event = (id: number): EventRow => ({
    id,
    atMs: id,
    type: "X",
    level: "info",
    text: "",
    regionId: 0,
    storeId: 0
  })
  const transaction = { startTs: "1", step: "commit", keys: [], primary: "", elapsedMs: 0, error: "" } as const
  const many = Array.from({ length: 5000 }, (_, i) => (i === 0 ? event(1) : { ...event(i + 1), transaction }))
  const next = applyMessage({ ...state, events: [] }, { type: "change", change: { nowMs: 0, events: many } })!
  expect(next.events[0]?.id).toBe(1)
  expect(next.events.length).toBe(EVENTS_OF_TOPIC_MAX + 1)
  const repeated = applyMessage(next, { type: "change", change: { nowMs: 0, events: many.slice(-5) } })!
  expect(repeated.events).toEqual(next.events)
})

describe("printed keys", () => {
  test("sort as their bytes do, not as their escapes", () => {
    expect(compareKeys("a\\000", "aA")).toBeLessThan(0)
    expect(compareKeys("a\\377", "az")).toBeGreaterThan(0)
    expect(compareKeys("a\\\\", "a]")).toBeLessThan(0)
  })

  test("a typed key finds its region", () => {
    const { regions } = started().state
    expect(regions[positionOfKey(regions, "city/NZ/Gore")]?.start).toBe("city/NZ/")
    expect(positionOfKey(regions, "")).toBe(0)
  })

  test("of API V2 have lost the prefix of their keyspace, and still find their region", () => {
    const raw = "r\\000\\000\\000"
    const bounds = ["", raw, "city/BR/Araçatuba", "city/NZ", "r\\000\\000\\001", ""]
    const regions = bounds.slice(1).map((end, i) => ({ ...started().state.regions[0]!, id: i, start: bounds[i]!, end }))
    const found = ["a", "city/BR/Araçatuba", "city/BR/Aq", "zebra"].map((key) => positionOfKey(regions, key))
    expect(found).toEqual([1, 2, 1, 3])
  })
})
