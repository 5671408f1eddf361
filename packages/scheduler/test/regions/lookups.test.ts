import { describe, expect, test } from "bun:test"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import * as fc from "fast-check"
import { unreportedRegion } from "../../src/cluster/RegionInfo.ts"
import { Regions } from "../../src/cluster/Regions.ts"
import { batchScan } from "../../src/regions/lookups.ts"
import {
  bootstrap,
  bytes,
  heartbeatOf,
  MemoryDisk,
  makePeer,
  makeRegion,
  none,
  refusalOf,
  run,
  startScheduler
} from "../support.ts"

/** Regions [,b) [b,d) gap [e,g) [g,) with ids 11 to 14. Region 12 has sent no heartbeat, so it has no leader. */
const world = Effect.gen(function* () {
  const disk = new MemoryDisk()
  const first = yield* startScheduler(disk, { haltScheduling: true })
  yield* bootstrap(first.service)
  const regions = [
    makeRegion(11, "", "b", { version: 5 }),
    makeRegion(12, "b", "d", { version: 5 }),
    makeRegion(13, "e", "g", { version: 5 }),
    makeRegion(14, "g", "", { version: 5 })
  ]
  for (const region of regions) yield* first.service.regionHeartbeat(heartbeatOf(region))
  yield* first.stop
  const { service } = yield* startScheduler(disk, { haltScheduling: true })
  for (const region of regions.filter(({ id }) => id !== 12)) {
    yield* service.regionHeartbeat(heartbeatOf(region, { pendingPeers: region.id === 11 ? region.peers : [] }))
  }
  return { service, regions }
})
type World = Effect.Success<typeof world>
const inWorld = <A, E>(body: (world: World) => Effect.Effect<A, E>) => run(Effect.flatMap(world, body))
const idsOf = (found: ReadonlyArray<pdpb.Region>) => found.map((region) => region.region?.id)
const idOf = (found: pdpb.Region | undefined) => found?.region?.id

test("GetRegion: by key, with leader and pending peers; no leader before the first heartbeat; a gap is no error", () =>
  inWorld(({ service, regions }) =>
    Effect.gen(function* () {
      const found = yield* service.getRegion(bytes("a"))
      expect([found?.region, found?.leader, found?.pendingPeers]).toEqual([
        regions[0],
        regions[0]!.peers[0],
        regions[0]!.peers
      ])
      const leaderless = yield* service.getRegion(bytes("c"))
      expect([idOf(leaderless), leaderless?.leader]).toEqual([12, undefined])
      expect(yield* service.getRegion(bytes("d"))).toBeUndefined()
      expect(idOf(yield* service.getRegion(bytes("zz")))).toBe(14)
    })
  ))

test("GetPrevRegion: the region before; none for the first one and after a gap", () =>
  inWorld(({ service }) =>
    Effect.gen(function* () {
      const answers = []
      for (const key of ["a", "c", "d", "f", "h"]) answers.push(idOf(yield* service.getPrevRegion(bytes(key))))
      expect(answers).toEqual([undefined, 11, undefined, undefined, 13])
    })
  ))

test("GetRegionByID: known and unknown", () =>
  inWorld(({ service }) =>
    Effect.gen(function* () {
      expect(idOf(yield* service.getRegionById(13))).toBe(13)
      expect(yield* service.getRegionById(99)).toBeUndefined()
    })
  ))

test("ScanRegions: limits, an end key, gaps are skipped, no limit at 0 or below", () =>
  inWorld(({ service }) =>
    Effect.gen(function* () {
      const scan = (from: string, to: string, limit: number) =>
        Effect.map(service.scanRegions(bytes(from), bytes(to), limit), idsOf)
      expect(yield* scan("", "", 0)).toEqual([11, 12, 13, 14])
      expect(yield* scan("c", "", 2)).toEqual([12, 13])
      expect(yield* scan("c", "e", -1)).toEqual([12])
      expect(yield* scan("d", "e", 5)).toEqual([])
      expect(yield* scan("z", "", 5)).toEqual([14])
    })
  ))

