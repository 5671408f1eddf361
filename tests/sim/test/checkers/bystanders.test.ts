import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Bystanders } from "../../src/checkers/Bystanders.ts"

const { DemotingVoter, IncomingVoter, Learner, Voter } = metapb.PeerRole

const peersOn = (machines, roles = []) =>
  [...machines].map((machine, i) => ({ id: machine.charCodeAt(0), machine, role: roles[i] ?? Voter }))
const at = (time, change = {}) => ({
  asked: time,
  answered: time,
  leader: "a",
  term: 1,
  peers: peersOn("abc"),
  ...change
})

/** A client calls from 10 to 11 with success, and from 20 to 30 without. */
const verdictOf = (disturbed, sightings, { excusesElections = false, groups = ["region"] } = {}) => {
  const bystanders = new Bystanders([...disturbed], { excusesElections })
  for (const sighting of sightings) bystanders.see("region", sighting)
  bystanders.add({ client: "app", groups, called: 10, returned: 11, error: undefined })
  bystanders.add({ client: "app", groups, called: 20, returned: 30, error: "timed out" })
  return bystanders.verdict()
}
const isHarmed = (...args) => verdictOf(...args).harmed.length > 0

test("a call with an undisturbed leader and quorum must not fail", () => {
  expect(verdictOf("c", [at(5), at(35)])).toEqual({
    protectedCalls: 1,
    excusedErrors: 0,
    harmed: ["the call of app from 20 to 30 ms had an undisturbed leader and quorum, and failed: timed out"],
    moves: 0
  })
})

test("a call may fail if a disturbed machine has led since the client's previous call", () => {
  expect(verdictOf("a", [at(5), at(15, { leader: "b" }), at(35, { leader: "b" })]).excusedErrors).toBe(1)
  expect(isHarmed("c", [at(5), at(35, { leader: "c" })])).toBe(false)
  expect(isHarmed("c", [at(0, { leader: "c" }), at(5), at(35), at(40, { leader: "c" })])).toBe(true)
})

test("a call may fail without a quorum of undisturbed voters, in each half of a joint state", () => {
  const withPeers = (disturbed, peers) => isHarmed(disturbed, [at(5), at(25, { peers }), at(35)])
  expect(isHarmed("bc", [at(5), at(35)])).toBe(false)
  expect(withPeers("b", peersOn("abc", [Voter, Voter, Learner]))).toBe(false)
  expect(withPeers("cd", peersOn("abcd", [Voter, Voter, Voter, Learner]))).toBe(true)
  expect(withPeers("bd", peersOn("abcd", [Voter, Voter, DemotingVoter, IncomingVoter]))).toBe(false)
  expect(withPeers("cd", peersOn("abcd", [Voter, Voter, DemotingVoter, IncomingVoter]))).toBe(true)
})

test("an election among undisturbed machines excuses a call only if the checker is told so", () => {
  const sightings = [at(5), at(35, { leader: "b", term: 2 })]
  expect(isHarmed("c", sightings)).toBe(true)
  expect(isHarmed("c", sightings, { excusesElections: true })).toBe(false)
  expect(isHarmed("c", [at(5), at(35)], { excusesElections: true })).toBe(true)
})

test("a call is protected only if sightings of all its groups enclose it", () => {
  expect(isHarmed("c", [at(5, { answered: 12 }), at(35)])).toBe(false)
  expect(isHarmed("c", [at(5), at(35, { asked: 29 })])).toBe(false)
  expect(isHarmed("c", [at(5), at(35)], { groups: ["region", "schedulers"] })).toBe(false)
})

test("each new replica counts as one move, also on the same machine", () => {
  const rebuilt = [...peersOn("ab"), { id: 1, machine: "c", role: Voter }]
  const sightings = [
    at(1),
    at(2, { peers: peersOn("abcd") }),
    at(3, { peers: peersOn("abd") }),
    at(4, { peers: rebuilt })
  ]
  expect(verdictOf("c", sightings).moves).toBe(2)
})
