/** The status of a group of schedulers follows what its members measure of each other. */
import { expect, test } from "bun:test"
import { Group } from "./Group.ts"

const names = ["a", "b", "c"]
const started = () => {
  const group = new Group(1)
  for (const name of names) group.start(name, names)
  group.awaitMembers(names)
  group.wait(2_000)
  const leader = group.awaitLeader()
  return { group, followers: names.filter((name) => name !== leader.name).map((name) => group.at(name)) }
}
const linesOf = (group) =>
  group
    .askLeader((scheduler) => scheduler.problems)
    .flatMap(({ kind, text }) => (kind === "no-store" ? [] : [`${kind}: ${text}`]))

test("a cut between two followers is named, although both answer the leader", () => {
  const { followers, group } = started()
  const [deaf, other] = followers
  expect(linesOf(group)).toEqual([])
  const router = deaf.member.router()
  const { onRaftMessages } = router
  const otherId = other.member.view.self.id
  router.onRaftMessages = (messages) => onRaftMessages(messages.filter(({ fromPeer }) => fromPeer.storeId !== otherId))
  group.wait(6_000)
  expect(linesOf(group)).toEqual([
    `unreachable: scheduler ${deaf.name} (${deaf.name}:2379) is unreachable: it receives nothing from scheduler ${other.name} (${other.name}:2379)`
  ])
  router.onRaftMessages = onRaftMessages
  group.wait(6_000)
  expect(linesOf(group)).toEqual([])
})

test("a member that loses a third of its messages is named, and every member avoids it", () => {
  const { followers, group } = started()
  const [lossy] = followers
  const router = lossy.member.router()
  const { onRaftMessages } = router
  router.onRaftMessages = (messages) => (group.rng.chance(0.33) ? undefined : onRaftMessages(messages))
  group.wait(12_000)
  expect(linesOf(group)).toEqual([
    expect.stringMatching(new RegExp(`^bad-network: the network of scheduler ${lossy.name} .* lost$`))
  ])
  expect(names.map((name) => group.at(name).member.health.avoids(lossy.member.view.self.id))).toEqual([
    true,
    true,
    true
  ])
})
