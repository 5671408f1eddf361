/** A recovery under a scheduler that has lost its data. It knows no region, and only the stores that have joined. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { CtlError } from "../../src/CtlError.ts"
import { describePlan } from "../../src/recovery/describePlan.ts"
import { carryOutRecovery, dryRun } from "../../src/recovery/removeFailedStores.ts"

const replicaOn = (storeId, memberStoreIds, fields) => ({
  id: 2,
  start_key: "",
  end_key: "",
  epoch: { version: 3, conf_ver: 5 },
  peers: memberStoreIds.map((store_id) => ({ id: 10 + store_id, store_id, role: 0 })),
  peer_id: 10 + storeId,
  role: "follower",
  term: 6,
  last_term: 6,
  last_index: 9,
  damage: null,
  is_voting: false,
  mismatch: null,
  merging_into: null,
  ...fields
})

/** The region has its members on stores 1, 4 and 5. `joining` join just after the stores were listed. */
const clusterOf = ({ joining = [], fields = {} } = {}) => {
  const changes = []
  const states = new Map([1, ...joining].map((id) => [id, "Up"]))
  const storeOf = (id) => ({ store: { id, state_name: states.get(id) } })
  const access = {
    clusterId: Effect.succeed(1n),
    stores: Effect.succeed([storeOf(1)]),
    store: (id) => (states.has(id) ? Effect.succeed(storeOf(id)) : Effect.fail(new CtlError({ message: "not found" }))),
    isUnknownStore: (id) => Effect.sync(() => !states.has(id)),
    buryStore: (id) => Effect.sync(() => changes.push(`bury ${id}`) && states.set(id, "Tombstone")),
    answers: () => Effect.succeed(false),
    regions: Effect.succeed([]),
    replicas: ({ store }) => Effect.succeed([replicaOn(store.id, [1, 4, 5], fields)]),
    call: (_store, method) => {
      changes.push(method.name)
      return Effect.fail(new CtlError({ message: "the test ends at the first request" }))
    },
    nowMs: () => 0
  }
  const recover = async (options) => {
    const { message } = await Effect.runPromise(Effect.flip(carryOutRecovery(access, options)))
    return { changes, message }
  }
  return { access, recover }
}
const refused = (text) => ({ changes: [], message: expect.stringContaining(text) })

test("voters that have not joined are named, by the dry run too, and no flag overrides that", async () => {
  const { access, recover } = clusterOf()
  const all = { createsEmpty: true, discardsStranded: true, confirmsStores: true }
  expect(await recover({ ids: [4], ...all })).toEqual(refused("store 5 has replicas, but has not joined"))
  expect(await recover({ ids: [9], ...all })).toEqual(refused("stores 4, 5 have replicas, but have not joined"))
  expect((await Effect.runPromise(Effect.flip(dryRun(access, [4])))).message).toContain("store 5 has replicas")
})

test("failed stores that have not joined become tombstones before a region is forced", async () => {
  const { access, recover } = clusterOf()
  const plan = await Effect.runPromise(dryRun(access, [4, 5]))
  expect(describePlan([4, 5], plan)).toContain("Start every store that is not lost (joined: 1)")
  expect((await recover({ ids: [4, 5] })).changes).toEqual(["bury 4", "bury 5", "KeepReplica"])
})

test("an id that nothing knows needs a confirmation, and then becomes a tombstone too", async () => {
  const { recover } = clusterOf()
  expect(await recover({ ids: [4, 5, 44] })).toEqual(refused("knows store 44: check the id"))
  expect((await recover({ ids: [4, 5, 44], confirmsStores: true })).changes).toContain("bury 44")
})

test("a voter that joins while the stores are read is asked too", async () => {
  const plan = await Effect.runPromise(dryRun(clusterOf({ joining: [5] }).access, [4]))
  expect(plan).toMatchObject({ askedStoreIds: [1, 5], healthyCount: 1, kept: [] })
})

test.each([
  ["no replica", { end_key: "6D" }, { createsEmpty: true }],
  ["only a damaged replica", { damage: "broken" }, { createsEmpty: true, discardsStranded: true }]
])("keys with %s and no region at the scheduler are replaced only after a confirmation", async (_, fields, flags) => {
  const { access, recover } = clusterOf({ fields })
  expect(describePlan([4, 5], await Effect.runPromise(dryRun(access, [4, 5])))).toContain("add --confirm-stores")
  expect(await recover({ ids: [4, 5], ...flags })).toEqual(refused("may be intact on stores that have not joined"))
  expect((await recover({ ids: [4, 5], ...flags, confirmsStores: true })).changes).toContain("bury 4")
})

test("keys that lose their replica during the recovery need the confirmation too", async () => {
  const fields = { end_key: "" }
  const { access, recover } = clusterOf({ fields })
  const { buryStore } = access
  access.buryStore = (id) => {
    fields.end_key = "6D"
    return buryStore(id)
  }
  const outcome = await recover({ ids: [4, 5], createsEmpty: true })
  expect(outcome).toEqual({ ...refused("may be intact on stores that have not joined"), changes: ["bury 4", "bury 5"] })
})
