/**
 * Compare-and-swaps on a few keys reach their deadline before their log entry is committed, and the clients retry
 * immediately. The timed-out entry can still be applied, so the next swap must not read the key until that entry's
 * outcome is known.
 *
 * The leader keeps its lease and applies entries slowly, so that other reads see each intermediate state.
 */
import type { SimStore } from "@reefkv/sim"
import { isAppend } from "@reefkv/sim"
import { longestLeaseMs } from "../../options.ts"
import { aimed, electionMs, type Round, someTime } from "../aimed.ts"
import type { Steps } from "../steps.ts"

/** The timeout of a swap. It is shorter than the lease, so that the next swap can read under the same lease. */
const requestTimeoutMs = 40

/**
 * Waits for about one or two request timeouts, so that entries of timed-out swaps and of new swaps are in flight
 * together.
 */
const aboutDeadline = (s: Steps): void => someTime(s, 0.8 * requestTimeoutMs, 2.5 * requestTimeoutMs)

const appliesSlowly = (s: Steps, store: SimStore): void => {
  store.disk.stallDataMs = s.rng.between(2, 20)
}

/** The leader's appends are delayed, but not its heartbeats. */
const lateAppends: Round = (s, { led }) => {
  const held = s.wires.hold((message, from) => from === led.store && isAppend(message, from, from))
  aboutDeadline(s)
  appliesSlowly(s, led.store)
  held.release()
  someTime(s, 20, electionMs)
}

/** The leader is isolated, but not long enough to lose its leadership. */
const quorumGone: Round = (s, { led }) => {
  s.isolate(led.store)
  aboutDeadline(s)
  appliesSlowly(s, led.store)
  s.cluster.network.heal()
  someTime(s, 20, electionMs)
}

/** The leader is isolated before its followers know that its entries are committed. */
const leaderGoes: Round = (s, { led, others }) => {
  const held = s.wires.hold((message, from) => from === led.store && isAppend(message, from, from))
  aboutDeadline(s)
  held.release()
  someTime(s, 0, 5)
  s.isolate(led.store)
  for (const other of others) appliesSlowly(s, other)
  someTime(s, electionMs, 3 * electionMs)
}

/** Appends to the log are slow, at the leader or at all followers. */
const slowLogs: Round = (s, { led, others }) => {
  const slow = s.rng.chance(0.3) ? [led.store] : others
  for (const { disk } of slow) disk.stallLogMs = s.rng.between(20, 70)
  appliesSlowly(s, led.store)
  someTime(s, electionMs, 3 * electionMs)
}

export const swaps = aimed({
  name: "swaps",
  what: "compare-and-swaps of few keys that reach their deadline before their entry is committed",
  act: (client, key, rng, next) => {
    if (rng.chance(0.5)) client.get(key, next)
    else if (rng.chance(0.8)) client.swapLastSeen(key, next)
    else client.put(key, next)
  },
  options: (calm, rng) => ({
    ...calm,
    clients: 8,
    keys: rng.pick([1, 2]),
    thinkMs: rng.pick([1, 3]),
    wander: rng.pick([0, 0.2]),
    swaps: true,
    store: {
      ...calm.store,
      leaseMs: longestLeaseMs(calm.store, calm.clockDrift),
      requestTimeoutMs,
      // With 1, entries are applied one by one, so that reads see each state.
      maxCommittedBytesPerReady: rng.pick([1, 1, 65_536]),
      regionMaxBytes: 1_000_000,
      regionSplitBytes: 1_000_000
    }
  }),
  rounds: [
    [lateAppends, 4],
    [quorumGone, 2],
    [leaderGoes, 1],
    [slowLogs, 2]
  ]
})
