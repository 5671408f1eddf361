/**
 * A range deletion bypasses transactions, so it must make the watches of its keys fail. This includes watches that
 * start later from an older revision.
 */
import { services } from "@reefkv/wire"
import { Stream } from "effect"
import type { Scenarios } from "../calm.ts"
import { Merging } from "../merge/merging.ts"
import { bytesOf, type Steps } from "../steps.ts"
import { Transacting, writeAll } from "./transacting.ts"

const deleted = "too-old: watch: a range deletion"
const changed = "a change"

/** Writes the keys `k1` and `k7`, and returns helpers for the scenarios. `before` is a timestamp after that write. */
const setUp = (s: Steps) => {
  const t = new Transacting(s)
  const now = () => t.do("a timestamp", (client) => client.snapshot().timestamp)
  const write = (...keys: ReadonlyArray<string>) => t.do("a write", (client) => client.transaction(writeAll(keys)))
  /**
   * Starts a watch. The returned function waits for the watch's first change or error, and compares it with `expected`.
   */
  const watch = (prefix: string, since: bigint) => {
    const process = t.process()
    const what = `a watch of ${prefix}`
    const begun = t.begin(what, (client) => Stream.runDrain(Stream.take(client.watch({ prefix, since }), 1)), process)
    return (expected: string): void => {
      s.until(`${what} ends`, () => begun.result !== undefined)
      const { result } = begun
      const end = result?._tag === "Failure" ? `${result.failure.reason}: ${result.failure.message}` : changed
      s.assert(end.startsWith(expected), `${what} has ended with ${end}`)
      process.kill()
    }
  }
  const deleteRange = (done: (answer: unknown) => void): void => {
    const range = { startKey: bytesOf("k"), endKey: bytesOf("l"), notifyOnly: false }
    s.newClient().request(services.Tikv.methods.KvDeleteRange, "k", (context) => ({ context, ...range }), done)
  }
  write("k1", "k7")
  return { t, now, write, watch, deleteRange, before: now() }
}

export const rangeDeletions: Scenarios = {
  "watch/range-deletion": {
    what: "a range deletion fails the watches of its keys, also after a split, a restart, a change of the leader and a merge",
    plot: (s) => {
      const { before, deleteRange, now, t, watch, write } = setUp(s)
      const [inside, beside] = [watch("k", before), watch("m", before)]
      s.forMs(200)
      s.run.wait("a range deletion", deleteRange)
      const later = watch("k", now())
      inside(deleted)
      write("k2", "m")
      later(changed)
      beside(changed)
      t.split("k5")
      s.restartAll()
      s.transferLeader("k7", s.rng.pick(s.followers("k7")))
      watch("k7", before)(deleted)
      new Merging(s, "z", "!").complete()
      watch("k7", before)(deleted)
      watch("m", before)(changed)
    }
  },
  "watch/range-deletion-before-a-snapshot": {
    what: "a store that gets a region by a snapshot knows of the region's earlier range deletions, also after a restart",
    options: { stores: 4 },
    plot: (s, { spares: [spare] }) => {
      const { before, deleteRange, now, watch, write } = setUp(s)
      s.run.wait("a range deletion", deleteRange)
      const after = now()
      write("k2", "m")
      s.addCaughtUp("k", spare)
      if (s.rng.chance(0.5)) s.restartAll()
      s.transferLeader("k", spare)
      watch("k", before)(deleted)
      watch("k", after)(changed)
      watch("m", before)(changed)
    }
  },
  "watch/range-deletion-at-a-power-loss": {
    what: "stores that lose power after they have applied a range deletion, and before it has a timestamp, still know of it",
    plot: (s) => {
      const { before, deleteRange, watch } = setUp(s)
      const { store } = s.leader("k")
      const hasKeys = () => {
        let isFound = false
        store.running?.engine.latest.scan("write", { start: bytesOf("k"), end: bytesOf("l"), limit: 1 }, () => {
          isFound = true
        })
        return isFound
      }
      s.until("the leader has the keys", hasKeys)
      s.hand(({ label }) => (label.endsWith("Tso") ? "lose" : "pass"))
      deleteRange(() => {})
      s.until("the leader has deleted the keys", () => !hasKeys())
      // Sometimes stop the stores gracefully first. They then do not apply the deletion again after the restart.
      if (s.rng.chance(0.5)) for (const one of s.stores) s.stop(one)
      s.restartAll()
      s.hand(undefined)
      watch("k", before)(deleted)
    }
  }
}
