/** Commands that change a region, by an operator of the scheduler. */
import type { OperatorRequest } from "@reefkv/scheduler"
import { Effect } from "effect"
import type { Lab } from "../Lab.ts"
import type { Until } from "../protocol.ts"
import { type Command, refuse, storeOf, wholeOf } from "./Command.ts"

const operator = (lab: Lab, what: string, request: OperatorRequest): void => {
  if (lab.cluster.scheduler.service === undefined) refuse("the scheduler is down")
  lab.cluster.scheduler.ask((service) =>
    Effect.match(service.addOperator(request), {
      onSuccess: () => lab.observer.say("answer", what),
      onFailure: ({ message }) => lab.observer.say("error", message)
    })
  )
}
/** `first` and `last` in key order are for tours and links. */
const regionId = (lab: Lab, word: string | undefined): number => {
  if (word !== "first" && word !== "last") return wholeOf(word, "the id of a region", Number.MAX_SAFE_INTEGER)
  const found = lab.cluster
    .knownRegions()
    .find(({ endKey, startKey }) => (word === "first" ? startKey : endKey).length === 0)
  return found?.id ?? refuse(`no region is the ${word} one now`)
}
const storeId = (lab: Lab, word: string | undefined): number => storeOf(lab, word).storeId

/** Most operators of a quiet cluster have ended then. */
const operated: Until = { forMs: 1_000 }

export const regionCommands: ReadonlyArray<Command> = [
  {
    name: "split",
    usage: "split REGION",
    what: "splits a region at its middle key",
    until: operated,
    run: (lab, [id]) => {
      operator(lab, `the leader of region ${regionId(lab, id)} looks for the middle of its keys`, {
        kind: "split-region",
        regionId: regionId(lab, id),
        policy: "approximate",
        keys: []
      })
    }
  },
  {
    name: "merge",
    usage: "merge REGION NEIGHBOUR",
    what: "merges a region into an adjacent region",
    until: operated,
    run: (lab, [id, into]) =>
      operator(lab, `region ${regionId(lab, id)} merges into region ${regionId(lab, into)}`, {
        kind: "merge-region",
        regionId: regionId(lab, id),
        targetRegionId: regionId(lab, into)
      })
  },
  {
    name: "lead",
    usage: "lead REGION STORE",
    what: "transfers the leader of a region to a store",
    until: operated,
    run: (lab, [id, to]) =>
      operator(lab, `region ${id} transfers its leadership`, {
        kind: "transfer-leader",
        regionId: regionId(lab, id),
        toStoreId: storeId(lab, to)
      })
  },
  {
    name: "grow",
    usage: "grow REGION STORE",
    what: "adds a replica of a region",
    until: operated,
    run: (lab, [id, to]) =>
      operator(lab, `region ${id} gets a replica`, {
        kind: "add-peer",
        regionId: regionId(lab, id),
        storeId: storeId(lab, to)
      })
  },
  {
    name: "shrink",
    usage: "shrink REGION STORE",
    what: "removes a replica of a region",
    until: operated,
    run: (lab, [id, from]) =>
      operator(lab, `region ${id} loses a replica`, {
        kind: "remove-peer",
        regionId: regionId(lab, id),
        storeId: storeId(lab, from)
      })
  }
]
