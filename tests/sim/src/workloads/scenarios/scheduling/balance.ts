/** Scenarios in which the scheduler balances leaders and replicas automatically. */
import type { Scenarios } from "../calm.ts"

const spread = (counts: ReadonlyArray<number>): number => Math.max(...counts) - Math.min(...counts)

export const balance: Scenarios = {
  "leaders-and-replicas-spread": {
    what: "the scheduler moves leaders and replicas until all stores have about as many, after eight regions used only three of four",
    options: { stores: 4, scheduler: { schedulers: ["balance-leader", "balance-region"] } },
    plot: (s) => {
      s.splitInto("b", "c", "d", "e", "f", "g", "h")
      const regionsOn = (isCounted: (role: string) => boolean): Array<number> =>
        s.stores.map(({ running }) => running?.router.regions().filter(({ role }) => isCounted(role)).length ?? 0)
      const replicas = () => regionsOn(() => true)
      const leaders = () => regionsOn((role) => role === "leader")
      s.assert(spread(replicas()) === 8, `the stores have ${replicas()} replicas before`)
      s.haltScheduling(false)
      s.until("leaders and replicas are spread", () => spread(replicas()) <= 3 && spread(leaders()) <= 2, 60_000)
    }
  }
}
