/** Operators that make no progress, or whose region was changed by another request. */
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { SimStore } from "@reefkv/sim"
import type { Scenarios } from "../calm.ts"
import { change, peerOn, remove, type Steps } from "../steps.ts"

type Ended = Extract<SchedulerEvent, { type: "OperatorEnded" }>

/** An operator adds a replica on a spare store, and waits for its snapshot, which is held. */
const addHeld = (
  s: Steps
): { readonly spare: SimStore; readonly ended: () => ReadonlyArray<Ended>; readonly release: () => void } => {
  s.put("k", "1")
  const { region } = s.leader("k")
  const spare = s.spares("k")[0]
  const events = s.schedulerEvents()
  const heldBack = s.wires.gate((_head, _from, to) => (to === spare ? "hold" : undefined))
  s.operator({ kind: "add-peer", regionId: region.id, storeId: spare.storeId })
  s.until("the learner exists", () => peerOn(s.leads("k")?.region ?? region, spare) !== undefined)
  const ended = () => events.filter((event) => event.type === "OperatorEnded")
  return { spare, ended, release: () => heldBack.end() }
}

export const operators: Scenarios = {
  operator_expires: {
    what: "an operator that waits for a snapshot which never arrives ends at its timeout",
    options: { stores: 4, scheduler: { regionOperatorTimeoutMs: 2_000 } },
    plot: (s) => {
      const { ended, release } = addHeld(s)
      s.forMs(4_000)
      s.assert(ended().length === 1 && ended()[0]!.outcome === "timeout", `it has ended: ${JSON.stringify(ended())}`)
      release()
    }
  },
  operator_gives_way: {
    what: "an operator ends when a request changes the members of its region meanwhile",
    options: { stores: 4 },
    plot: (s) => {
      const { spare, ended, release } = addHeld(s)
      const gone = s.followers("k").find((store) => store !== spare)!
      const { store, region } = s.leader("k")
      s.admin(store, region, change(remove(peerOn(region, gone)!)))
      s.forMs(500)
      s.assert(ended().length === 1 && ended()[0]!.outcome === "cancelled", `it has ended: ${JSON.stringify(ended())}`)
      release()
    }
  }
}
