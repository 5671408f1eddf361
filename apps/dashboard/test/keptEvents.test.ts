/** A split on its way from a store to the page's list, through every bound on events. */
import { expect, test } from "bun:test"
import { ClusterEvents, holdMs } from "../../../packages/server/src/dashboard/ClusterEvents.ts"
import { eventRow } from "../../../packages/server/src/events/eventRow.ts"
import { makeProcessEvents } from "../../../packages/server/src/events/ProcessEvent.ts"
import { applyMessage } from "../src/page/state/cluster.ts"
import { storiesOf } from "../src/page/state/stories.ts"

test("a split stays in the list after thousands of other events", () => {
  let nowMs = 0
  const ring = makeProcessEvents(() => nowMs++)
  const collected = new ClusterEvents(() => nowMs)
  ring.listen((recorded) => collected.add(eventRow(recorded)))
  const check = { type: "SplitChecked", storeId: 1, regionId: 2, bytes: 9, keys: 9 }
  ring.add({ ...check, splitKeys: 1 })
  ring.add({ type: "SplitIdsGiven", regionId: 2, newRegionIds: [5] })
  ring.add({ type: "SplitReported", regionIds: [2, 5] })
  for (let i = 0; i < 2_500; i++) {
    ring.add({ ...check, splitKeys: 0 })
    ring.add({ type: "LeaderElected", storeId: 1, regionId: 2, term: i })
    ring.add({ type: "StoreStarted", storeId: i, regions: 1 })
  }
  nowMs += holdMs
  const ways = {
    "an open page": collected.take(),
    "a new page": collected.all(),
    "the first page": ring.after(0).map(eventRow)
  }
  for (const [page, events] of Object.entries(ways)) {
    const state = applyMessage(undefined, { type: "state", state: { events } })
    const splits = storiesOf(state.events).filter(({ kind }) => kind === "split")
    expect([page, splits.map(({ title, steps }) => [title, steps[0].details.length])]).toEqual([
      page,
      [["region 2 split off 5", 1]]
    ])
  }
})
