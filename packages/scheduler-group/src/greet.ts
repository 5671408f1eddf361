/**
 * Each member greets the others at intervals. The answers give it the addresses of members that joined while it was down, and
 * tell it which members are healthy, and whether it must end.
 */
import type { ClusterId } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { GroupError, type GroupLinks, helloIntervalMs, helloTimeoutMs, removedError, type Seat } from "./GroupLinks.ts"
import type { GroupView } from "./GroupView.ts"
import { whyOutdated } from "./moves.ts"

export const greetOthers = Effect.fnUntraced(function* (parts: {
  readonly clusterId: ClusterId
  readonly view: GroupView
  readonly links: GroupLinks
  readonly initialMembers: ReadonlyArray<Seat>
}): Effect.fn.Return<void, GroupError> {
  const { clusterId, initialMembers, links, view } = parts
  const { self } = view
  const addresses = new Set([...view.toGreet(), ...initialMembers].map(({ address }) => address))
  addresses.delete(self.address)
  const foreign: Array<{ readonly address: string; readonly clusterId: ClusterId }> = []
  let ownAnswers = 0
  const greet = Effect.fnUntraced(function* (address: string) {
    const result = yield* Effect.result(links.hello(address, { clusterId, sender: self }, helloTimeoutMs))
    // Silence shows in the member's health.
    if (Result.isFailure(result) || result.success.clusterId === 0n) return
    const answer = result.success
    if (answer.clusterId !== clusterId) return void foreign.push({ address, clusterId: answer.clusterId })
    ownAnswers++
    if (answer.removed.some(({ id }) => id === self.id)) return yield* removedError(self)
    const outdated = whyOutdated(self, answer)
    if (outdated !== undefined) return yield* outdated
    view.learn(answer.members)
    if (answer.receiver !== undefined) view.onHeard(answer.receiver)
  })
  const endRound = view.beginRound()
  yield* Effect.forEach(addresses, greet, { concurrency: "unbounded", discard: true })
  endRound()
  // One member with a wrong directory must not end the others, so only a majority counts.
  const [first] = foreign
  const agreeing = foreign.filter((one) => one.clusterId === first?.clusterId).length
  if (first !== undefined && ownAnswers === 0 && agreeing * 2 > addresses.size + 1) {
    return yield* new GroupError({
      message: `the data directory belongs to cluster ${clusterId}, but ${first.address} and most other members to cluster ${first.clusterId}: start with this member's own directory, or with an empty one`
    })
  }
  yield* Effect.sleep(helloIntervalMs)
})
