/** The readiness of node `a` (store 1) while the only voter is on `b` (store 2), and other nodes are late or silent. */
import { expect, test } from "bun:test"
import { Effect, Schema } from "effect"
import type { AskPort } from "../../src/node/askPort.ts"
import { makeCatchUp } from "../../src/node/catchUp.ts"

const peerOn = (store_id: number, role_name = "Voter") => ({ id: 10 + store_id, store_id, role_name })

const growing = {
  listed: ["a", "b", "c"],
  joined: ["a", "b", "c"],
  silent: ["c"],
  peers: [peerOn(2)],
  pending: [] as Array<ReturnType<typeof peerOn>>,
  /** By store. An absent store does not answer. */
  indexes: { 1: 0, 2: 50 } as Record<string, number>,
  problems: [] as Array<{ readonly change: string }>,
  replicas: 3
}

const whyBehind = (changes: Partial<typeof growing>) => {
  const { indexes, joined, listed, peers, pending, problems, replicas, silent } = { ...growing, ...changes }
  const schedulers = joined.map((address) => ({ address, role: "follower", is_silent: silent.includes(address) }))
  const stores = joined.map((address, i) => {
    const state_name = silent.includes(address) ? "Disconnected" : "Up"
    return { store: { id: i + 1, address, node_address: address, status_address: `${i + 1}`, state_name } }
  })
  const answerOf = (address: string, path: string): unknown => {
    if (path === "/ready") return { ready: true }
    if (path === "/status") return { problems, schedulers, regions: { replicas_wanted: replicas } }
    if (path.startsWith("/pd/api/v1/stores")) return { stores }
    if (path === "/pd/api/v1/regions")
      return { regions: peers.length === 0 ? [] : [{ id: 7, peers, pending_peers: pending }] }
    const log = { commit_index: indexes[address], last_index: indexes[address] }
    return { count: 1, regions: [{ id: 7, peer_id: 10 + Number(address), start_key: "", role: "follower", ...log }] }
  }
  const ask: AskPort = (address, path, schema) =>
    Effect.mapError(Schema.decodeUnknownEffect(schema)(answerOf(address, path)), () => ({
      message: "timed out",
      isClosed: false
    }))
  const links = () => stores.map(({ store }) => ({ storeId: store.id, roundTripMs: 1 }))
  return Effect.runSync(Effect.flatten(makeCatchUp(ask, { address: "a", peers: listed, storeId: 1, links })))
}

const catchingUp = "its replicas are catching up in region 7"

test.each([
  ["the third node is silent", {}],
  ["the third node has not joined", { joined: ["a", "b"] }],
  ["the voter's node is silent", { silent: ["b"] }],
  ["the third node is silent and not among its peers", { listed: ["b"] }]
])("a node waits for a replica with data, but not for a vote, while %s", (_, state) => {
  expect(whyBehind(state)).toBe("it has no replica yet in region 7")
  const peers = [peerOn(2), peerOn(1, "Learner")]
  expect(whyBehind({ ...state, peers })).toBe(catchingUp)
  expect(whyBehind({ ...state, peers, indexes: { 1: 50, 2: 50 } })).toBeUndefined()
})

test("a node waits until the scheduler has a region", () => {
  expect(whyBehind({ peers: [] })).toBe("the cluster has no region yet")
})

test("a voter that needs a snapshot is not ready just because the other stores answer late", () => {
  const peers = [peerOn(1), peerOn(2), peerOn(3)]
  expect(whyBehind({ peers, silent: ["b", "c"] })).toBe(catchingUp)
  expect(whyBehind({ peers, indexes: { 1: 9 }, pending: [peerOn(1)] })).toBe(catchingUp)
  expect(whyBehind({ peers, indexes: { 1: 9 } })).toBeUndefined()
})

const others = [peerOn(2), peerOn(3), peerOn(4)]

test.each([
  ["the second node of two", { listed: ["a", "b"], joined: ["a", "b"] }],
  ["a fourth node", { joined: ["a", "b", "c", "d"], peers: others }],
  [
    "a fourth node to which a replica moves",
    { joined: ["a", "b", "c", "d"], peers: [...others, peerOn(1, "Learner")] }
  ],
  ["an extra node beside a silent peer", { listed: ["b", "c", "d"] }],
  ["a node of a cluster with one replica", { replicas: 1 }],
  ["a node on which the scheduler cannot place a replica", { problems: [{ change: "missing" }] }]
])("%s is ready without data", (_, state) => {
  expect(whyBehind(state)).toBeUndefined()
})
