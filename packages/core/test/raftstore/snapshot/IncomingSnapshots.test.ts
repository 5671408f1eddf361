/** The records of incoming and outgoing snapshots. */
import { describe, expect, test } from "bun:test"
import { Clock, Effect } from "effect"
import { defaultStoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { type IncomingProgress, IncomingSnapshots } from "../../../src/raftstore/state/IncomingSnapshots.ts"
import { Lifecycle } from "../../../src/raftstore/state/Lifecycle.ts"
import { OutgoingSnapshots } from "../../../src/raftstore/state/OutgoingSnapshots.ts"
import { StoreState } from "../../../src/raftstore/state/StoreState.ts"
import { refuseOverlap } from "../../../src/raftstore/workers/snapshot/overlap.ts"
import { slowTransferMs, Transfer } from "../../../src/raftstore/workers/snapshot/Transfer.ts"
import { runTest } from "../support/run.ts"
import { headOf, stagedOf } from "../support/snapshots.ts"
import { bytes, regionOf } from "../support/values.ts"

const range = (start: string, end: string) => ({ start: bytes(start), end: bytes(end) })
const first = regionOf(1, "a", "b")
const second = regionOf(2, "b", "c")
const third = regionOf(3, "c", "d")
const staged = (region = first): IncomingProgress => ({ state: "staged", staged: stagedOf(region) })

test("one snapshot per receiving peer, and snapshotSendsMax in total", () => {
  const sends = new OutgoingSnapshots({ snapshotSendsMax: 2 })
  expect([sends.begin(1, 11), sends.begin(1, 11), sends.begin(1, 12), sends.begin(2, 21)]).toEqual([
    true,
    false,
    true,
    false
  ])
  sends.end(1, 11)
  sends.end(1, 11)
  expect([sends.maySend(1, 11), sends.maySend(1, 12), sends.size]).toEqual([true, false, 1])
})

test("one store gets all slots but one, and a single slot until a transfer to it has been fast again", () => {
  const sends = new OutgoingSnapshots({ snapshotSendsMax: 4 })
  let nowMs = 0
  const begin = (regionId: number) => {
    expect(sends.begin(regionId, 1, undefined, 7)).toBe(true)
    return sends.track(regionId, 1, 1, new Transfer(1, () => nowMs))
  }
  for (const regionId of [1, 2, 3]) begin(regionId)
  expect([sends.maySend(9, 1, 7), sends.maySend(9, 2, 8)]).toEqual([false, true])
  nowMs = slowTransferMs
  for (const regionId of [1, 2, 3]) sends.end(regionId, 1)
  const next = begin(4)
  expect([sends.maySend(9, 1, 7), sends.queueProgressMs(7)]).toEqual([false, nowMs])
  next.onArrived(nowMs)
  sends.end(4, 1)
  begin(5)
  expect(sends.maySend(9, 1, 7)).toBe(true)
})

describe("incoming snapshots", () => {
  const make = (): IncomingSnapshots => new IncomingSnapshots({ snapshotReceivesMax: 2 }, () => {})

  test("one record per region; only those in state receiving count against the limit", () => {
    const incoming = make()
    expect(incoming.open(headOf(first))).toMatchObject({ regionId: 1, progress: { state: "receiving" } })
    expect(incoming.open(headOf(first, 99))).toContain("is receiving")
    expect(incoming.open(headOf(second))).toMatchObject({ regionId: 2 })
    expect(incoming.open(headOf(third))).toContain("no more are allowed")
    incoming.move(1, staged())
    expect(incoming.open(headOf(third))).toMatchObject({ regionId: 3 })
  })

  test("one store cannot take all slots", () => {
    const incoming = make()
    incoming.open(headOf(first), 7)
    expect(incoming.open(headOf(second), 7)).toContain("from store 7, no more are allowed")
    expect(incoming.open(headOf(second), 8)).toMatchObject({ regionId: 2 })
  })

  test("the range is reserved from the start of the stream until the new data is published", () => {
    const incoming = make()
    incoming.open(headOf(first))
    incoming.move(1, staged())
    expect(incoming.replacesData(1)).toBe(false)
    incoming.move(1, { state: "applying" })
    expect(incoming.replacesData(1)).toBe(true)
    expect(incoming.open(headOf(first, 99))).toContain("is applying")
    expect(incoming.reservations().map(({ regionId }) => regionId)).toEqual([1])
    incoming.close(1)
    expect(incoming.stateOf(1)).toBeUndefined()
    expect(incoming.reservations()).toEqual([])
  })

  test("the peer's state is replacing before a worker changes its rows, and until the record is closed", () => {
    const life = new Lifecycle(true)
    const incoming = new IncomingSnapshots(
      { snapshotReceivesMax: 2 },
      () => {},
      () => life
    )
    incoming.open(headOf(first))
    incoming.move(1, staged())
    expect(life.state).toBe("running")
    incoming.move(1, { state: "applying" })
    expect(life.state).toBe("replacing")
    incoming.close(1)
    expect(life.state).toBe("running")
  })

  test("the peer is destroyed: the record stays while the stream writes, and a second stream is rejected", () => {
    const incoming = make()
    incoming.open(headOf(first))
    incoming.open(headOf(second))
    incoming.move(2, staged(second))
    incoming.onDestroyed(1)
    incoming.onDestroyed(2)
    expect([incoming.stateOf(1), incoming.stateOf(2)]).toEqual(["dropped", undefined])
    expect(incoming.reservations()).toEqual([])
    expect(incoming.open(headOf(first, 99))).toContain("is dropped")
    incoming.close(1)
    expect(incoming.open(headOf(first, 99))).toMatchObject({ regionId: 1 })
  })

  test("an invalid state transition throws", () => {
    const incoming = make()
    expect(() => incoming.move(1, staged())).toThrow("is unknown, cannot become staged")
    incoming.open(headOf(first))
    expect(() => incoming.move(1, { state: "applying" })).toThrow("is receiving, cannot become applying")
  })
})

test("only the store's loop can change the records", () =>
  runTest(
    Effect.gen(function* () {
      const store = new StoreState(defaultStoreConfig, yield* Clock.Clock, { listening: () => false, emit: () => {} })
      yield* Effect.forkScoped(
        Effect.andThen(
          Effect.sync(() => {
            store.enterLoop()
            store.incoming.open(headOf(first))
          }),
          Effect.never
        )
      )
      yield* Effect.yieldNow
      expect(store.incoming.stateOf(1)).toBe("receiving")
      for (const change of [
        () => store.incoming.open(headOf(second)),
        () => store.incoming.move(1, staged()),
        () => store.incoming.onDestroyed(1),
        () => store.incoming.close(1)
      ]) {
        expect(change).toThrow("changed outside its loop")
      }
      expect(store.incoming.counts()).toMatchObject({ receiving: 1, dropped: 0 })
    })
  ))

/** A snapshot that overlaps another region is rejected with a reason, also if that region is still being received. */
describe("a snapshot overlaps", () => {
  const child = regionOf(8, "m", "t", [1], { version: 2 })
  test("a parent that has not applied its split yet: rejected", () => {
    expect(refuseOverlap(child, [regionOf(7, "a", "z")], [])).toContain("overlaps region 7")
  })
  test("only itself: accepted, also next to other regions", () => {
    const others = [regionOf(8, "a", "z"), regionOf(7, "a", "m"), regionOf(9, "t", ""), regionOf(10, "", "b")]
    expect(refuseOverlap(child, others, [{ regionId: 8, range: range("m", "t") }])).toBeUndefined()
  })
  test("a range that is reserved for another region: rejected", () => {
    expect(refuseOverlap(child, [], [{ regionId: 7, range: range("s", "") }])).toContain("under way for region 7")
  })
})

test("an outgoing snapshot counts as cleared only if rows of its range are deleted while it is sent", () => {
  const sends = new OutgoingSnapshots({ snapshotSendsMax: 2 })
  for (const region of [first, second]) sends.begin(region.id, 11, region)
  sends.onClearing(first)
  expect([sends.wasCleared(first, 11), sends.wasCleared(second, 11)]).toEqual([true, false])
})
