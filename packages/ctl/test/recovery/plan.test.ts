/** Which replicas a recovery keeps. Stores 4 and above have failed. */
import { describe, expect, test } from "bun:test"
import type { PdRegion } from "../../src/pdFormats.ts"
import type { Replica } from "../../src/raft/Replica.ts"
import { type OnStore, planRecovery } from "../../src/recovery/plan.ts"

const failed = new Set([4, 5, 6, 7])
const [voter, learner, incoming, demoting] = [0, 1, 2, 3]
const names = ["Voter", "Learner", "IncomingVoter", "DemotingVoter"]

type Members = ReadonlyArray<readonly [storeId: number, role?: number]>
interface Shape {
  readonly id?: number
  readonly range?: readonly [string, string]
  readonly epoch?: readonly [version: number, confVer: number]
}

const known = (members: Members, { epoch = [1, 5], id = 1, range = ["", ""] }: Shape = {}): PdRegion => ({
  id,
  start_key: range[0],
  end_key: range[1],
  epoch: { version: epoch[0], conf_ver: epoch[1] },
  peers: members.map(([store_id, role = voter]) => ({ id: store_id + 100, store_id, role_name: names[role] })),
  term: 8
})
const replica = (
  storeId: number,
  members: Members,
  last: readonly [term: number, index: number],
  { epoch = [1, 5], id = 1, range = ["", ""] }: Shape = {},
  damage: string | null = null
): OnStore => {
  const shown: Replica = {
    id,
    start_key: range[0],
    end_key: range[1],
    epoch: { version: epoch[0], conf_ver: epoch[1] },
    peers: members.map(([store_id, role = voter]) => ({ id: store_id + 100, store_id, role })),
    peer_id: storeId + 100,
    leader_peer_id: 0,
    role: "follower",
    term: last[0],
    applied_index: last[1],
    commit_index: last[1],
    last_index: last[1],
    last_term: last[0],
    truncated_index: 5,
    damage,
    is_voting: false,
    mismatch: null,
    merging_into: null,
    checked: null,
    approximate_bytes: 0,
    approximate_keys: 0
  }
  return { storeId, replica: shown }
}

describe("quorum", () => {
  const isKept = (members: Members) =>
    planRecovery(
      failed,
      [known(members)],
      members.flatMap(([id]) => (failed.has(id) ? [] : replica(id, members, [7, 9])))
    ).kept.length > 0

  test.each([
    [[[1], [2], [4]], false],
    [[[1], [4], [5]], true],
    // A learner is no voter.
    [[[1], [2, learner], [4]], true],
    // In a joint state the old voters (1, 4, 5) and the new ones (1, 2, 3) both decide.
    [[[1], [2, incoming], [3, incoming], [4, demoting], [5, demoting]], true],
    [[[1], [2], [3, incoming], [4, demoting]], false]
  ] as ReadonlyArray<readonly [Members, boolean]>)("%j is lost: %p", (members, isLost) => {
    expect(isKept(members)).toBe(isLost)
  })
})

test("the replica with the highest last term is kept, then the longest; a damaged one never", () => {
  const five: Members = [[1], [2], [4], [5], [6]]
  const choose = (...replicas: ReadonlyArray<OnStore>) => planRecovery(failed, [known(five)], replicas).kept[0]
  expect(choose(replica(1, five, [7, 90]), replica(2, five, [8, 20]))).toMatchObject({ storeId: 2, otherStoreIds: [1] })
  expect(choose(replica(1, five, [8, 21]), replica(2, five, [8, 20]))?.storeId).toBe(1)
  expect(choose(replica(1, five, [8, 21], {}, "broken"), replica(2, five, [8, 20]))?.storeId).toBe(2)
})

test("epoch and term rise above all that is known of the region", () => {
  const members: Members = [[1], [4], [5]]
  const newer = known(members, { epoch: [1, 9] })
  const [kept] = planRecovery(failed, [newer], [replica(1, members, [7, 9])]).kept
  expect(kept).toMatchObject({ epoch: { version: 1, confVer: 5 }, nextEpoch: { version: 1, confVer: 10 }, term: 8 })
})

test("a replica that is behind a split is kept with all its keys if the new regions have no replica left", () => {
  const members: Members = [[1], [4], [5]]
  const split = [
    known(members, { id: 2, range: ["", "6D"], epoch: [2, 5] }),
    known(members, { id: 1, range: ["6D", ""], epoch: [2, 5] })
  ]
  const { kept, lost } = planRecovery(failed, split, [replica(1, members, [7, 9])])
  expect(kept).toMatchObject([{ regionId: 1, start: "", end: "", nextEpoch: { version: 3, confVer: 6 } }])
  expect(lost).toEqual([])
})

test("keys without a replica are lost; a healthy region keeps its keys from an old replica", () => {
  const [gone, well]: ReadonlyArray<Members> = [
    [[4], [5], [6]],
    [[1], [2], [3]]
  ]
  const regions = [
    known(gone!, { id: 2, range: ["", "6D"], epoch: [2, 5] }),
    known(well!, { id: 1, range: ["6D", ""], epoch: [2, 9] })
  ]
  // Store 3 still has a replica of region 2 from before a split that gave `6D` and above to region 1.
  const old = replica(3, [[3], [4], [5]], [6, 9], { id: 2, range: ["", ""], epoch: [1, 3] })
  const healthy = [1, 2].map((id) => replica(id, well!, [7, 9], { range: ["6D", ""], epoch: [2, 9] }))
  const { healthyCount, kept, lost } = planRecovery(failed, regions, [old, ...healthy])
  expect([healthyCount, lost]).toEqual([1, []])
  expect(kept).toMatchObject([{ regionId: 2, storeId: 3, start: "", end: "6D" }])
  expect(planRecovery(failed, regions, healthy).lost).toEqual([{ regionId: 2, start: "", end: "6D", version: 3 }])
})
