/** When a store counts as much slower than the other voters. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { defaultStoreConfig } from "../../src/raftstore/contract/StoreConfig.ts"
import { Pace } from "../../src/raftstore/health/Pace.ts"

const voters = [1, 2, 3].map((storeId) => metapb.Peer.create({ id: storeId, storeId }))

/** Store 1 has measured `report`, and stores 2 and 3 have announced their delays. */
const update = (pace, { recentAppendMs = 0, roundTrips = [1, 1], ...report }, delays, nowMs = 0) => {
  const links = roundTrips.map((roundTripMs, i) => metapb.LinkReport.create({ storeId: 2 + i, roundTripMs }))
  for (const [i, delayMs] of delays.entries()) pace.onAnnounced(2 + i, delayMs)
  const whole = metapb.HealthReport.create({ probeIntervalMs: 300, links, ...report })
  pace.update({ report: () => whole, hasLink: () => true, recentRoundTripMs: () => 0, recentAppendMs }, nowMs)
  return pace
}

test.each([
  ["a slow disk", { syncMs: 600 }, [5, 5], 2],
  ["two very slow appends", { recentAppendMs: 600 }, [5, 5], 2],
  ["two appends that stalled briefly", { recentAppendMs: 300 }, [5, 5], 0],
  ["a slow network", { roundTrips: [200, 400] }, [5, 5], 2],
  ["one slow link", { roundTrips: [1, 400] }, [5, 5], 0],
  ["a disk below the floor", { syncMs: 140 }, [1, 1], 0],
  ["a busy thread", { syncMs: 300, pauseMs: 250 }, [5, 5], 0],
  ["others that are slow too", { syncMs: 600 }, [200, 200], 0],
  ["one other that is slow too", { syncMs: 600 }, [5, 600], 0],
  ["others of an earlier release", { syncMs: 600 }, [0, 0], 0]
])("the voters that could take a region, with %s", (_, report, delays, count) => {
  expect(update(new Pace(defaultStoreConfig), report, delays).fasterMajority(voters, 1, 1)).toHaveLength(count)
})

test("a store counts as behind only after its network has been slow for two probes", () => {
  const pace = new Pace(defaultStoreConfig)
  const isBehindAt = (nowMs) => update(pace, { roundTrips: [200, 200] }, [1, 1], nowMs).isBehind
  expect([0, 500, 600].map(isBehindAt)).toEqual([false, false, true])
})

test("a store that became fast by transferring its leaders does not ask for leaders for half a minute", () => {
  const pace = update(new Pace(defaultStoreConfig), { syncMs: 600 }, [5, 5])
  pace.onHandOver(0)
  expect(pace.announcedMs(1_000)).toBe(600)
  update(pace, { syncMs: 5 }, [5, 5])
  expect([pace.announcedMs(29_000), pace.announcedMs(30_000)]).toEqual([0, 5])
})
