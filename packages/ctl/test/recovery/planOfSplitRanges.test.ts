/** A region has one range, so a replica whose middle belongs to a newer region cannot be cut. */
import { expect, test } from "bun:test"
import { planRecovery } from "../../src/recovery/plan.ts"

const replicaOn = (storeId, id, [start_key, end_key], version, memberStoreIds) => ({
  storeId,
  replica: {
    id,
    start_key,
    end_key,
    epoch: { version, conf_ver: 5 },
    peers: memberStoreIds.map((store_id) => ({ id: id * 10 + store_id, store_id, role: 0 })),
    peer_id: id * 10 + storeId,
    role: "follower",
    term: 6,
    last_term: 6,
    last_index: 9,
    damage: null,
    is_voting: false,
    mismatch: null,
    merging_into: null
  }
})

test("both sides of a newer region are stranded, because keeping one would delete the other", () => {
  const replicas = [replicaOn(1, 1, ["", ""], 1, [1, 4, 5]), replicaOn(2, 2, ["40", "80"], 3, [2])]
  expect(planRecovery(new Set([4, 5]), [], replicas)).toMatchObject({
    kept: [],
    lost: [],
    stranded: [
      { start: "", end: "40", storeIds: [1] },
      { start: "80", end: "", storeIds: [1] }
    ]
  })
})
