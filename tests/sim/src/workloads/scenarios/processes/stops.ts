/** Graceful stops under load: all requests are answered, and no client waits for an election. */
import type { KvClient, Outcome } from "../../KvClient.ts"
import type { Acting } from "../../load.ts"
import { electionMs, type Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"

const keys = ["k000", "k001", "k002", "k003", "k004", "k005"]
const clients = 4

/** Clients that put and get until `stop`, and measure how long each call takes. */
const measuredClients = (s: Steps) => {
  let longestMs = 0
  let calls = 0
  const ended = new Map<string, number>()
  const measured = (client: KvClient): Acting => ({
    act: (next) => {
      const key = s.rng.pick(keys)
      const sinceMs = s.world.nowMs
      const done = ({ type }: Outcome): void => {
        calls++
        longestMs = Math.max(longestMs, s.world.nowMs - sinceMs)
        ended.set(type, (ended.get(type) ?? 0) + 1)
        next()
      }
      if (s.rng.chance(0.5)) client.put(key, done)
      else client.get(key, done)
    }
  })
  const { stop } = s.load(clients, { thinkMs: 3, act: measured })
  return {
    stop,
    calls: () => calls,
    count: (type: Outcome["type"]) => ended.get(type) ?? 0,
    takeLongestMs: () => {
      const taken = longestMs
      longestMs = 0
      return taken
    }
  }
}

export const stops: Scenarios = {
  "graceful-stops": {
    what: "all calls are answered while one store after the other stops and starts, and none waits for an election",
    options: { keys: keys.length, store: { requestTimeoutMs: 10_000 } },
    plot: (s) => {
      s.splitInto("k001", "k002", "k003", "k004", "k005")
      const load = measuredClients(s)
      s.forMs(200)
      for (const store of s.rng.shuffle(s.stores)) {
        load.takeLongestMs()
        const before = load.calls()
        s.stop(store)
        s.forMs(2 * electionMs)
        const longestMs = load.takeLongestMs()
        s.assert(load.count("unknown") === 0, `${store.host.name} stopped: a write has an unknown outcome`)
        s.assert(load.count("given up") === 0, `${store.host.name} stopped: a call of a client timed out`)
        s.assert(longestMs < electionMs, `${store.host.name} stopped: a client waited ${longestMs.toFixed(0)} ms`)
        s.assert(load.calls() > before + 20, `${store.host.name} stopped: only ${load.calls() - before} calls ended`)
        s.start(store)
        s.forMs(3 * electionMs)
      }
      load.stop()
    }
  },
  "graceful-stop-of-the-only-voter": {
    what: "a store without other voters answers all accepted requests before it stops",
    options: { stores: 1, keys: keys.length, disk: { syncMaxMs: 5, writeMaxMs: 5 } },
    plot: (s) => {
      const load = measuredClients(s)
      for (let round = 0; round < 5; round++) {
        s.forMs(s.rng.between(30, 100))
        const store = s.stores[0]!
        const { answers } = store.running!
        s.stop(store)
        // Check the store's own answers. Clients can still get an unknown outcome for requests that arrive after the
        // store has stopped.
        s.assert(answers.undetermined === 0, "an accepted write has an unknown outcome")
        s.start(store)
      }
      load.stop()
    }
  }
}