describe("BatchScanRegions", () => {
  const range = (from: string, to: string) => pdpb.KeyRange.create({ startKey: bytes(from), endKey: bytes(to) })

  test("a region in two ranges is returned once, and the limit is for all ranges", () =>
    inWorld(({ service }) =>
      Effect.gen(function* () {
        const scan = (limit: number, contain: boolean, ...ranges: Array<pdpb.KeyRange>) =>
          Effect.map(service.batchScanRegions(ranges, limit, { containAllKeyRange: contain }), idsOf)
        expect(yield* scan(0, false, range("", "a"), range("aa", "c"), range("f", ""))).toEqual([11, 12, 13, 14])
        expect(yield* scan(2, true, range("", "c"), range("f", ""))).toEqual([11, 12])
        expect(yield* scan(1, true, range("", "a"), range("aa", "c"))).toEqual([11])
        const refusal = yield* refusalOf(scan(0, true, range("", "a"), range("c", "f")))
        expect([refusal.reason, refusal.type]).toEqual(["notFound", pdpb.ErrorType.REGIONS_NOT_CONTAIN_ALL_KEY_RANGE])
      })
    ))

  test("property: the result equals a lookup of every key", async () => {
    const letters = "abcdefghij"
    const cuts = fc.uniqueArray(fc.integer({ min: 1, max: 8 }), { maxLength: 6 })
    await fc.assert(
      fc.property(
        cuts,
        fc.uniqueArray(fc.integer({ min: 0, max: 8 }), { maxLength: 2 }),
        fc.uniqueArray(fc.integer({ min: 0, max: 9 }), { minLength: 2, maxLength: 6 }),
        fc.integer({ min: 0, max: 5 }),
        fc.boolean(),
        (bounds, missing, points, limit, contain) => {
          const sorted = [0, ...bounds.sort((a, b) => a - b)]
          const regions = new Regions()
          const slots = sorted.map((from, n) => ({ id: n + 1, from, to: sorted[n + 1] ?? 10 }))
          const present = slots.filter((_, n) => !missing.includes(n))
          for (const { id, from, to } of present) {
            regions.put(
              unreportedRegion(makeRegion(id, from === 0 ? "" : letters[from]!, to === 10 ? "" : letters[to]!))
            )
          }
          points.sort((a, b) => a - b)
          const ranges: Array<{ from: number; to: number }> = []
          for (let n = 0; n + 1 < points.length; n += 2) ranges.push({ from: points[n]!, to: points[n + 1]! })
          // The simple way: look up every letter of every range until the limit is reached.
          const expected: Array<number> = []
          let gap = false
          walk: for (const { from, to } of ranges) {
            for (let letter = from; letter < to; letter++) {
              const slot = present.find((candidate) => candidate.from <= letter && letter < candidate.to)
              if (slot === undefined) {
                if (contain) {
                  gap = true
                  break walk
                }
                continue
              }
              if (expected.at(-1) === slot.id) continue
              if (limit > 0 && expected.length === limit) break walk
              expected.push(slot.id)
            }
          }
          const found = batchScan(
            regions,
            ranges.map(({ from, to }) =>
              pdpb.KeyRange.create({ startKey: bytes(letters[from]!), endKey: bytes(letters[to]!) })
            ),
            limit,
            contain
          )
          // If the gap is after the last region that the limit allows, both answers are right.
          if (gap && found._tag === "Found" && limit > 0 && found.regions.length === limit) return
          expect(found._tag).toBe(gap ? "Gap" : "Found")
          if (found._tag === "Found") expect(found.regions.map((region) => region.meta.id)).toEqual(expected)
        }
      ),
      { numRuns: 500 }
    )
  })
})

test("QueryRegion: one id per key, 0 if no region is known, and all regions in the map", () =>
  inWorld(({ service }) =>
    Effect.gen(function* () {
      const keys = ["a", "d", "f"].map(bytes)
      const answer = yield* service.queryRegion({ ids: [14, 99], keys, prevKeys: [...keys, none] })
      expect(answer.keyIdMap).toEqual([11, 0, 13])
      expect(answer.prevKeyIdMap).toEqual([0, 0, 0, 0])
      expect([...answer.regionsById.keys()].sort()).toEqual([11, 13, 14])
      expect(answer.regionsById.get(11)?.leader).toEqual(makePeer(111, 1))
    })
  ))
