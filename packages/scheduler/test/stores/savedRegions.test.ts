/** The records that a burial relies on: the saved regions, and the parents of missing regions. */
import { expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { Cluster } from "../../src/cluster/Cluster.ts"
import { unreportedRegion } from "../../src/cluster/RegionInfo.ts"
import { makeCommandLog } from "../../src/records/persist.ts"
import { loadRegions } from "../../src/state/savedRegions.ts"
import { MemoryDisk, makeRegion, run } from "../support.ts"

const parentsKey = "cluster/split-parents"
const report = (cluster, id, start, end, version) =>
  cluster.putRegion(unreportedRegion(makeRegion(id, start, end, { version })))

/** A cluster in which only the right part of a split has reported. */
const afterSplit = Effect.fnUntraced(function* (disk) {
  const [cluster, log] = [new Cluster(), makeCommandLog(makeMemoryEngine({ disk }))]
  const save = yield* loadRegions(cluster, log, [makeRegion(1, "", "")])
  report(cluster, 1, "m", "", 2)
  return { cluster, log, save }
})

test("a synced save without changes makes the earlier saves durable", () =>
  run(
    Effect.gen(function* () {
      for (const sync of [false, true]) {
        const disk = new MemoryDisk()
        const { save } = yield* afterSplit(disk)
        yield* save({ sync: false })
        yield* save({ sync })
        disk.crash()
        expect((yield* makeCommandLog(makeMemoryEngine({ disk })).record(parentsKey)) !== undefined).toBe(sync)
      }
    })
  ))

test("the record of the parents is deleted when the last part has reported", () =>
  run(
    Effect.gen(function* () {
      const { cluster, log, save } = yield* afterSplit(new MemoryDisk())
      yield* save({ sync: false })
      expect(yield* log.record(parentsKey)).toBeDefined()
      report(cluster, 2, "", "m", 2)
      yield* save({ sync: false })
      expect(yield* log.record(parentsKey)).toBeUndefined()
    })
  ))

test("many complete splits do not displace the parent of a missing region", () =>
  run(
    Effect.gen(function* () {
      const { cluster } = yield* afterSplit(new MemoryDisk())
      for (let count = 0; count < 1_100; count++) cluster.gaps.add(makeRegion(1, "m", "", { version: 2 }))
      expect(cluster.gaps.parents()).toEqual([makeRegion(1, "", "")])
    })
  ))
