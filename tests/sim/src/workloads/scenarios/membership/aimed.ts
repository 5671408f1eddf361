/**
 * Conf changes that a peer or the scheduler does not learn of in time: a scheduler with an old region, learners without data,
 * partitions between the old and the new voters of a joint state, late messages to and from removed peers.
 */

import type { SimStore } from "@reefkv/sim"
import { isInJointState, metapb } from "@reefkv/wire"
import {
  aimed,
  dropLearners,
  electionMs,
  newPeer,
  othersOf,
  type Round,
  type Scene,
  someTime,
  spareOf,
  tryAdmin,
  waitFor
} from "../aimed.ts"
import { addLearner, addVoter, change, type Led, peerOn, remove, type Steps } from "../steps.ts"

const { Learner, Voter } = metapb.PeerRole
const stalePeerCheckMs = 300

/**
 * A round in which the scheduler does not know a new peer:
 *
 * 1. The leader cannot reach the scheduler, and replaces a voter by a learner.
 * 2. The learner's peer is created, loses contact with its leader before it has any data, and asks the scheduler
 *    whether it is still a member.
 * 3. The scheduler does not know the learner yet. The learner must not be destroyed.
 */
const laggingScheduler: Round = (s, { led, others: [out] }) => {
  const { id } = led.region
  const { scheduler, network } = s.cluster
  const to = s.rng.chance(0.5) ? out : (spareOf(s, id) ?? out)
  const learner = newPeer(s, to, Learner)
  network.cut(led.store.host, scheduler.host)
  if (!tryAdmin(s, id, change(remove(peerOn(led.region, out)!)))) return
  s.wires.gate(() => "hold")
  if (!tryAdmin(s, id, change(addLearner(learner)))) return
  waitFor(s, electionMs, () => s.countOf("RegionCreated", (e) => "peerId" in e && e.peerId === learner.id) > 0)
  network.partition([[led.store.host], [to.host]])
  s.wires.end()
  s.forMs(stalePeerCheckMs * (1 + 2 * s.rng.double()))
}

/** A voter is about to be replaced by a learner that has its data, through a joint configuration. */
interface Replacement {
  readonly led: Led
  readonly joint: ReturnType<typeof change>
  readonly to: SimStore
  readonly demoted: SimStore
  readonly kept: SimStore
}
const replacing =
  (round: (s: Steps, plan: Replacement) => void): Round =>
  (s, { led, others: [demoted, kept] }) => {
    const to = spareOf(s, led.region.id)
    if (to === undefined) return
    const learner = newPeer(s, to, Learner)
    if (!tryAdmin(s, led.region.id, change(addLearner(learner)))) return
    someTime(s, 30, 100)
    const now = s.leads(led.region.id)
    const old = peerOn(led.region, demoted)!
    const joint = change(addVoter({ ...learner, role: Voter }), addLearner({ ...old, role: Learner }))
    if (now?.store === led.store) round(s, { led: now, joint, to, demoted, kept })
  }

/**
 * Directly after a joint state is entered or left, a partition separates the leader and the new voter from the two
 * other old voters. Those two voters may not know yet which configuration is in effect.
 */
const jointHalves = replacing((s, plan) => {
  const { led, joint } = plan
  if (s.rng.chance(0.5)) s.ask(led.store, led.region, joint)
  else {
    tryAdmin(s, led.region.id, joint)
    someTime(s, 0, 50)
    const entered = s.leads(led.region.id)
    if (entered !== undefined) s.ask(entered.store, entered.region, { type: "leaveJoint" })
  }
  someTime(s, 0, 20)
  apart(s, plan, 0)
})

/**
 * Like `jointHalves`, but the partition begins exactly when the leader applies the conf change. The two old voters have
 * the change's log entry, but do not know that it is committed. In the joint state, the new voters alone must not
 * commit entries. After the joint state, the old voters alone must not elect a leader.
 */
const cutAtTheStep = replacing((s, plan) => {
  const { led, joint, kept, demoted } = plan
  const { id } = led.region
  const leaves = s.rng.chance(0.5)
  if (leaves && !tryAdmin(s, id, joint)) return
  if (leaves) someTime(s, 0, 50)
  const before = s.leads(id)
  if (before?.store !== led.store) return
  // Slow down the links, so that the new commit index is still in flight when the partition begins.
  for (const other of [kept, demoted]) s.cluster.network.slowDown(led.store.host, other.host, 10)
  s.ask(before.store, before.region, leaves ? { type: "leaveJoint" } : joint)
  waitFor(s, electionMs, () => {
    const region = s.leads(id)?.region
    return region !== undefined && isInJointState(region) !== leaves
  })
  apart(s, plan, 20)
})

