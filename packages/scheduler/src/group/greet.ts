/**
 * Each member periodically sends Hello requests ("greetings") to the other members. From the responses it learns the
 * addresses of members that joined while it was down, which members are healthy, and whether it must exit.
 */
import { type ClusterId, grouppb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { GroupError, helloIntervalMs, helloTimeoutMs, removedError } from "./GroupLinks.ts"
import type { LocalMember } from "./LocalMember.ts"
import { whyOutdated } from "./moves.ts"
import { listOf } from "./peerLists.ts"

export const answerGreeting = (member: LocalMember, request: grouppb.HelloRequest): grouppb.HelloResponse => {
  const { callers, options, self, view } = member
  const { clusterId, sender } = request
  if (sender !== undefined) {
    if (clusterId === 0n) callers.add(sender.address)
    else if (clusterId === member.clusterId()) view.onHeard(sender)
    else callers.greeter = sender.address
  }
  const group = member.identity()?.group
  const moving = member.moving()
  return grouppb.HelloResponse.create({
    clusterId: member.clusterId(),
    ...(moving === undefined ? { receiver: self } : { moving }),
    followsMoves: true,
    acknowledged: view.acknowledged(),
    heardIds: view.others().flatMap((one) => (one.isHealthy ? [one.id] : [])),
    initialMembers: listOf(options.initialMembers),
    isRetired: member.isRetired,
    isRecovering: group === undefined && options.node?.isRecovering === true,
    isReady: member.identity() !== undefined,
    hasRecords: member.ownClusterId !== undefined,
    founders: group?.isFounder === true ? [...group.members] : [],
    members: view.members().map((one) => (one.id === self.id ? (moving ?? one) : one)),
    removed: [...view.roster.removed],
    leaderAddress: view.leader()?.address ?? "",
    health: member.health.report(),
    ...member.groupClock.report()
  })
}

export const greetOthers = Effect.fnUntraced(function* (member: LocalMember): Effect.fn.Return<void, GroupError> {
  const { links, options, self, view } = member
  const clusterId = member.clusterId()
  const addresses = new Set([...view.toGreet(), ...options.initialMembers].map(({ address }) => address))
  addresses.delete(self.address)
  const foreign: Array<{ readonly address: string; readonly clusterId: ClusterId }> = []
  let ownAnswers = 0
  const greet = Effect.fnUntraced(function* (address: string) {
    const result = yield* Effect.result(links.hello(address, { clusterId, sender: self }, helloTimeoutMs))
    // A missing answer needs no handling here, because it shows in that member's health.
    if (Result.isFailure(result) || result.success.clusterId === 0n) return
    const answer = result.success
    if (answer.clusterId !== clusterId) return void foreign.push({ address, clusterId: answer.clusterId })
    ownAnswers++
    if (answer.removed.some(({ id }) => id === self.id)) return yield* removedError(self)
    const outdated = whyOutdated(self, answer)
    if (outdated !== undefined) return yield* outdated
    view.learn(answer.members)
    view.onAcknowledged(answer.acknowledged)
    if (answer.receiver !== undefined) view.onHeard(answer.receiver)
  })
  const endRound = view.beginRound()
  yield* Effect.forEach(addresses, greet, { concurrency: "unbounded", discard: true })
  endRound()
  // Exit only if a majority is in another cluster, so that one member with a wrong directory cannot stop the correct
  // members.
  const [first] = foreign
  const agreeing = foreign.filter((one) => one.clusterId === first?.clusterId).length
  if (first !== undefined && ownAnswers === 0 && agreeing * 2 > addresses.size + 1) {
    return yield* new GroupError({
      foreign: "directory",
      message: `the data directory belongs to cluster ${clusterId}, but ${first.address} and most other members to cluster ${first.clusterId}: start with this member's own directory, or with an empty one`
    })
  }
  yield* Effect.sleep(helloIntervalMs)
})
