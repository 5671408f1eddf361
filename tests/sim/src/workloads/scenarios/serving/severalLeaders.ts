/**
 * Scenarios with stores that lead some busy regions and follow in others. They check how a store batches writes into
 * rounds, and how it delays sending commit indexes.
 */
import { isAppend } from "@reefkv/sim"
import type { CalmChange, Scenarios } from "../calm.ts"
import { type AskedWrite, type Led, type Steps, show, splitAt } from "../steps.ts"

const starts = [..."bcdefghijklm"]
const stepMs = 0.25
/**
 * Ticks and heartbeats are as infrequent as in production, because a tick ends a round of writes and a heartbeat
 * carries the commit index.
 */
const options = {
  store: { raftTickMs: 100, commitDelayMs: 5, logGcIntervalMs: 60_000 },
  network: { latencyMaxMs: 0.3, duplication: 0, reorder: false },
  disk: { syncMaxMs: 2, writeMaxMs: 0 }
} satisfies CalmChange

/** Splits the key space, and assigns the regions' leaders to the stores round-robin. */
const spreadLeaders = (s: Steps): ReadonlyArray<Led> => {
  s.splitInto(...starts)
  for (const [i, key] of starts.entries()) s.transferLeader(key, s.stores[i % s.stores.length]!)
  for (const key of starts) s.put(key, "first")
  return starts.map((key) => s.leader(key))
}

/** Callers that each write to a random region as soon as their last write is answered. */
const closedLoop = (s: Steps, regions: ReadonlyArray<Led>, callers: number) => {
  const open = new Array<AskedWrite | undefined>(callers).fill(undefined)
  const keys = new Array<string>(callers)
  const written: Array<string> = []
  let writes = 0
  const step = (): void => {
    for (const [i, last] of open.entries()) {
      if (last !== undefined && last.result === undefined) continue
      s.assert(last === undefined || last.result?._tag === "Written", `a write ended as ${show(last?.result)}`)
      if (last !== undefined) written.push(keys[i]!)
      const at = Math.floor(s.rng.double() * regions.length)
      const key = `${starts[at]}${writes++}`
      keys[i] = key
      open[i] = s.askWrite(regions[at]!.store, regions[at]!.region, key, "v")
    }
    s.forMs(stepMs)
  }
  return {
    /** Runs for `count` more writes, and returns how much each counter has grown per write. */
    run: (count: number, ...counters: ReadonlyArray<string>): Array<number> => {
      const before = counters.map((name) => s.sumOf(name))
      for (const end = writes + count; writes < end;) step()
      return counters.map((name, i) => (s.sumOf(name) - before[i]!) / count)
    },
    runUntil: (what: string, holds: () => boolean): void => {
      for (const end = writes + 10 * callers; !holds(); step()) s.assert(writes < end, `not in time: ${what}`)
    },
    /** The keys of the writes that were answered. */
    written,
    stop: (): void => s.until("the last writes end", () => open.every((one) => one?.result !== undefined))
  }
}

export const severalLeaders: Scenarios = {
  "leaders-share-syncs": {
    what: "with three busy leaders, writes gather into large entries, and the leaders share each store's syncs",
    options,
    plot: (s) => {
      const load = closedLoop(s, spreadLeaders(s), 64)
      load.run(500)
      const [entries = 0, syncs = 0] = load.run(1_000, "proposals", "logAppends")
      load.stop()
      s.assert(entries < 0.38 && syncs < 0.11, `a write took ${entries} entries and ${syncs} syncs`)
    }
  },
  "commit-indexes-of-a-busy-store": {
    what: "a busy store sends no commit index alone, except after a split, and sends all of them when it has a pause",
    options: { ...options, store: { ...options.store, heartbeatTicks: 9, electionTicks: 20 } },
    plot: (s) => {
      const regions = spreadLeaders(s)
      const quiet = regions.at(-1)!
      const follower = s.followers("m")[0]
      const load = closedLoop(s, regions.slice(0, -1), 48)
      load.run(100)
      const alone = s.wires.record(
        (message, from, to) =>
          message.regionId === quiet.region.id && isAppend(message, from, to) && message.message?.entries.length === 0
      )
      const write = s.askWrite(quiet.store, quiet.region, "m", "second")
      load.run(400)
      s.assert(write.result?._tag === "Written", `the write ended as ${show(write.result)}`)
      s.assert(alone.count === 0, `${alone.count} commit indexes were sent alone`)
      s.ask(quiet.store, quiet.region, splitAt("n"))
      load.run(500)
      s.assert(s.counter(follower, "splitsApplied") === 2, "a follower has not applied the split")
      s.askWrite(quiet.store, s.region("m"), "m", "third")
      load.run(200)
      load.stop()
      s.holds(follower, "m", "third", 30)
    }
  },
  "crash-during-rounds": {
    what: "no answered write is lost if stores lose power while their entries wait for a shared sync",
    options,
    plot: (s) => {
      const load = closedLoop(s, spreadLeaders(s), 64)
      load.run(s.rng.between(500, 700))
      load.runUntil("entries wait", () => s.stores.some((store) => store.running!.handle.waitingPeers.size > 0))
      s.restartAll()
      for (const key of load.written) s.holds(s.leader(key).store, key, "v")
    }
  }
}
