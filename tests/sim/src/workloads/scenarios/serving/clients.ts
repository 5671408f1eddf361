/** Guarantees of the client that do not depend on the cluster. */
import type { Outcome } from "../../KvClient.ts"
import type { Scenarios } from "../calm.ts"

export const clients: Scenarios = {
  client_timeout: {
    what: "a client reaches no store: its call ends at its timeout, also if its wall clock jumps",
    plot: (s) => {
      const { clients: host, network, scheduler } = s.cluster
      s.put("k", "1")
      const client = s.newClient()
      s.run.wait<Outcome>("get k", (done) => client.get("k", done))
      const unreachable = s.stores.map((store) => store.host)
      if (s.rng.chance(0.5)) unreachable.push(scheduler.host)
      network.partition([[host], unreachable])
      let outcome: Outcome | undefined
      // KvClient fails the run if the call takes longer than its timeout.
      client.get("k", (ended) => {
        outcome = ended
      })
      s.forMs(s.rng.between(0, 500))
      host.wallSkewMs = s.rng.pick([0, -20_000, 20_000])
      s.until("the call ends", () => outcome !== undefined, 60_000)
      s.assert(outcome?.type === "given up", `the call is ${outcome?.type}`)
    }
  }
}
