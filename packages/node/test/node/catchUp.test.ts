/** When a node that has started counts as caught up, by the answers of a made-up cluster. The node is `a`, with store 1. */
import { expect, test } from "bun:test"
import { Effect, Schema } from "effect"
import type { AskPort } from "../../src/node/askPort.ts"
import { makeCatchUp } from "../../src/node/catchUp.ts"

const storeOf = (id: number, node: string, state_name = "Up") => ({
  id,
  address: `${node}:20160`,
  node_address: node,
  status_address: `${id}`,
  state_name
})
const peerOn = (store_id: number, role_name = "Voter") => ({ id: 10 + store_id, store_id, role_name })

const makeCluster = () => {
  const cluster = {
    reasons: [] as Array<string>,
    schedulers: ["a", "b", "c"].map((address) => ({ address, role: "follower", is_silent: false })),
    stores: [storeOf(1, "a"), storeOf(2, "b"), storeOf(3, "c")],
    peers: [peerOn(1), peerOn(2), peerOn(3)],
    /** By store. One that is absent does not answer. */
    indexes: { 1: 50, 2: 50, 3: 50 } as Record<string, number>,
    role: "follower",
    links: [2, 3].map((storeId) => ({ storeId, roundTripMs: 1 }))
  }
  const answerOf = (address: string, path: string): unknown => {
    const { indexes, peers, reasons, role, schedulers, stores } = cluster
    if (path === "/ready") return { ready: reasons.length === 0, reasons }
    if (path === "/status") return { schedulers, regions: { replicas_wanted: 3 } }
    if (path.startsWith("/pd/api/v1/stores")) return { stores: stores.map((store) => ({ store })) }
    if (path === "/pd/api/v1/regions") return { regions: [{ id: 7, peers }] }
    const index = indexes[address]
    const replica = {
      id: 7,
      peer_id: 10 + Number(address),
      start_key: "",
      role,
      commit_index: index,
      last_index: index
    }
    return index === undefined ? undefined : { count: 1, regions: [replica] }
  }
  const ask: AskPort = (address, path, schema) =>
    Effect.mapError(Schema.decodeUnknownEffect(schema)(answerOf(address, path)), () => ({
      message: `cannot get the status of ${address}`,
      isClosed: true
    }))
  const whyBehind = Effect.runSync(makeCatchUp(ask, { address: "a", storeId: 1, links: () => cluster.links }))
  return { cluster, whyBehind: () => Effect.runPromise(whyBehind) }
}

test("a node with an empty volume waits for its vote, and until its former store has no replica", async () => {
  const { cluster, whyBehind } = makeCluster()
  cluster.stores.push(storeOf(4, "a", "Tombstone"))
  cluster.peers[0] = peerOn(4)
  cluster.reasons = ["the scheduler is receiving the group's records"]
  cluster.schedulers[0]!.role = "learner"
  expect(await whyBehind()).toContain("receiving")
  cluster.reasons = []
  expect(await whyBehind()).toBe("only 2 of the schedulers vote")
  cluster.schedulers[0]!.role = "follower"
  expect(await whyBehind()).toContain("former directory")
  cluster.peers.push(peerOn(1, "IncomingVoter"))
  expect(await whyBehind()).toContain("former directory")
  cluster.peers = [peerOn(1), peerOn(2), peerOn(3)]
  expect(await whyBehind()).toBeUndefined()
})

test("a restarted node waits for the entries of its first look, and then stays caught up", async () => {
  const { cluster, whyBehind } = makeCluster()
  cluster.indexes = { 1: 50, 2: 90, 3: 80 }
  expect(await whyBehind()).toBe("its replicas are catching up in region 7")
  cluster.indexes = { 1: 90, 2: 95, 3: 95 }
  cluster.role = "applying snapshot"
  expect(await whyBehind()).toContain("catching up")
  cluster.role = "follower"
  expect(await whyBehind()).toBeUndefined()
  cluster.reasons = ["no leader"]
  expect(await whyBehind()).toBeUndefined()
})

test("a node waits for a running store that does not reach it, but not for a dead one", async () => {
  const { cluster, whyBehind } = makeCluster()
  cluster.links[1]!.roundTripMs = 0
  delete cluster.indexes[3]
  expect(await whyBehind()).toBe("no answer from c:20160")
  cluster.stores[2]!.state_name = "Disconnected"
  cluster.schedulers[2]!.is_silent = true
  expect(await whyBehind()).toBeUndefined()
})

test("a node waits until the leader hears its scheduler and its store", async () => {
  const { cluster, whyBehind } = makeCluster()
  cluster.schedulers[0]!.is_silent = true
  cluster.stores[0]!.state_name = "Disconnected"
  expect(await whyBehind()).toBe("the leader receives no responses from its scheduler")
  cluster.schedulers[0]!.is_silent = false
  expect(await whyBehind()).toBe("the leader receives no heartbeats from its store")
})

test("a node of a new cluster waits for its voter, also before the third store has joined", async () => {
  const { cluster, whyBehind } = makeCluster()
  cluster.stores.pop()
  cluster.peers = [peerOn(2), peerOn(1, "Learner")]
  expect(await whyBehind()).toContain("no voter yet")
  // A cluster of two nodes has one voter.
  cluster.schedulers.pop()
  expect(await whyBehind()).toBeUndefined()
})
