/**
 * Checks that reads by lease, by read index and from followers are never stale. Meanwhile leaders are replaced without
 * knowing it, transfer their leadership, stall, or have just been elected. Clients can reach all stores, and also send
 * reads to old leaders.
 */

import { typeOf } from "@reefkv/sim"
import { eraftpb } from "@reefkv/wire"
import { longestLeaseMs } from "../../options.ts"
import { aimed, electionMs, type Round, someTime, waitFor } from "../aimed.ts"
import { peerOn, type Steps } from "../steps.ts"

/**
 * Waits for a random time in which a new leader can begin to accept writes while the old leader may still use its
 * lease.
 */
const deposed = (s: Steps): void => someTime(s, 0.5 * electionMs, 4 * electionMs)

/** The leader is isolated from all stores. */
const isolated: Round = (s, { led }) => {
  s.isolate(led.store)
  deposed(s)
}

/** The leader is isolated during a leader transfer, and does not learn that the transfer has ended. */
const cutInTransfer: Round = (s, { led, others: [to] }) => {
  s.ask(led.store, led.region, { type: "transferLeader", peer: peerOn(led.region, to)! })
  someTime(s, 0, 10)
  s.isolate(led.store)
  deposed(s)
}

/**
 * The leader has committed entries, but the followers do not know the commit index when it is killed. The next leader applies
 * these entries slowly, and commits the first entry of its own term late.
 */
const takeover: Round = (s, { led, others }) => {
  const lateMs = s.rng.between(5, 60)
  for (const other of others) s.cluster.network.slowDown(led.store.host, other.host, lateMs)
  someTime(s, 10, 100)
  if (s.rng.chance(0.5)) s.kill(led.store, false)
  else s.isolate(led.store)
  for (const { disk } of others) disk.stallDataMs = s.rng.between(5, 60)
  s.cluster.network.faults.loss = s.rng.pick([0, 0.2, 0.5])
  someTime(s, 2 * electionMs, 4 * electionMs)
}

/**
 * Like `takeover`, but the new leader's first appends are lost, so its heartbeats are answered before its first commit.
 */
const takeoverWithoutAppends: Round = (s, { led, others }) => {
  const lateMs = s.rng.between(5, 60)
  for (const other of others) s.cluster.network.slowDown(led.store.host, other.host, lateMs)
  someTime(s, 10, 100)
  s.isolate(led.store)
  s.wires.lose((message, from) => from !== led.store && typeOf(message) === eraftpb.MessageType.MsgAppend, 2)
  for (const { disk } of others) disk.stallDataMs = s.rng.between(5, 60)
  someTime(s, 2 * electionMs, 4 * electionMs)
}

/**
 * The heartbeat responses of one follower arrive late. The leader is paused, and the followers elect a new leader.
 * After it resumes, the old leader receives the response to its last heartbeat.
 */
const lateAnswers: Round = (s, { led, others: [near, far] }) => {
  const { network } = s.cluster
  const heldMs = s.rng.between(2 * electionMs, 5 * electionMs)
  network.slowDown(far.host, led.store.host, heldMs + s.rng.between(-10, 40))
  network.partition([[led.store.host], [near.host]])
  someTime(s, 0, 30)
  led.store.host.pause()
  s.forMs(heldMs)
  led.store.host.resume()
  someTime(s, 60, 150)
}

/**
 * A follower with a complete log receives nothing from the leader, and starts an election. The leader learns late of the new
 * term.
 */
const deafFollower: Round = (s, { led, load, others: [deaf, other] }) => {
  load.readsOnly = s.rng.chance(0.8)
  s.forMs(30)
  s.cut(led.store, deaf)
  const lateMs = s.rng.between(10, 70)
  const from = s.events.length
  someTime(s, 0.5 * electionMs, electionMs)
  s.cluster.network.slowDown(deaf.host, led.store.host, lateMs)
  s.cluster.network.slowDown(other.host, led.store.host, lateMs)
  waitFor(s, 2 * electionMs, () => s.events.slice(from).some(({ event }) => event.type === "LeaderElected"))
  load.readsOnly = false
  someTime(s, electionMs, 2 * electionMs)
}

/** No follower receives messages from the leader, but their earlier responses still arrive for some time. */
const unheard: Round = (s, { led, others }) => {
  const lateMs = s.rng.between(20, 3 * electionMs)
  for (const other of others) {
    s.cluster.network.slowDown(other.host, led.store.host, lateMs)
    if (s.rng.chance(0.9)) s.cut(led.store, other)
  }
  deposed(s)
}

/** Most appends are lost, but no heartbeats. So the leader keeps its lease, and commits late. */
const lostAppends: Round = (s) => {
  for (const { disk } of s.stores) disk.stallDataMs = s.rng.between(0, 20)
  const share = s.rng.pick([0.5, 0.8, 0.9])
  s.wires.lose((message) => typeOf(message) === eraftpb.MessageType.MsgAppend && s.rng.chance(share))
  someTime(s, electionMs, 5 * electionMs)
}

