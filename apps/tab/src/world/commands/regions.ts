/** Commands that change a region, by an operator of the scheduler. */
import type { Lab } from "../Lab.ts"
import { act, acted } from "./act.ts"
import { type Command, refuse, storeOf, wholeOf } from "./Command.ts"

/** `first` and `last` in key order are for tours and links. */
const regionId = (lab: Lab, word: string | undefined): number => {
  if (word !== "first" && word !== "last") return wholeOf(word, "the id of a region", Number.MAX_SAFE_INTEGER)
  const found = lab.cluster
    .knownRegions()
    .find(({ endKey, startKey }) => (word === "first" ? startKey : endKey).length === 0)
  return found?.id ?? refuse(`no region is the ${word} one now`)
}

const withStore = (name: string, what: string, action: "transferLeader" | "addPeer" | "removePeer"): Command => ({
  name,
  usage: `${name} REGION STORE`,
  what,
  until: acted,
  run: (lab, [id, store]) => act(lab, { action, regionId: regionId(lab, id), storeId: storeOf(lab, store).storeId })
})

export const regionCommands: ReadonlyArray<Command> = [
  {
    name: "split",
    usage: "split REGION",
    what: "splits a region at its middle key",
    until: acted,
    run: (lab, [id]) => act(lab, { action: "split", regionId: regionId(lab, id) })
  },
  {
    name: "merge",
    usage: "merge REGION NEIGHBOUR",
    what: "merges a region into an adjacent region",
    until: acted,
    run: (lab, [id, into]) => act(lab, { action: "merge", regionId: regionId(lab, id), targetId: regionId(lab, into) })
  },
  withStore("lead", "transfers the leader of a region to a store", "transferLeader"),
  withStore("grow", "adds a replica of a region", "addPeer"),
  withStore("shrink", "removes a replica of a region", "removePeer")
]