/**
 * Partitions the leader and the new voter from the other two voters for at least `minMs`. Then isolates or kills the
 * leader, and isolates the new voter.
 */
const apart = (s: Steps, { led, to, kept, demoted }: Replacement, minMs: number): void => {
  s.partition([led.store, to], [kept, demoted])
  someTime(s, minMs, 3 * electionMs)
  if (s.rng.chance(0.5)) s.kill(led.store)
  else s.isolate(led.store)
  s.isolate(to)
  someTime(s, electionMs, 3 * electionMs)
  s.cluster.network.heal()
  for (const store of s.stores) store.start()
  someTime(s, electionMs, 3 * electionMs)
  tryAdmin(s, led.region.id, { type: "leaveJoint" })
  dropLearners(s, led.region.id)
}

/**
 * Adds two learners, and then partitions the cluster so that the leader reaches only the learners. Meanwhile the other
 * voters elect a new leader.
 */
const learnersOnly: Round = (s, { led }) => {
  const { id } = led.region
  for (let i = 0; i < 2; i++) {
    const to = spareOf(s, id)
    if (to !== undefined) tryAdmin(s, id, change(addLearner(newPeer(s, to, Learner))))
  }
  someTime(s, 30, 150)
  const last = s.leads(id)
  if (last === undefined) return
  const own = s.stores.filter((store) => store === last.store || peerOn(last.region, store)?.role === Learner)
  s.partition(
    own,
    s.stores.filter((store) => !own.includes(store))
  )
  someTime(s, electionMs, 4 * electionMs)
  s.cluster.network.heal()
  someTime(s, electionMs, 2 * electionMs)
  dropLearners(s, id)
}

/**
 * Replaces two of three voters while one of the two is cut off. The two removed voters then reach only each other, and
 * must not elect a leader.
 */
const ghosts: Round = (s, { led, others: [away, gone] }) => {
  const { id } = led.region
  const [first, second] = s.spares(id)
  if (first === undefined || second === undefined) return
  s.isolate(away)
  const replace = (old: SimStore, to: SimStore): boolean => {
    if (!tryAdmin(s, id, change(addVoter(newPeer(s, to))))) return false
    someTime(s, 20, 60)
    const now = s.leads(id)
    const peer = now === undefined || now.store === old ? undefined : peerOn(now.region, old)
    if (peer === undefined || !tryAdmin(s, id, change(remove(peer)))) return false
    someTime(s, 20, 60)
    return true
  }
  if (!replace(away, first) || !replace(gone, second)) return
  someTime(s, 0, electionMs)
  s.cluster.network.heal()
  s.partition(
    [away, gone],
    s.stores.filter((store) => store !== away && store !== gone)
  )
  someTime(s, 2 * electionMs, 6 * electionMs)
}

/** A deposed leader continues to send region heartbeats, and they arrive late. */
const lateReports: Round = (s, { led }) => {
  const { id } = led.region
  s.cluster.network.slowDown(led.store.host, s.cluster.scheduler.host, s.rng.between(50, 4 * electionMs))
  s.isolate(led.store)
  waitFor(s, 4 * electionMs, () => (s.leads(id)?.store ?? led.store) !== led.store)
  const to = spareOf(s, id)
  if (to === undefined) return
  tryAdmin(s, id, change(addLearner(newPeer(s, to, Learner))))
  someTime(s, electionMs, 4 * electionMs)
  s.cluster.network.heal()
  dropLearners(s, id)
}

/**
 * Reduces the region to two voters and a learner. The leader may first reach only the learner, and is then cut off
 * completely.
 */
