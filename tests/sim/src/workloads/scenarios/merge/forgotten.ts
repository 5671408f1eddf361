/** Scenarios in which a replica misses a merge or its end, and no store can tell it the outcome. */
import type { SimStore } from "@reefkv/sim"
import { destroy } from "../../recovery/runCommand.ts"
import { electionMs, type Scenario, type Scenarios } from "../calm.ts"
import { giveUp, recover } from "../damage/lostQuorum.ts"
import { heartbeatOf, type Steps } from "../steps.ts"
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

/** Moves the region to the spare stores, and removes the stores that have seen its merges from the cluster. */
const loseWitnesses = (s: Steps, key: string, spares: ReadonlyArray<SimStore>): void => {
  const witnesses = s.membersOf(s.region(key))
  for (const spare of spares) s.addCaughtUp(key, spare)
  for (const store of witnesses) s.removePeer(key, store)
  giveUp(s, witnesses)
}

/** Merges two regions after their replicas on the bystander were replaced. The bystander is down, and learns nothing. */
const mergeWithoutBystander = (s: Steps, successor: SimStore): { m: Merging; away: SimStore } => {
  const m = Merging.ofTwo(s)
  const away = m.bystander
  s.kill(away)
  for (const key of [m.from, m.into]) {
    s.addCaughtUp(key, successor)
    s.removePeer(key, away)
  }
  m.complete()
  return { m, away }
}

export const forgottenMerges: Scenarios = {
  "merge/missed-entirely": {
    what: "a replica that was away during the whole merge is destroyed, although the tombstones have left the cluster",
    options: { stores: 7 },
    plot: (s, { spares: [first, ...others] }) => {
      const { away, m } = mergeWithoutBystander(s, first)
      loseWitnesses(s, m.into, others)
      s.start(away)
      m.untilGone()
      s.addCaughtUp(m.from, away)
      s.holds(away, m.from, m.from)
    }
  },
  "merge/missed-by-the-last-copy": {
    what: "a replica that has missed a merge stays for a recovery, if all stores of the merged region are lost",
    options: { stores: 7 },
    plot: (s, { spares: [first, ...others] }) => {
      const { away, m } = mergeWithoutBystander(s, first)
      s.until("the scheduler knows the merge", () => s.knownRegion(m.sourceId) === undefined)
      for (const store of s.membersOf(s.region(m.into))) destroy(s, store)
      s.start(away)
      s.forMs(3 * away.running!.handle.config.stalePeerCheckMs)
      s.assert(s.status(away, m.sourceId) !== undefined, "the last copy of the keys was destroyed")
      recover(s, [away, ...others])
      s.mustGet(m.from, m.from)
    }
  },
  "merge/missed-with-the-next-one": {
    what: "a frozen source and its target are both destroyed, if the target has merged too and the tombstones have left",
    options: { stores: 7 },
    plot: (s, { spares: [first, ...others] }) => {
      s.splitInto("zz")
      const m = Merging.ofTwo(s)
      const away = m.bystander
      const lagging = m.commitWithout(away)
      s.kill(away)
      lagging.end()
      for (const key of [m.into, "zz"]) {
        s.addCaughtUp(key, first)
        s.removePeer(key, away)
      }
      const next = new Merging(s, m.into, "zz")
      next.complete()
      loseWitnesses(s, "zz", others)
      s.start(away)
      next.untilGone()
      m.untilGone()
      s.addCaughtUp(m.from, away)
      s.holds(away, m.from, m.from)
    }
  },
  "merge/unknown-target-lives": {
    what: "a lagging replica stays if its region has only keys of a merge's source left, although the scheduler does not know it",
    plot: (s) => {
      const m = Merging.ofTwo(s, ["z", "a"])
      const away = m.bystander
      const lagging = m.commitWithout(away)
      const { peerId } = s.status(away, m.targetId)!
      s.hand((frame) => (heartbeatOf(frame) === m.targetId ? "lose" : "pass"))
      s.split("t")
      s.until("the scheduler has lost the target", () => s.knownRegion(m.targetId) === undefined)
      s.forMs(50 * electionMs)
      s.assert(s.status(away, m.targetId)?.peerId === peerId, "the replica was destroyed")
      lagging.end()
    }
  },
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
