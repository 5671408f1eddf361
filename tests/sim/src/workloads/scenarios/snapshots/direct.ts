/** Snapshots that are so large that a store without the region writes their rows in place. */
import { metapb } from "@reefkv/wire"
import type { Scenarios } from "../calm.ts"

const rows = 40
const value = "x".repeat(200)
const keyOf = (i: number): string => `w${String(i).padStart(2, "0")}`

export const direct: Scenarios = {
  "direct-snapshot/receiver-crashes": {
    what: "a receiver that crashes during a direct snapshot gets all rows, and keeps none that was deleted since",
    options: { stores: 4, store: { snapshotChunkBytes: value.length } },
    plot: (s, { store: leader, region, spares: [spare] }) => {
      s.fill("w", rows, value.length)
      s.cluster.network.limitBandwidth(leader.host, spare.host, 20_000)
      s.addPeer("w00", spare, metapb.PeerRole.Learner)
      const reached = keyOf(s.rng.pick([0, rows / 2, rows - 1]))
      s.until("a direct snapshot begins", () => spare.running?.handle.incoming.get(region.id)?.isDirect === true)
      s.until("a row is in place", () => s.local(spare, reached) !== undefined)
      s.kill(spare, s.rng.chance(0.5))
      s.delete("w00")
      s.put("z", "last")
      s.start(spare)
      s.holds(spare, "z", "last", 20_000)
      s.assert(s.local(spare, "w00") === undefined, "the spare has kept a deleted row of the first snapshot")
      for (let i = 1; i < rows; i++) s.holds(spare, keyOf(i), value)
    }
  }
}
