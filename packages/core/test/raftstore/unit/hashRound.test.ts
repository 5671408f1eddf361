import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { HashRound } from "../../../src/raftstore/state/HashRound.ts"
import { bytes } from "../support/values.ts"

const { DemotingVoter, IncomingVoter, Learner, Voter } = metapb.PeerRole
const roles: Readonly<Record<string, metapb.PeerRole>> = { V: Voter, L: Learner, I: IncomingVoter, D: DemotingVoter }

const roundOf = (members: string): HashRound => {
  const peers = [...members].map((role, i) => metapb.Peer.create({ id: i + 1, storeId: i + 1, role: roles[role]! }))
  return new HashRound(metapb.Region.create({ id: 7, peers }), 40, false, 0)
}

// One letter for each member: its role, and its hash or "-" for no report.
test.each([
  ["VVV", "abb", "b"],
  ["VVV", "aa-", "a"],
  ["VVV", "ab-", ""],
  ["VVV", "abc", ""],
  ["VV", "ab", ""],
  ["VVVV", "aabb", ""],
  ["VVVVV", "aa---", ""],
  ["VVVLL", "ab-aa", ""],
  ["VL", "ab", "a"],
  ["VVDI", "abab", ""],
  ["VVDI", "abaa", "a"],
  ["VVDI", "aabb", "a"]
])("the members %s with the hashes %s have the majority '%s'", (members, hashes, expected) => {
  const round = roundOf(members)
  for (const [i, hash] of [...hashes].entries()) if (hash !== "-") round.add(i + 1, bytes(hash))
  expect(round.majority).toEqual(expected === "" ? undefined : bytes(expected))
})

test("a repeated report and the report of a non-member do not count as votes", () => {
  const round = roundOf("VVV")
  for (const peerId of [1, 1, 9]) round.add(peerId, bytes("a"))
  expect(round.majority).toBeUndefined()
  expect(round.unanswered.map(({ id }) => id)).toEqual([2, 3])
})
