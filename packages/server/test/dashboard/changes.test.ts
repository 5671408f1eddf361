import { describe, expect, test } from "bun:test"
import type { ClusterChange, ClusterState } from "../../src/contract/dashboard.ts"
import { ChangeLog } from "../../src/dashboard/ChangeLog.ts"
import { Snapshot } from "../../src/dashboard/Snapshot.ts"
import { regionStatus } from "./rows.ts"

const head = { clusterId: "7", version: "1", nowMs: 5, replicas: 3 }
const parsed = (text: string | undefined): ClusterChange => JSON.parse(text ?? "{}")

describe("changes", () => {
  test("a heartbeat without news is no change; a replaced region is removed", () => {
    const snapshot = new Snapshot()
    const first = regionStatus(1, "", "")
    const state: ClusterState = JSON.parse(snapshot.state(head, [first], []))
    expect(state).toMatchObject({ clusterId: "7", replicas: 3, regions: [{ id: 1, start: "", end: "" }], events: [] })
    snapshot.onRegion(first, [])
    expect(snapshot.change(6, {}, [])).toBeUndefined()
    snapshot.onRegion({ ...first, approximateKeys: 9 }, [])
    snapshot.onRegion({ ...first, approximateKeys: 10 }, [])
    expect(parsed(snapshot.change(7, {}, []))).toMatchObject({ nowMs: 7, regions: [{ id: 1, keys: 10 }] })
    // The new region covers all of the old one.
    snapshot.onRegion(regionStatus(2, "", ""), [1])
    const change = parsed(snapshot.change(8, {}, []))
    expect(change.regions?.map(({ id }) => id)).toEqual([2])
    expect(change.removedRegionIds).toEqual([1])
  })

  test("a region that comes back before the next change is not removed", () => {
    const snapshot = new Snapshot()
    snapshot.state(head, [regionStatus(1, "", "")], [])
    // The child's heartbeat arrives first, then the parent's with its smaller range.
    snapshot.onRegion(regionStatus(2, "", "m"), [1])
    snapshot.onRegion(regionStatus(1, "m", ""), [])
    const change = parsed(snapshot.change(6, {}, []))
    expect(change.removedRegionIds).toBeUndefined()
    expect(change.regions?.map(({ id, start }) => [id, start])).toEqual([
      [2, ""],
      [1, "m"]
    ])
  })

  test("a new region reaches the earlier pages although another page got it in its state first", () => {
    const snapshot = new Snapshot()
    const first = regionStatus(1, "", "")
    snapshot.state(head, [first], [])
    const second = regionStatus(2, "m", "")
    snapshot.onRegion(second, [])
    const state: ClusterState = JSON.parse(snapshot.state(head, [first, second], []))
    expect(state.regions.map(({ id }) => id)).toEqual([1, 2])
    expect(parsed(snapshot.change(6, {}, [])).regions?.map(({ id }) => id)).toEqual([2])
    expect(snapshot.change(7, {}, [])).toBeUndefined()
  })

  test("a list is sent when one of its rows differs", () => {
    const snapshot = new Snapshot()
    const problem = { severity: "warning", text: "a", advice: "b", storeIds: [], regionIds: [] } as const
    expect(parsed(snapshot.change(1, { problems: [], operators: [] }, []))).toEqual({
      nowMs: 1,
      problems: [],
      operators: []
    })
    expect(parsed(snapshot.change(2, { problems: [problem], operators: [] }, []))).toEqual({
      nowMs: 2,
      problems: [problem]
    })
    expect(snapshot.change(3, { problems: [problem], operators: [] }, [])).toBeUndefined()
  })
})

describe("the log of changes", () => {
  test("goes on behind an id that it still has, and not behind another", () => {
    const log = new ChangeLog(1_000)
    for (const text of ["a", "b", "c"]) log.add(text)
    expect(log.after(1_001)?.map(({ text }) => text)).toEqual(["b", "c"])
    expect(log.after(1_003)).toEqual([])
    // From before a restart, or of another scheduler.
    expect(log.after(900)).toBeUndefined()
    expect(log.after(5_000)).toBeUndefined()
    expect(log.after(Number.NaN)).toBeUndefined()
  })

  test("is bounded in number and size, and misses what it has dropped", () => {
    const log = new ChangeLog(0)
    for (let i = 0; i < 1_000; i++) log.add("x")
    expect(log.after(1)).toBeUndefined()
    expect(log.after(999)).toHaveLength(1)
    log.add("y".repeat(9 * 1024 * 1024))
    expect(log.after(999)).toBeUndefined()
    expect(log.after(1_001)).toEqual([])
  })

  test("after a pause a page needs a new state", () => {
    const log = new ChangeLog(0)
    const { id } = log.add("a")
    log.clear()
    expect(log.after(id)).toBeUndefined()
  })
})
