/**
 * New leaders are isolated or killed within their first round trips. The logs then contain a few entries of many different
 * terms.
 */

import type { SimStore } from "@reefkv/sim"
import { isVote, typeOf } from "@reefkv/sim"
import { eraftpb, type raft_serverpb } from "@reefkv/wire"
import { aimed, electionMs, type Round, someTime, waitFor } from "../aimed.ts"
import { peerOn } from "../steps.ts"

/** Isolates or kills one leader after another. The previous leader is available again for each next election. */
const storm: Round = (s, { led: first }) => {
  for (let left = s.rng.between(3, 8); left > 0; left--) {
    waitFor(s, 5 * electionMs, () => s.leads(first.region.id) !== undefined)
    const store = s.leads(first.region.id)?.store
    if (store === undefined) return
    someTime(s, 0, s.rng.pick([10, 30, 80]))
    s.cluster.network.heal()
    for (const one of s.stores) one.start()
    const what = s.rng.weighted([
      ["isolate", 4],
      ["kill", 2],
      ["power", 2],
      ["silence", 1]
    ] as const)
    if (what === "isolate") s.isolate(store)
    else if (what === "silence") for (const one of s.stores) if (one !== store) s.cut(store, one)
    if (what === "kill" || what === "power") {
      s.kill(store, what === "power")
      someTime(s, 1, 50)
      store.start()
    }
  }
}

/**
 * Two peers are candidates in the same term. The third peer votes for the first candidate, loses power, and receives
 * the second candidate's vote request after its restart.
 */
const twoCandidates: Round = (s, { led, others: [one, other] }) => {
  s.partition([one], [other])
  const calls = s.wires.hold((message, from, to) => from === other && to === led.store && isVote(message, from, to))
  for (const to of [one, other]) {
    s.ask(led.store, led.region, { type: "transferLeader", peer: peerOn(led.region, to)! })
    someTime(s, 0, 5)
  }
  if (!waitFor(s, electionMs, () => calls.count > 0)) return
  someTime(s, 5, 40)
  s.kill(led.store)
  led.store.start()
  waitFor(s, electionMs, () => led.store.running?.handle.phase === "running")
  calls.release()
  someTime(s, 10, 2 * electionMs)
}

/**
 * One follower receives nothing from the leader, and the second follower loses power while it appends to its log. Then
 * the leader is isolated, and the two followers elect a new leader.
 */
const powerInAppend: Round = (s, { led, others: [victim, behind] }) => {
  s.cut(led.store, behind)
  someTime(s, 0, 30)
  victim.disk.crashAt("append", "before", () => {
    s.kill(victim)
    s.world.after(s.rng.between(0, 15), undefined, () => s.isolate(led.store))
  })
  someTime(s, 30, electionMs)
  s.isolate(led.store)
  victim.start()
  someTime(s, 2 * electionMs, 4 * electionMs)
}

/**
 * Figure 8 of the Raft paper, with peers A, B and C:
 *
 * 1. Leader A has entries that no other peer has. It is isolated.
 * 2. B is elected, and appends an entry that no other peer receives. It is isolated.
 * 3. A is elected again. It sends its old entries to C, but none of its new term.
 * 4. A is isolated. B is elected again and replaces the entries of A.
 *
 * In step 3 a quorum has the old entries, but A must not commit them.
 */
const oldTermEntries: Round = (s, { led, others: [rival, third] }) => {
  const first = led.store
  const appends = (message: raft_serverpb.RaftMessage): boolean =>
    typeOf(message) === eraftpb.MessageType.MsgAppend && message.message!.entries.length > 0
  const leads = (store: SimStore): boolean => s.cluster.leaderOf(led.region.id)?.store === store
  s.isolate(first)
  const nothing = s.wires.lose((message, from) => from === rival && appends(message))
  if (!waitFor(s, 5 * electionMs, () => leads(rival))) return
  const term = s.cluster.leaderOf(led.region.id)?.status.term ?? 0
  s.cluster.network.heal()
  s.isolate(rival)
  // The first append is only a probe: the third peer rejects it and returns the end of its log.
  let probes = 0
  const news = s.wires.lose(
    (message, from, to) =>
      from === first &&
      to === third &&
      appends(message) &&
      message.message!.entries.some((one) => one.term > term) &&
      probes++ > 0
  )
  if (!waitFor(s, 8 * electionMs, () => leads(first))) return
  someTime(s, 20, electionMs)
  nothing.end()
  s.cluster.network.heal()
  s.isolate(first)
  news.end()
  someTime(s, 2 * electionMs, 6 * electionMs)
}

/** All stores lose power at once. */
const powerOff: Round = (s) => {
  for (const store of s.stores) s.kill(store)
  someTime(s, 1, 50)
  for (const store of s.stores) store.start()
  someTime(s, electionMs, 4 * electionMs)
}

export const elections = aimed({
  name: "elections",
  what: "leaders are isolated or killed soon after their election",
  options: (calm, rng) => ({
    ...calm,
    clients: 4,
    keys: 3,
    thinkMs: rng.pick([2, 10]),
    wander: 0.3,
    disk: { syncMaxMs: rng.pick([1, 5, 15]), writeMaxMs: 1 },
    network: { ...calm.network, latencyMaxMs: rng.pick([2, 8, 20]), loss: rng.pick([0, 0.05]) },
    store: {
      ...calm.store,
      maxEntriesBytesPerMessage: rng.pick([1, 256, 65_536]),
      requestTimeoutMs: 500,
      regionMaxBytes: 1_000_000,
      regionSplitBytes: 1_000_000
    }
  }),
  rounds: [
    [storm, 5],
    [oldTermEntries, 3],
    [twoCandidates, 2],
    [powerInAppend, 2],
    [powerOff, 1]
  ]
})
