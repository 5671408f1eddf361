/** The status of a region whose quorum depends on damaged replicas. */
import { expect, test } from "bun:test"
import { damageAfter } from "../../src/cluster/StoreInfo.ts"
import { findRegionProblems } from "../../src/problems/regionProblems.ts"
import { DecisionWorld } from "../decisions.ts"

const voters = {
  halted: [],
  votes: [{ regionId: 1, isServing: false, isLeader: false }],
  "votes, but is silent": [{ regionId: 1, isServing: false, isLeader: false }],
  "leads without serving": [{ regionId: 1, isServing: false, isLeader: true }],
  serves: [{ regionId: 1, isServing: true, isLeader: true }]
}

test.each([
  [["intact", "votes", "votes"], true],
  [["intact", "votes", "halted"], true],
  [["intact", "votes", "silent"], true],
  [["intact", "serves"], true],
  [["serves", "votes", "halted"], true],
  [["intact", "halted", "halted"], false],
  [["intact", "halted", "votes, but is silent"], false],
  [["intact", "votes", "leads without serving"], false],
  [["silent", "votes", "votes"], false],
  [["votes", "votes", "votes"], false]
])("the replicas %j serve requests: %p", (states, isServing) => {
  const world = new DecisionWorld()
  for (const [at, state] of states.entries()) world.store(at + 1, { silentMs: state.endsWith("silent") ? 30_000 : 0 })
  const region = world.region({ stores: states.map((_, at) => at + 1) })
  const stores = world.view.stores.map((store) => {
    const listed = voters[states[store.meta.id - 1]]
    const heartbeat = (before) => damageAfter(before, listed ? [1] : [], () => 100 + store.meta.id, listed)
    return { ...store, damage: heartbeat(heartbeat(store.damage)) }
  })
  const found = findRegionProblems([region], stores, world.view.livenessOf, { replicas: 1, voters: 1 })
  expect([found.noQuorum.total, found.noIntactQuorum.total, found.damaged.total]).toEqual([isServing ? 0 : 1, 1, 1])
})