/** The TimeoutNow message arrives after the leader has ended the transfer and uses its lease again. */
const lateOrder: Round = (s, { led, load, others: [to] }) => {
  const held = s.wires.hold((message) => typeOf(message) === eraftpb.MessageType.MsgTimeoutNow)
  // In half of the rounds, the target's responses to earlier heartbeats arrive after TimeoutNow was sent, and later
  // heartbeats do not reach the target.
  const deaf = s.rng.chance(0.5)
  if (deaf) s.cluster.network.slowDown(to.host, led.store.host, s.rng.between(5, 30))
  load.readsOnly = deaf
  if (deaf) someTime(s, 20, 60)
  s.ask(led.store, led.region, { type: "transferLeader", peer: peerOn(led.region, to)! })
  if (deaf && waitFor(s, 30, () => held.count > 0)) s.cut(led.store, to)
  someTime(s, electionMs, 2 * electionMs)
  s.isolate(led.store)
  load.readsOnly = false
  held.release()
  deposed(s)
}

/**
 * One follower receives nothing from the leader and asks for votes. The second follower has just confirmed the leader's
 * lease, and restarts. After the restart it must still refuse to vote until that lease has ended, because the now
 * isolated leader still serves reads by the lease.
 */
const forgetful: Round = (s, { led, load, others: [deaf, forgets] }) => {
  // Usually stop the writes, so that the logs stay equal and the first follower can be elected.
  load.readsOnly = s.rng.chance(0.9)
  s.forMs(30)
  s.cut(led.store, deaf)
  someTime(s, electionMs, 3 * electionMs)
  s.kill(forgets, s.rng.chance(0.5))
  forgets.start()
  if (s.rng.chance(0.5)) someTime(s, 0, 3)
  s.isolate(led.store)
  load.readsOnly = false
  deposed(s)
}

/**
 * A follower requests a read index and restarts. The response arrives after the restart, when the follower has
 * requested another read index. The follower restarts twice, so that each of the two requests is the first request
 * after a start.
 */
const lateAllowance: Round = (s, { led, others: [asks] }) => {
  const again = (): boolean => {
    s.kill(asks, false)
    asks.start()
    return waitFor(s, electionMs, () => (asks.running?.router.region(led.region.id)?.leaderPeerId ?? 0) !== 0)
  }
  const late = s.wires.hold(
    (message, from, to) => from === led.store && to === asks && typeOf(message) === eraftpb.MessageType.MsgReadIndexResp
  )
  if (!again()) return
  someTime(s, 10, 60)
  if (!again()) return
  s.cut(led.store, asks)
  someTime(s, 10, 60)
  late.release()
  someTime(s, 5, 30)
}

/** The leader applies entries more slowly than its followers. Clients read from all of them. */
const slowApply: Round = (s, { led }) => {
  led.store.disk.stallDataMs = s.rng.between(5, 40)
  someTime(s, electionMs, 4 * electionMs)
}

/** The leader's process is paused. */
const paused: Round = (s, { led }) => {
  led.store.host.pause()
  someTime(s, 10, 4 * electionMs)
  led.store.host.resume()
  someTime(s, 10, 50)
}

/** The leader's wall clock jumps while no follower receives its messages. */
const clockJump: Round = (s, { led, others }) => {
  const lateMs = s.rng.between(20, 3 * electionMs)
  for (const other of others) {
    s.cluster.network.slowDown(other.host, led.store.host, lateMs)
    s.cut(led.store, other)
  }
  for (let left = 6; left > 0; left--) {
    led.store.host.wallSkewMs += s.rng.between(-150, 30)
    someTime(s, 20, 80)
  }
}

/** The leader's disk stalls, and sometimes it receives nothing from one follower. */
const stalled: Round = (s, { led, others: [other] }) => {
  led.store.disk.stallLogMs = s.rng.between(20, 300)
  if (s.rng.chance(0.5)) led.store.disk.stallDataMs = s.rng.between(20, 100)
  if (s.rng.chance(0.5)) s.cut(other, led.store)
  waitFor(s, 3 * electionMs, () => s.rng.chance(0.005))
}

export const reads = aimed({
  name: "reads",
  what: "reads of few keys while leaders are replaced, stall, or transfer their leadership",
  options: (calm, rng) => {
    const drift = rng.pick([0, 0.01, 0.03])
    const { store } = calm
    return {
      ...calm,
      clients: 8,
      keys: 2,
      thinkMs: rng.pick([1, 3]),
      wander: rng.pick([0.3, 0.6]),
      swaps: rng.chance(0.7),
      clockDrift: drift,
      network: { ...calm.network, reorder: true },
      store: {
        ...store,
        leaseMs: longestLeaseMs(store, drift),
        requestTimeoutMs: rng.pick([60, 1_000]),
        maxCommittedBytesPerReady: rng.pick([1, 256, 65_536]),
        regionMaxBytes: 1_000_000,
        regionSplitBytes: 1_000_000
      }
    }
  },
  rounds: [
    [isolated, 2],
    [cutInTransfer, 3],
    [takeover, 2],
    [takeoverWithoutAppends, 2],
    [lateAnswers, 3],
    [deafFollower, 2],
    [unheard, 2],
    [lostAppends, 2],
    [slowApply, 1],
    [lateOrder, 2],
    [forgetful, 2],
    [lateAllowance, 2],
    [paused, 1],
    [clockJump, 1],
    [stalled, 1]
  ]
})
