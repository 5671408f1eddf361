/**
 * A large peer is destroyed in steps, each of which survives a crash: the tombstone first, then the data, then the log.
 */

import { expect, spyOn, test } from "bun:test"
import { damagedRange, type EngineService, unreadableRange } from "@reefkv/engine"
import { MemoryDisk } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { markGroupId } from "../../../src/raftstore/disk/mark.ts"
import { readRegionState } from "../../../src/raftstore/disk/records.ts"
import { inlineDeleteBytesMax } from "../../../src/raftstore/peer/destroy.ts"
import { tombstoneFor } from "../support/messages.ts"
import { localScheduler, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

/** Twelve such values are too large to be deleted in the batch that writes the tombstone. */
const value = "x".repeat(Math.ceil(inlineDeleteBytesMax / 8))
const entriesOf = (engine: EngineService): number => {
  let count = 0
  const all = { start: new Uint8Array(0), end: new Uint8Array(0), limit: 1_000, keyOnly: true }
  engine.latest.scan("default", all, () => {
    count++
  })
  return count
}

for (const crashes of [false, true]) {
  const when = crashes ? ", and the next start after a crash continues" : ""
  test(`the tombstone is written at once, the data is deleted in slices${when}`, () =>
    runTest(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        const cluster = yield* localScheduler
        const entriesAtOnce: Array<number> = []
        const store = yield* startOneStore({
          disk,
          cluster,
          onEvent: ({ type }, engine) => {
            if (type !== "RegionDestroyed") return
            entriesAtOnce.push(entriesOf(engine))
            if (crashes) disk.crash()
          }
        })
        const region = store.region("k")
        for (let i = 0; i < 12; i++) expect(yield* store.write(`k${i}`, value)).toBe("Written")
        store.router.onRaftMessages([tombstoneFor(region)])
        yield* store.until("the peer is destroyed", () => entriesAtOnce.length > 0)
        expect(entriesAtOnce).toEqual([12])
        if (crashes) yield* Effect.exit(store.stopped)
        const { engine, raftLog, router } = crashes ? yield* startOneStore({ disk, cluster }) : store
        yield* store.until("the data is deleted", () => entriesOf(engine) === 0)
        yield* store.until("snapshots are accepted again", () => router.pending().get("garbageRanges") === 0)
        expect(readRegionState(engine.latest, region.id)).toMatchObject({
          kind: "Tombstone",
          removedPeerId: region.peers[0]!.id
        })
        expect(raftLog.groups()).toEqual([markGroupId])
      })
    ))
}

const badBlock = { start: bytes("k0"), end: bytes("k1") }
const badBlocks = [
  ["a bad block", damagedRange("default", badBlock, "a flipped bit")],
  ["an unreadable block", unreadableRange("default", badBlock, "EIO")]
] as const

for (const crashes of [false, true]) {
  test.each(badBlocks)(`%s of a removed peer is deleted${crashes ? " at the next start" : ""}`, (_, error) =>
    runTest(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        const cluster = yield* localScheduler
        let isRemoved = false
        let intact: EngineService
        // As with SQLite's blocks, even a scan of the keys fails until the rows are deleted.
        const engine = (real: EngineService): EngineService => {
          intact = real
          const latest = Object.create(real.latest)
          latest.scan = (cf, options, visit) => {
            if (isRemoved && cf === "default" && real.latest.get(cf, badBlock.start) !== undefined) throw error
            return real.latest.scan(cf, options, visit)
          }
          return { ...real, latest }
        }
        const onEvent = ({ type }) => {
          if (type !== "RegionDestroyed") return
          isRemoved = true
          if (crashes) disk.crash()
        }
        const first = yield* startOneStore({ disk, cluster, engine, onEvent })
        for (let i = 0; i < 12; i++) expect(yield* first.write(`k${i}`, value)).toBe("Written")
        first.router.onRaftMessages([tombstoneFor(first.region("k"))])
        yield* first.until("the peer is destroyed", () => isRemoved)
        if (crashes) yield* Effect.exit(first.stopped)
        const store = crashes ? yield* startOneStore({ disk, cluster, engine }) : first
        yield* store.until("the deletion has ended", () => store.router.pending().get("garbageRanges") === 0)
        expect([entriesOf(intact), store.state.phase]).toEqual([0, "running"])
      })
    )
  )
}

test("a frozen peer without a leader asks sooner than others whether it was removed", () =>
  runTest(
    Effect.gen(function* () {
      const { b, c, hold } = yield* startThreeStores()
      hold(() => true)
      const asks = [b, c].map((store) => spyOn(store.state, "offLoop"))
      const hasAsked = () =>
        [b, c].map(({ state }, i) =>
          asks[i].mock.calls.some(([worker]) => worker === state.services.workers.lookUpRegion)
        )
      yield* inLoop(b, () => {
        peerOn(b).life.setFreeze({ target: { ...b.region("k"), id: 900 }, index: peerOn(b).appliedIndex })
      })
      yield* b.until("a peer asks", () => hasAsked().includes(true), 1_000)
      expect(hasAsked()).toEqual([true, false])
    })
  ))
