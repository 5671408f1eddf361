/** Rules that hold for the plan of any set of replicas, however they overlap. Stores 4 and 5 have failed. */
import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { type OnStore, planRecovery } from "../../src/recovery/plan.ts"
import { type HexRange, overlap, overlapSearch } from "../../src/recovery/ranges.ts"

const bounds = ["", "10", "20", "30", "40", "50"]
const ranges = fc
  .tuple(fc.nat(bounds.length - 1), fc.nat(bounds.length - 1))
  .map(([a, b]): HexRange => ({ start: bounds[Math.min(a, b)]!, end: bounds[Math.max(a, b) + 1] ?? "" }))
const having = <A extends HexRange>(all: ReadonlyArray<A>, key: string) =>
  all.filter(({ end, start }) => start <= key && (end === "" || key < end))

interface Shape extends HexRange {
  readonly id: number
  readonly storeId: number
  readonly version: number
  readonly isHalted: boolean
}

const replicaOf = ({ end, id, isHalted, start, storeId, version }: Shape): OnStore => ({
  storeId,
  replica: {
    id,
    start_key: start,
    end_key: end,
    epoch: { version, conf_ver: 3 },
    peers: [storeId, 4, 5].map((store_id) => ({ id: id * 10 + store_id, store_id, role: 0 })),
    peer_id: id * 10 + storeId,
    leader_peer_id: 0,
    role: isHalted ? "damaged" : "preCandidate",
    term: 6,
    applied_index: 9,
    commit_index: 9,
    last_index: 9,
    last_term: 6,
    truncated_index: 5,
    damage: isHalted ? "broken" : null,
    is_voting: false,
    mismatch: null,
    merging_into: null,
    checked: null,
    approximate_bytes: 0,
    approximate_keys: 0
  }
})

test("the search for overlaps finds what comparing all ranges finds", async () => {
  await fc.assert(
    fc.property(fc.array(ranges), ranges, (all, range) => {
      expect(new Set(overlapSearch(all)(range))).toEqual(new Set(all.filter((one) => overlap(one, range))))
    })
  )
})

test("every key is kept, stranded or lost exactly once, and lost only if no survivor has it", async () => {
  const shapes = fc.array(fc.tuple(ranges, fc.integer({ min: 1, max: 4 }), fc.boolean()), {
    maxLength: 5
  })
  await fc.assert(
    fc.property(shapes, (drawn) => {
      const held = drawn.map(([range, version, isHalted], i): Shape => {
        return { ...range, id: i + 1, storeId: i + 6, version, isHalted }
      })
      const { kept, lost, stranded } = planRecovery(new Set([4, 5]), [], held.map(replicaOf))
      for (const key of bounds) {
        expect(having<HexRange>([...kept, ...lost, ...stranded], key)).toHaveLength(1)
        expect(having(lost, key).length === 1).toBe(having(held, key).length === 0)
      }
      for (const { regionId } of kept) expect(held[regionId - 1]!.isHalted).toBe(false)
    })
  )
})

test("a learner that is ahead of voters which cannot elect is kept, and calls them unusable", () => {
  const { replica } = replicaOf({
    id: 1,
    storeId: 1,
    start: "",
    end: "",
    version: 1,
    isHalted: false
  })
  const member = (store_id: number, role: number) => ({ id: 10 + store_id, store_id, role })
  const [voter, learner, incoming, demoting] = [0, 1, 2, 3]
  const joint = [member(1, demoting), member(2, incoming), member(4, demoting)]
  const replicas = [
    { storeId: 1, replica: { ...replica, peers: [member(1, learner), member(2, voter), member(4, learner)] } },
    { storeId: 2, replica: { ...replica, peer_id: 12, peers: joint } }
  ]
  expect(planRecovery(new Set([4]), [], replicas).kept).toMatchObject([{ storeId: 1, unusablePeerIds: [12] }])
})
