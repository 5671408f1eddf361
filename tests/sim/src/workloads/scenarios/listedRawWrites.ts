/** Which stores list their raw writes for a continuous backup (RawWrites.ts of @reefkv/storage). */
import { recordsOf } from "@reefkv/backup/reports"
import type { SimStore } from "@reefkv/sim"
import { EMPTY } from "@reefkv/wire"
import type { Scenarios } from "./calm.ts"
import { clientOn } from "./rawClients.ts"

const all = { start: EMPTY, end: EMPTY }
const longKeys = Array.from({ length: 70 }, (_, i) => [`${i}`.padEnd(4_000), "1"] as const)

export const listedRawWrites: Scenarios = {
  "backup/new-leader-knows-raw-writes": {
    what: "a follower lists raw writes while the cluster has a continuous backup, and only then",
    options: { stores: 3, apiVersion: "DUAL", scheduler: { gcLifeTimeMs: 600_000 } },
    plot: (s) => {
      const call = clientOn(s, "client")
      const setHold = (ttlSeconds: bigint): void => {
        call(({ routing }) => recordsOf(routing.pd).update({ hold: { id: "log", ts: 0n, ttlSeconds } }))()
        s.forMs(500)
      }
      /** Moves the leader between a write and the backup's request for the changes. That store is asked for the first time. */
      const changesAt = (store: SimStore): number | "all keys" => {
        const { mark } = call((raw) => raw.readBlock(all))()
        call((raw) => raw.put("k", `before ${store.host.name} leads`))()
        s.transferLeader("k", store)
        const since = mark && { mark, timestamp: 0n, wantsRawChanges: true }
        const { count, hasChangesOnly } = call((raw) => raw.readBlock(all, since))()
        return hasChangesOnly ? count : "all keys"
      }
      // Use up the 1 MiB that every store lists after its start.
      for (let i = 0; i < 4; i++) call((raw) => raw.batchPut(longKeys))()
      const [b, c] = s.followers("k")
      setHold(3_600n)
      s.assert(changesAt(b) === 1, "the new leader has not listed the write that it applied as a follower")
      setHold(0n)
      s.assert(changesAt(c) === "all keys", "a follower has listed a write after the end of the backup")
    }
  }
}
