/** A member that a joint change demotes can still win an election, and cannot complete that change itself. */
import { expect, test } from "bun:test"
import { eraftpb, metapb, raft_cmdpb } from "@reefkv/wire"
import { preferIntervalMs } from "../../../../packages/scheduler/src/group/preferLeader.ts"
import { peerOf, regionId } from "../../../../packages/scheduler/src/group/records.ts"
import { headerIn } from "../../../../packages/scheduler/src/group/replica.ts"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"
import { get, put } from "./requests.ts"

const abc = ["a", "b", "c"]

/** Returns a group in a joint configuration that demotes the leader and one other member. */
const demotingLeader = () => {
  const group = new Group(seedOr(1))
  for (const name of abc) group.start(name, abc)
  group.awaitMembers(abc)
  group.askLeader(put("key", "value"))
  const leader = group.awaitLeader()
  const [staying, other] = abc.filter((name) => name !== leader.name) as [string, string]
  const changes = [leader.name, other].map((name) =>
    raft_cmdpb.ChangePeerRequest.create({
      changeType: eraftpb.ConfChangeType.AddLearnerNode,
      peer: peerOf(group.at(name).member!.view.self.id, metapb.PeerRole.Learner)
    })
  )
  const router = leader.member!.view.router!
  group.ask(leader, () =>
    router.adminEffect({ header: headerIn(router, 0), command: { type: "changePeers", changes } })
  )
  const roles = router.region(regionId)!.region.peers.map(({ role }) => role)
  expect(roles.filter((role) => role === metapb.PeerRole.DemotingVoter)).toHaveLength(2)
  return { group, leader, staying }
}

test("a leader that is being demoted hands over, so that the group leaves its joint configuration", () => {
  const { group, staying } = demotingLeader()
  // The new leader completes the change, and then promotes the two learners again.
  group.awaitMembers(abc)
  expect(group.awaitLeader().name).toBe(staying)
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a leader that is being demoted keeps serving while its only successor is stopping", () => {
  const { group, leader, staying } = demotingLeader()
  group.ask(group.at(staying), (member) => member.retire)
  group.wait(2 * preferIntervalMs)
  expect(group.leader()?.name).toBe(leader.name)
})
