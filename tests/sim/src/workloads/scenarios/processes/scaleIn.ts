/**
 * Scenarios of a deploy that also scales in, and therefore stops a permanent node and the extra nodes at the same
 * moment.
 */
import { metapb } from "@reefkv/wire"
import type { Scenario, Scenarios } from "../calm.ts"

const extra = { tenure: metapb.Tenure.Sharing }
const keys = [..."abcdefghijkl"]

const stopThreeOfFive = (members: number, what: string): Scenario => ({
  what,
  options: {
    stores: 5,
    members,
    storeRecords: [{}, {}, {}, extra, extra],
    // As in production, a stopped store counts as alive for longer than an extra store waits for its replicas to move.
    scheduler: { schedulers: ["balance-leader", "balance-region"], storeDisconnectedMs: 5_000, mergeScheduleLimit: 0 }
  },
  plot: (s) => {
    s.splitInto(...keys.slice(1))
    s.haltScheduling(false)
    s.forMs(s.rng.between(400, 900))
    const stopped = s.stores.slice(2)
    const events = s.schedulerEvents()
    for (const store of stopped.slice(1)) store.stop(() => {})
    // Stop the permanent store only after the hand-over is planned. A real permanent node stops its scheduler before
    // its store, so the first plans still rely on that store.
    s.run.until(
      "the hand-over is planned",
      () =>
        events.some((one) => one.type === "OperatorStarted" && one.desc === "replace-away-replica")
          ? undefined
          : "no plan",
      5_000,
      1
    )
    s.cluster.group?.leader.stop(() => {})
    stopped[0]!.stop(() => {})
    s.until("the three stores have stopped", () => stopped.every(({ host }) => host.phase === "down"))
    for (const key of keys) s.put(key, "written by two stores")
  }
})

export const scaleIn: Scenarios = {
  "stop-three-of-five": stopThreeOfFive(
    0,
    "every region keeps a quorum if two extra stores and a permanent one stop while the balancers move replicas"
  ),
  "stop-three-with-scheduler": stopThreeOfFive(3, "they also keep it if the scheduler's leader stops at that moment")
}
