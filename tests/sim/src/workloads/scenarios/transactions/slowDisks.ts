/** Disks that stay slow. Each write takes longer than the scheduler's usual window of timestamps. */
import type { CalmChange, Scenario, Scenarios } from "../calm.ts"
import { production } from "../leases/staleRead.ts"
import { increment, Transacting } from "./transacting.ts"

const windowMs = 50

const staySlow = (what: string, change: CalmChange): Scenario => ({
  what,
  options: { ...production, ...change, scheduler: { tsoSaveIntervalMs: windowMs } },
  plot: (s) => {
    const { group, scheduler } = s.cluster
    const disks = [...s.stores, ...(group?.members ?? [scheduler])].map(({ disk }) => disk)
    const stall = (ms: number): void => {
      for (const disk of disks) disk.stallLogMs = disk.stallDataMs = ms
    }
    stall(windowMs * s.rng.pick([1.1, 1.5]))
    s.forMs(500)
    const t = new Transacting(s)
    const process = t.process()
    for (let i = 0; i < 5; i++) {
      const read = t.do("a transaction", (client) => client.transaction((txn) => increment(txn, "k")), process)
      s.assert(read === i, `increment ${i} has read ${read}`)
      s.forMs(s.rng.pick([0, 1_000]))
    }
    stall(0)
  }
})

export const slowDisks: Scenarios = {
  "txn/slow-disks": staySlow("transactions commit while all disks stay slow", {}),
  "txn/slow-disks-in-group": staySlow("transactions commit while the disks of a scheduler group stay slow", {
    members: 3
  })
}
