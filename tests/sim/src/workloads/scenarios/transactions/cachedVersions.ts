/**
 * Scenarios that check that an engine's in-memory cache of key versions matches the stored data, whatever happens to
 * the region.
 */
import { Effect } from "effect"
import type { Scenarios } from "../calm.ts"
import { Transacting, textOfValue, writeAll } from "./transacting.ts"

/**
 * Reads the key with `get`, which caches its newest version immediately. A `batchGet` would cache it only on the second
 * read.
 */
const readCached = (t: Transacting, key: string): string =>
  textOfValue(t.do(`get ${key}`, (client) => client.snapshot().get(key)))

export const cachedVersions: Scenarios = {
  "txn/leader-that-left": {
    what: "a store that leads again, after it had left the region, does not know versions that were deleted meanwhile",
    plot: (s) => {
      const t = new Transacting(s)
      t.do("write", (client) => client.transaction(writeAll(["k"])))
      const { store } = s.leader("k")
      s.assert(readCached(t, "k") === "new", "the first leader has not read the value")
      s.transferLeader("k", s.followers("k")[0])
      s.removePeer("k", store)
      s.until("the removed peer is destroyed", () => s.status(store, s.region("k").id) === undefined)
      t.do("delete", (client) => client.transaction((txn) => Effect.sync(() => txn.delete("k"))))
      t.do("collect garbage", (client) => client.collectGarbage({ historyMs: 0 }))
      s.until("both versions are deleted", () => s.stores.every((one) => s.entries(one) === 0))
      s.addPeer("k", store)
      s.transferLeader("k", store)
      s.assert(readCached(t, "k") === "", "the deleted value was read")
    }
  },
  "txn/old-rollback-beside-cached-versions": {
    what: "a rollback that is older than the versions in memory does not hide those between them",
    plot: (s) => {
      const t = new Transacting(s)
      const [, right] = t.splitOverStores("m")
      const write = (value: string) =>
        t.do(`write ${value}`, (client) => client.transaction((txn) => Effect.sync(() => txn.put("k", value))))
      write("1")
      const late = { hasRead: false, mayWrite: false }
      const process = t.process()
      t.begin(
        "a transaction that never ends",
        (client) =>
          client.transaction((txn) =>
            Effect.gen(function* () {
              yield* txn.get("k")
              late.hasRead = true
              while (!late.mayWrite) yield* Effect.sleep(1)
              txn.put("k", "late")
              txn.put("z", "late")
            })
          ),
        process
      )
      s.until("the transaction has read", () => late.hasRead)
      write("2")
      const readLater = t.openSnapshot("a")
      write("3")
      // Let another store lead for a moment and read the key, so that it caches only the newest version.
      const first = s.leader("k").store
      const other = s.followers("k").find((store) => store !== right) ?? right
      s.transferLeader("k", other)
      s.assert(readCached(t, "k") === "3", "the newest value was not read")
      s.transferLeader("k", first)
      // Let only the prewrite of the key "z" arrive. A reader that encounters this lock rolls the transaction back at
      // its primary key.
      s.hand(({ from, label, to }) => {
        if (from !== process.host || !label.endsWith("KvPrewrite")) return "pass"
        if (to !== right.host) return "lose"
        s.world.after(100, undefined, () => process.kill())
        return "pass"
      })
      late.mayWrite = true
      s.until("the client is killed", () => process.host.generation > 1)
      s.hand(undefined)
      s.assert(t.read("z")[0] === "", "the transaction has committed")
      s.transferLeader("k", other)
      s.assert(t.end("the snapshot", readLater("k")) === "2", "the snapshot has another value than at its time")
    }
  }
}
