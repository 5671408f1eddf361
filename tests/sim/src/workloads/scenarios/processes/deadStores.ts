/**
 * Scenarios that check that a dead store causes no more delay than one election. No leader is transferred to the dead
 * store, and an attempted transfer delays no request.
 */
import type { SimStore } from "@reefkv/sim"
import { electionMs, type Scenarios } from "../calm.ts"
import { peerOn, type Steps } from "../steps.ts"

/** Makes the store unresponsive, by isolating it or by cutting its power. */
const silence = (s: Steps, store: SimStore): void => (s.rng.chance(0.5) ? s.isolate(store) : s.kill(store))

const transfersTo = (s: Steps, store: SimStore, key: string): number => {
  const { id } = peerOn(s.region(key), store)!
  return s.countOf("LeaderTransferStarted", (event) => event.type === "LeaderTransferStarted" && event.toPeerId === id)
}

export const deadStores: Scenarios = {
  "transfer-to-silent-peer": {
    what: "a leader goes on serving while the target of a transfer does not respond, also if it has only just failed",
    plot: (s, { store, region, followers: [silent] }) => {
      s.put("k", "1")
      s.untilReplicated(region.id)
      silence(s, silent)
      s.forMs(s.rng.pick([5, 50, 500]))
      s.admin(store, s.region("k"), { type: "transferLeader", peer: peerOn(region, silent)! })
      const sinceMs = s.world.nowMs
      s.put("k", "2")
      s.assert(s.world.nowMs - sinceMs < 0.7 * electionMs, `a write took ${s.world.nowMs - sinceMs} ms`)
      s.forMs(2 * electionMs)
      s.heal()
      s.start(silent)
      s.holds(silent, "k", "2")
      s.assert(transfersTo(s, silent, "k") === 0, "the transfer began, or was not dropped")
    }
  },
  "balance-with-dead-store": {
    what: "no leader is moved to a dead store while the scheduler still counts it as alive",
    options: { scheduler: { schedulers: ["balance-leader"] } },
    plot: (s, { followers: [dead] }) => {
      const keys = ["b", "d", "f", "h", "j"]
      s.splitInto(...keys)
      s.untilKnown("the scheduler knows all regions", (regions) => regions.length === keys.length + 1)
      silence(s, dead)
      const planned = s.schedulerEvents()
      s.haltScheduling(false)
      s.forMs(2_000)
      const toDead = planned.flatMap((event) =>
        event.type === "OperatorStarted" &&
        event.plan.some((step) => step.type === "transferLeader" && step.toStoreId === dead.storeId)
          ? [event.operatorId]
          : []
      )
      s.assert(
        planned.some((event) => event.type === "OperatorStepSent" && toDead.includes(event.operatorId)),
        "the scheduler did not try it"
      )
      for (const key of ["a", ...keys]) s.assert(transfersTo(s, dead, key) === 0, `a transfer of ${key} began`)
    }
  },
  "stop-beside-dead-store": {
    what: "a stopping store gives all its leaders to the live store, also if the other one has only just failed",
    options: { store: { hibernateAfterTicks: 10 } },
    plot: (s, { store, followers: [dead, alive] }) => {
      const keys = ["a", "b", "d", "f"]
      s.splitInto(...keys.slice(1))
      s.forMs(s.rng.pick([50, 400]))
      silence(s, dead)
      s.forMs(5)
      const before = s.events.length
      const peersThere = keys.map((key) => peerOn(s.region(key), alive)!.id)
      s.stop(store)
      const targets = s.events
        .slice(before)
        .flatMap(({ event }) => (event.type === "LeaderTransferStarted" ? [event.toPeerId] : []))
      s.assert(
        targets.length === keys.length && peersThere.every((id) => targets.includes(id)),
        `leaders went to peers ${targets}, not to ${peersThere}`
      )
    }
  }
}
