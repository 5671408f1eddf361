/**
 * Scenarios in which transactions, lock waits and watches continue across a merge. The source and the target are led by
 * different stores.
 */
import { Effect, Stream } from "effect"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting, textOfValue, writeAll } from "../transactions/transacting.ts"
import { Merging } from "./merging.ts"

/** Prepares the merge of the region that contains `z` into the region that contains `a`. */
const setUp = (s: Steps) => {
  const t = new Transacting(s)
  const [left] = t.splitOverStores("m")
  return { t, left, m: new Merging(s, "z", "!") }
}

export const mergeTransactions: Scenarios = {
  "merge/async-commit": {
    what: "a commit at the target is after the reads that the source has served, also if its leader reaches no scheduler",
    plot: (s) => {
      const { left, m, t } = setUp(s)
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPrewrite") ? "hold" : "pass"))
      const write = t.begin("a write", (client) => client.transaction(writeAll(["z"])), process)
      s.until("the prewrite is held", () => s.cluster.network.holding === 1)
      const readLater = t.openSnapshot("z")
      if (s.rng.chance(0.5)) s.cluster.network.cut(s.cluster.scheduler.host, left.host)
      m.complete()
      s.hand(undefined)
      s.cluster.network.release()
      t.end("a write", write)
      s.assert(t.end("a snapshot", readLater("z")) === "", "the snapshot sees a later write")
    }
  },
  "merge/lock-wait": {
    what: "a request that waits for a lock in the source gets it from the target, and the lock holds meanwhile",
    plot: (s) => {
      const { m, t } = setUp(s)
      const holder = { hasLock: false, mayEnd: false }
      const first = t.begin("the holder", (client) =>
        client.transaction((txn) =>
          Effect.gen(function* () {
            yield* txn.lock(["z"])
            holder.hasLock = true
            while (!holder.mayEnd) yield* Effect.sleep(1)
            txn.put("z", "first")
          })
        )
      )
      s.until("the key is locked", () => holder.hasLock)
      const second = t.begin("the waiter", (client) => client.transaction((txn) => txn.getForUpdate("z")))
      t.untilWaiting(1)
      m.complete()
      const { storage } = s.leader(m.targetId).store.running!
      s.until("it waits at the target", () => storage?.stats().lockWaits === 1, 500)
      holder.mayEnd = true
      t.end("the holder", first)
      s.assert(textOfValue(t.end("the waiter", second)) === "first", "the waiter has passed the lock")
    }
  },
  "merge/watch": {
    what: "a watch gets each change once across merges, and needs one registration for the one region that is left",
    plot: (s) => {
      const { m, t } = setUp(s)
      const seen: Array<string> = []
      const process = t.process()
      t.begin(
        "a watch",
        (client) =>
          Stream.runForEach(client.watch({ since: 0n }), ({ key }) =>
            Effect.sync(() => void seen.push(textOfValue(key)))
          ),
        process
      )
      const registrations = () =>
        s.stores.reduce((sum, one) => sum + one.running!.storage!.stats().feedRegistrations, 0)
      const write = (...keys: ReadonlyArray<string>) => t.do("a write", (client) => client.transaction(writeAll(keys)))
      write("a1", "z1")
      s.until("both regions are watched", () => seen.length === 2 && registrations() === 2)
      const during = t.begin("a write", (client) => client.transaction(writeAll(["a2", "z2"])))
      m.complete()
      t.end("a write", during)
      write("a3", "z3")
      s.until("the watch has all changes", () => seen.length >= 6)
      s.assert(seen.join() === "a1,z1,a2,z2,a3,z3", `the watch has returned ${seen}`)
      s.until("one registration is left", () => registrations() === 1, 2_000)
      process.kill()
    }
  }
}
