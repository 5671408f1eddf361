/** Leases while a machine is suspended, or its wall clock is stepped. */
import type { CalmChange, Scenario, Scenarios } from "../calm.ts"
import { assertNotRead, hasLease, production } from "./staleRead.ts"

const suspendedLeader = (what: string, options: CalmChange, stopsWallClock: boolean): Scenario => ({
  what,
  options,
  plot: (s, { store: a, region }) => {
    s.put("k", "old")
    s.forMs(500)
    s.assert(hasLease(a) === s.cluster.options.store.leaseMs > 0, "the leader's lease does not match its setting")
    const sinceMs = s.world.nowMs
    const wake = a.host.suspend()
    s.isolate(a)
    s.until("another store leads", () => (s.leads("k")?.store ?? a) !== a)
    const written = s.answerOf(s.askWrite(s.leader("k").store, region, "k", "new"))
    s.assert(written._tag === "Written", `the new leader answered ${written._tag}`)
    if (stopsWallClock) a.host.wallSkewMs -= s.world.nowMs - sinceMs
    wake()
    for (let i = 0; i < 20; i++) assertNotRead(s, a, region)
  }
})

export const clocks: Scenarios = {
  "lease/suspended-leader": suspendedLeader(
    "a leader whose machine was suspended reads no overwritten value",
    production,
    false
  ),

  "lease/turned-off": suspendedLeader(
    "without leases, a leader reads no overwritten value even after both of its clocks have stood still",
    { ...production, store: { ...production.store, leaseMs: 0 } },
    true
  ),

  "lease/suspended-scheduler": {
    what: "a leader of the schedulers whose machine was suspended issues no timestamp after its successor's election",
    options: { checksLeases: true, members: 3 },
    plot: (s) => {
      const group = s.cluster.group!
      const old = group.leader
      s.until("the leader has a lease", () => old.running?.now() !== undefined)
      const wake = old.host.suspend()
      s.cluster.network.partition([[old.host], group.hosts.filter((host) => host !== old.host)])
      s.until("another member serves", () => group.leader !== old)
      wake()
      s.assert(old.tenure !== undefined, "the old leader has learned of its successor too early")
      for (let i = 0; i < 100; i++) {
        s.assert(old.running?.now() === undefined, "the old leader would issue timestamps")
        s.forMs(5)
      }
    }
  },

  "lease/clock-steps": {
    what: "a leader answers every read by its lease while the wall clocks are stepped by up to 300 ms in either direction",
    options: production,
    plot: (s, { store: a, region }) => {
      s.put("k", "v")
      s.forMs(500)
      const byIndex = s.sumOf("readsByIndex")
      const byLease = s.counter(a, "readsByLease")
      const steps = [300, 300, -300, 300, 300, -300, -300, ...Array.from({ length: 5 }, () => s.rng.between(-300, 300))]
      const readsPerStep = 25
      for (const stepMs of steps) {
        for (const { host } of s.stores) host.wallSkewMs += stepMs
        for (let i = 0; i < readsPerStep; i++) {
          s.assert(hasLease(a), `the leader has no lease ${i} reads after a step of ${stepMs} ms`)
          s.assert(s.answerOf(s.askRead(a, region, "k"))._tag === "Read", "a read has failed")
        }
      }
      s.assert(s.sumOf("readsByIndex") === byIndex, "a read has asked a quorum")
      s.assert(s.counter(a, "readsByLease") - byLease >= steps.length * readsPerStep, "reads by lease were not counted")
      s.assert(s.countOf("LeaderElected") === 0, "the leader has changed")
    }
  }
}
