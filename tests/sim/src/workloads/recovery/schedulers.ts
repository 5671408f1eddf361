/** The loss of most schedulers, and the guide's step for it. */
import type { SimGroup, SimMember } from "@reefkv/sim"
import { isInJointState, isVoter } from "@reefkv/wire"
import { Effect } from "effect"
import { someTime } from "../scenarios/aimed.ts"
import type { Steps } from "../scenarios/steps.ts"

const keepAloneMsMax = 20_000
const jointStepsMax = 2_000

export const buryMember = (member: SimMember): void => {
  member.wanted = false
  member.kill(true)
}

/** Destroys all members but one, and returns that one. A dead member may be in the middle of its removal. */
export const destroySchedulers = (s: Steps, group: SimGroup): SimMember => {
  const { leader } = group
  const [first, ...rest] = s.rng.shuffle(group.members.filter((one) => one !== leader))
  const survivor = s.rng.pick([leader, leader, ...rest])
  const { id } = first!.running!.view.self
  buryMember(first!)
  if (s.rng.chance(0.6)) {
    someTime(s, 1_000, 4_000)
    leader.run((member) => member.remove(id))
    const isJoint = () =>
      survivor
        .running!.router()!
        .regions()
        .some(({ region }) => isInJointState(region))
    for (let step = 0; step < jointStepsMax && !isJoint(); step++) s.forMs(0.05)
    if (isJoint()) s.run.count("jointSchedulers")
    if (s.rng.chance(0.2)) someTime(s, 0, 10)
  }
  for (const member of group.members) if (member !== survivor) buryMember(member)
  return survivor
}

/** Repeats `ctl member keep-alone --force` until it succeeds, unless the survivor serves without it. */
export const keepAlone = (s: Steps, survivor: SimMember): void => {
  const untilMs = s.world.nowMs + keepAloneMsMax
  const members = () => survivor.running!.router()!.regions()[0]!.region.peers
  while (members().length > 1) {
    s.forMs(1_000)
    // The removal may have left the survivor as the only voter. Its dead learners are then removed as usual.
    const voters = members().filter(isVoter)
    if (voters.length === 1 && voters[0]!.id === survivor.running!.view.self.id) {
      const learner = members().find((one) => !isVoter(one))
      if (learner !== undefined) survivor.run((member) => member.remove(learner.id))
      s.assert(s.world.nowMs < untilMs, "the dead learners cannot be removed")
      continue
    }
    const refusal = s.run.wait<string | undefined>("an answer to keep-alone", (done) =>
      survivor.run((member) =>
        Effect.match(member.keepAlone, { onSuccess: () => done(undefined), onFailure: ({ message }) => done(message) })
      )
    )
    s.assert(refusal === undefined || s.world.nowMs < untilMs, `keep-alone is refused for ever: ${refusal}`)
  }
  s.until("the last scheduler serves", () => survivor.tenure !== undefined && s.cluster.group?.leader === survivor)
  s.run.count("schedulersKeptAlone")
}
