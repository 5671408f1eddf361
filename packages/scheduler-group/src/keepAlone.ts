/** The way back for a group that has lost its majority for good: one member gives up all others. */
import type { RouterService } from "@reefkv/core"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { epochOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { GroupView } from "./GroupView.ts"
import { regionId } from "./records.ts"

/** Above the epoch and the term that the lost members can have reached without this one. */
const lead = 1_000_000
const attemptsMax = 50
const attemptPauseMs = 100

/** `beforeChange` saves that the records may lack writes. */
export const keepAlone = Effect.fnUntraced(function* (
  router: RouterService,
  view: GroupView,
  beforeChange: Effect.Effect<void, SchedulerError>
): Effect.fn.Return<void, SchedulerError> {
  const refuse = (why: string) => schedulerError("refused", `scheduler ${view.self.name} keeps its group: ${why}`)
  const members = view.members()
  const voters = members.filter(({ isVoter }) => isVoter)
  const alive = voters.filter(({ isHealthy }) => isHealthy)
  if (alive.length * 2 > voters.length) {
    return yield* refuse(`a majority answers (${alive.map(({ name }) => name).join(", ")})`)
  }
  yield* beforeChange
  for (let attempt = 1; ; attempt++) {
    const status = router.region(regionId)
    if (status === undefined || status.region.peers.length === 0) return yield* refuse("it has no records")
    const epoch = epochOf(status.region)
    const next = { confVer: epoch.confVer + lead, version: epoch.version }
    const answer = yield* router.recover({ type: "keepAlone", regionId, epoch, next, term: status.term + lead })
    if (answer._tag === "Recovered") return yield* Effect.logWarning("all other schedulers are given up")
    if (!answer.isTemporary || attempt === attemptsMax) return yield* refuse(answer.reason)
    yield* Effect.sleep(attemptPauseMs)
  }
})
