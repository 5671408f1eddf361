/** Recovers a group that has permanently lost its majority: one member removes all others without a quorum. */
import type { RouterService } from "@reefkv/core"
import { confStateOf, isQuorum } from "@reefkv/core"
import { epochOf, isVoter } from "@reefkv/wire"
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { LocalMember } from "./LocalMember.ts"
import { regionId } from "./records.ts"

/**
 * Added to the epoch and the term, so that they exceed any value that the lost members can have reached on their own.
 */
const headStart = 1_000_000
const attemptsMax = 50
const attemptPauseMs = 100
const replicaWaitMsMax = 4_000
const replicaPollMs = 200

/**
 * Makes this member the only member of its group. A member that is waiting for a majority to confirm its address change
 * has no replica yet, so that wait is ended first.
 */
export const keepAlone = Effect.fnUntraced(function* (member: LocalMember): Effect.fn.Return<void, SchedulerError> {
  const { identity, self, view } = member
  member.isKeptAlone = true
  for (let waitedMs = 0; waitedMs < replicaWaitMsMax; waitedMs += replicaPollMs) {
    if (view.router !== undefined || identity()?.group === undefined) break
    yield* Effect.sleep(replicaPollMs)
  }
  member.isKeptAlone = false
  if (view.router !== undefined) return yield* giveUpOthers(member, view.router)
  const why = identity()?.group === undefined ? "is in no group" : `waits: ${member.waitsFor() ?? "it is starting"}`
  return yield* schedulerError("refused", `scheduler ${self.name} ${why}`)
})

const giveUpOthers = Effect.fnUntraced(function* ({ saveMayLackWrites, view }: LocalMember, router: RouterService) {
  const refuse = (why: string) => schedulerError("refused", `scheduler ${view.self.name} keeps its group: ${why}`)
  const peers = router.region(regionId)?.region.peers ?? []
  const alive = view
    .members()
    .filter(({ id, isHealthy }) => isHealthy && peers.some((one) => one.id === id && isVoter(one)))
  if (isQuorum(confStateOf({ peers }), (id) => alive.some((one) => one.id === id))) {
    return yield* refuse(`a majority answers (${alive.map(({ name }) => name).join(", ")})`)
  }
  yield* saveMayLackWrites(true)
  for (let attempt = 1; ; attempt++) {
    const status = router.region(regionId)
    if (status === undefined || status.region.peers.length === 0) return yield* refuse("it has no records")
    const epoch = epochOf(status.region)
    const next = { confVer: epoch.confVer + headStart, version: epoch.version }
    const answer = yield* router.recover({ type: "keepAlone", regionId, epoch, next, term: status.term + headStart })
    if (answer._tag === "Recovered") return yield* Effect.logWarning("all other schedulers were removed from the group")
    if (!answer.isTemporary || attempt === attemptsMax) return yield* refuse(answer.reason)
    yield* Effect.sleep(attemptPauseMs)
  }
})
