/** A leader reads the members' clocks before it opens its term, and reports the clocks that are wrong. */

import { Effect } from "effect"
import type { Problem } from "../contract/Problem.ts"
import { gapText } from "../time/gap.ts"
import { helloTimeoutMs, type Member } from "./GroupLinks.ts"
import type { LocalMember } from "./LocalMember.ts"

/**
 * The timeout for reading the clocks. It rarely expires, because a majority has just elected this member, and so is
 * reachable.
 */
const readClocksMsMax = 5_000
const retryMs = 20

/**
 * Waits until enough members have reported their clocks. It only has to wait if this member was elected before its
 * Hello requests were answered.
 */
export const readClocks = ({ clusterId, groupClock: clock, links, self, view }: LocalMember): Effect.Effect<void> => {
  const askUntilInformed = Effect.fnUntraced(function* ({ address }: Member) {
    for (;;) {
      yield* Effect.result(links.hello(address, { clusterId: clusterId(), sender: self }, helloTimeoutMs))
      if (clock.isInformed()) return
      yield* Effect.sleep(retryMs)
    }
  })
  return Effect.suspend(() =>
    clock.isInformed()
      ? Effect.void
      : Effect.timeoutOrElse(Effect.raceAll(view.others().map(askUntilInformed)), {
          duration: readClocksMsMax,
          orElse: () =>
            Effect.logWarning("too few members have reported their time, so this leader trusts its own clock")
        })
  )
}

export const clockProblems = ({ groupClock: clock, view }: LocalMember): ReadonlyArray<Problem> =>
  view.members().flatMap(({ address, id, name }): ReadonlyArray<Problem> => {
    const aheadMs = clock.aheadMs(id === view.self.id ? undefined : id)
    if (aheadMs === 0) return []
    const member = name === address ? name : `${name} (${address})`
    return [
      {
        kind: "wrong-clock",
        severity: "warning",
        count: 1,
        machine: address,
        text: `the clock of scheduler ${member} is ${gapText(aheadMs)} the other clocks`,
        advice: clock.hasAgreed()
          ? "Set that clock, and keep it right with NTP. Until then the cluster takes its time from the other machines."
          : "Too few clocks answer to tell which is wrong, so check all of them. Until then the cluster takes the earlier time.",
        storeIds: [],
        regionIds: []
      }
    ]
  })
