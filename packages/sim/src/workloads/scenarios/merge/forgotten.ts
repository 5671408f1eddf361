/** Scenarios in which a frozen source misses the end of its merge, and no store can tell it the outcome. */
import { electionMs, type Scenario, type Scenarios } from "../calm.ts"
import { giveUp } from "../damage/lostQuorum.ts"
import { heartbeatOf } from "../steps.ts"
import { isOfType, Merging, Type } from "./merging.ts"

const afterTombstonesLeft = (what: string, splitKeys: ReadonlyArray<string>): Scenario => ({
  what,
  options: { stores: 6 },
  plot: (s, { spares }) => {
    const m = Merging.ofTwo(s)
    const away = m.bystander
    const witnesses = s.membersOf(m.source).filter((store) => store !== away)
    const lagging = m.commitWithout(away)
    s.kill(away)
    lagging.end()
    for (const spare of spares) s.addCaughtUp(m.into, spare)
    for (const store of [away, ...witnesses]) s.removePeer(m.into, store)
    giveUp(s, witnesses)
    if (splitKeys.length > 0) s.splitInto(...splitKeys)
    s.start(away)
    s.assert(m.isFrozenOn(away), "the store has lost the source too early")
    m.untilGone()
    s.addCaughtUp(m.from, away)
    s.holds(away, m.from, m.from)
  }
})

export const forgottenMerges: Scenarios = {
  "merge/tombstones-have-left": afterTombstonesLeft(
    "a frozen source is destroyed, although every store with its tombstone has left the cluster",
    []
  ),
  "merge/tombstones-have-left-and-target-splits": afterTombstonesLeft(
    "a frozen source is destroyed, although its tombstones have left and several regions have its keys now",
    ["g", "t"]
  ),
  "merge/unknown-source-lives": {
    what: "a frozen replica stays if its region has rolled back and split, although the scheduler does not know the region",
    options: { stores: 4 },
    plot: (s, { spares: [spare] }) => {
      const m = Merging.ofTwo(s, ["z", "a"])
      const away = m.bystander
      const decisions = m.freeze()
      s.kill(away)
      decisions.drop()
      s.wires.lose(isOfType(Type.MsgCommitMerge, Type.MsgAbortMerge))
      s.addCaughtUp(m.into, spare)
      s.removePeer(m.into, away)
      m.mustRollBack()
      s.hand((frame) => (heartbeatOf(frame) === m.sourceId ? "lose" : "pass"))
      s.split("t")
      s.until("the scheduler has lost the source", () => s.knownRegion(m.sourceId) === undefined)
      s.wires.lose((message, from, to) => message.regionId === m.sourceId && (from === away || to === away))
      s.start(away)
      s.forMs(40 * electionMs)
      s.assert(m.isFrozenOn(away), "the replica was destroyed")
    }
  }
}