const learnerOnly: Round = (s, { led, others: [out, kept] }) => {
  const { id } = led.region
  const learner = newPeer(s, out, Learner)
  if (!tryAdmin(s, id, change(remove(peerOn(led.region, out)!)))) return
  if (!tryAdmin(s, id, change(addLearner(learner)))) return
  someTime(s, 30, 150)
  const isKeptAway = s.rng.chance(0.5)
  if (isKeptAway) s.isolate(kept)
  someTime(s, 10, electionMs)
  s.isolate(led.store)
  if (isKeptAway) s.isolate(out)
  someTime(s, electionMs, 2 * electionMs)
  s.cluster.network.heal()
  someTime(s, electionMs, 2 * electionMs)
  tryAdmin(s, id, change(addVoter({ ...learner, role: Voter })))
}

/** Replaces a peer by a new peer. Messages to and from the removed peer arrive later. */
const lateMessages: Round = (s, { led, others: [out] }) => {
  const { id } = led.region
  const held = s.wires.hold(
    (message, from, to) => message.regionId === id && (to === out || from === out) && s.rng.chance(0.5)
  )
  someTime(s, 10, 60)
  if (s.rng.chance(0.5)) s.isolate(out)
  tryAdmin(s, id, change(remove(peerOn(led.region, out)!)))
  someTime(s, 10, 2 * electionMs)
  s.cluster.network.heal()
  if (s.rng.chance(0.5)) held.release()
  const to = s.rng.chance(0.6) ? out : (spareOf(s, id) ?? out)
  tryAdmin(s, id, change(addVoter(newPeer(s, to))))
  someTime(s, 10, 2 * electionMs)
  held.release()
  someTime(s, 50, 3 * electionMs)
}

/**
 * Removes and adds peers quickly while their stores compact logs and crash. A store that was paused meanwhile learns at
 * the same moment that it must compact its log and that its peer has been replaced.
 */
const churn: Round = (s, { led }) => {
  const { id } = led.region
  for (let left = s.rng.between(2, 4); left > 0; left--) {
    const now = s.leads(id)
    const out = now === undefined ? undefined : othersOf(s, now)[0]
    if (now === undefined || out === undefined || now.region.peers.length < 3) return
    const next = newPeer(s, out)
    const index = now.status.appliedIndex - 1
    tryAdmin(s, id, { type: "compactLog", index })
    const isPaused = s.rng.chance(0.5)
    if (isPaused) {
      waitFor(s, 30, () => (s.status(out, id)?.truncatedIndex ?? 0) >= index)
      out.host.pause()
    } else someTime(s, 0, 30)
    tryAdmin(s, id, change(remove(peerOn(now.region, out)!)))
    if (!isPaused && s.rng.chance(0.2)) s.kill(out)
    someTime(s, 0, 30)
    out.start()
    tryAdmin(s, id, change(addVoter(next)))
    someTime(s, 20, 150)
    out.host.resume()
  }
}

/** A store loses power as soon as its peer is destroyed: the peer must not come back. */
const powerAfterRemoval: Round = (s, { led, others: [out] }: Scene) => {
  const old = peerOn(led.region, out)!
  tryAdmin(s, led.region.id, change(remove(old)))
  const isGone = (): boolean => s.countOf("RegionDestroyed", (e) => "peerId" in e && e.peerId === old.id) > 0
  if (!waitFor(s, 3 * electionMs, isGone)) return
  someTime(s, 0, 20)
  s.kill(out)
  someTime(s, 10, 2 * electionMs)
  out.start()
  someTime(s, 10, 50)
  tryAdmin(s, led.region.id, change(addVoter(newPeer(s, out))))
}

export const membership = aimed({
  name: "membership",
  what: "conf changes that a peer or the scheduler does not learn of in time",
  options: (calm, rng) => ({
    ...calm,
    stores: 5,
    clients: 4,
    keys: 6,
    thinkMs: rng.pick([3, 10]),
    wander: 0.3,
    store: {
      ...calm.store,
      stalePeerCheckMs,
      regionHeartbeatIntervalMs: 20,
      regionMaxBytes: 1_000_000,
      regionSplitBytes: 1_000_000,
      logGcIntervalMs: rng.pick([10, 50]),
      logGcThreshold: 5,
      logGcCountLimit: 50
    }
  }),
  rounds: [
    [laggingScheduler, 2],
    [jointHalves, 2],
    [cutAtTheStep, 3],
    [learnerOnly, 1],
    [learnersOnly, 2],
    [ghosts, 2],
    [lateReports, 2],
    [lateMessages, 3],
    [churn, 2],
    [powerAfterRemoval, 1]
  ]
})
