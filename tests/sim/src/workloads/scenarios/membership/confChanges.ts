/**
 * Scenarios of joint consensus, including the `confchange` tests of etcd/raft that apply to a whole cluster. In most
 * scenarios, one joint conf change promotes a learner on a spare store and demotes a follower.
 */

import type { SimStore } from "@reefkv/sim"
import { isAppend } from "@reefkv/sim"
import { epochOf, metapb, type StoreId } from "@reefkv/wire"
import { electionMs, type Scenarios } from "../calm.ts"
import { addLearner, addVoter, type Command, change, type Led, peerOn, remove, type Steps } from "../steps.ts"

const { PeerRole } = metapb

interface Joint {
  readonly leader: SimStore
  readonly incoming: SimStore
  readonly outgoing: SimStore
  /** The old voter that neither leads nor is demoted. */
  readonly staying: SimStore
  readonly region: metapb.Region
}

const isJoint = ({ peers }: metapb.Region): boolean =>
  peers.some(({ role }) => role === PeerRole.IncomingVoter || role === PeerRole.DemotingVoter)
const roleOn = (region: metapb.Region, store: SimStore): number | undefined => peerOn(region, store)?.role

const enter = (s: Steps): Joint => {
  s.put("k", "before")
  const { store: leader } = s.leader("k")
  const [outgoing, staying] = s.followers("k")
  const [incoming] = s.spares("k")
  const learner = s.addPeer("k", incoming, PeerRole.Learner)
  s.holds(incoming, "k", "before")
  const region = s.mustAdmin(
    "the joint state is entered",
    "k",
    (led) => change(addVoter({ ...learner, role: PeerRole.Voter }), addLearner(peerOn(led.region, outgoing)!)),
    isJoint
  )
  s.assert(roleOn(region, incoming) === PeerRole.IncomingVoter, "the new voter is not incoming")
  s.assert(roleOn(region, outgoing) === PeerRole.DemotingVoter, "the old voter is not outgoing")
  return { leader, incoming: incoming, outgoing: outgoing, staying: staying, region }
}
const leave = (s: Steps, { incoming, outgoing }: Joint): metapb.Region => {
  // A leader that the joint state demotes must transfer its leadership first.
  if (s.leader("k").store === outgoing) s.transferLeader("k", incoming)
  const region = s.mustAdmin(
    "the joint state is left",
    "k",
    () => ({ type: "leaveJoint" }),
    (now) => !isJoint(now)
  )
  s.assert(roleOn(region, incoming) === PeerRole.Voter, "the promoted learner is not a voter")
  s.assert(roleOn(region, outgoing) === PeerRole.Learner, "the demoted voter is not a learner")
  return region
}

// ---- etcd's confchange files

/** Sends the command once to the leader, which must accept it. */
const done = (s: Steps, command: Command): void => {
  const { store, region } = s.leader("k")
  const answer = s.admin(store, region, command)
  s.assert(answer._tag === "AdminDone", `${command.type}: ${answer._tag}`)
}
const voters = (region: metapb.Region): Array<StoreId> =>
  region.peers.filter(({ role }) => role === PeerRole.Voter).map(({ storeId }) => storeId)

/** Interval at which a step is repeated, as PD repeats it after each region heartbeat. */
const repeatMs = 20

export const confChanges: Scenarios = {
  joint_enter: {
    what: "no other conf change is accepted in a joint state, and entering and leaving it each raise conf_ver",
    options: { stores: 4 },
    plot: (s) => {
      const joint = enter(s)
      const led = s.leader("k")
      const more = change(addLearner(metapb.Peer.create({ id: s.newId(), storeId: 9 })))
      s.assert(s.admin(led.store, led.region, more)._tag === "Refused", "a second conf change was accepted")
      const after = leave(s, joint)
      s.assert(epochOf(after).confVer === epochOf(joint.region).confVer + 2, "conf_ver did not rise by two")
      s.admin(s.leader("k").store, after, { type: "leaveJoint" })
      s.assert(epochOf(s.region("k")).confVer === epochOf(after).confVer, "the joint state was left twice")
      s.put("k", "after")
      s.holds(joint.outgoing, "k", "after")
    }
  },
  joint_request_in: {
    what: "a write in the joint state needs a majority of the old and of the new voters",
    options: { stores: 4 },
    plot: (s) => {
      const joint = enter(s)
      s.put("k", "in joint")
      s.mustGet("k", "in joint")
      const { leader, incoming, outgoing, staying } = joint
      if (s.leader("k").store === leader) {
        // The leader's side of this partition has two of the three new voters, but only one of the three old voters.
        s.partition([leader, incoming], [outgoing, staying])
        const outcome = s.tryPut("k", "lone")
        const before = s.status(leader, joint.region.id)
        s.forMs(s.rng.double() * 50)
        const after = s.status(leader, joint.region.id)
        s.assert(
          after?.role !== "leader" || before?.role !== "leader" || after.commitIndex === before.commitIndex,
          "committed without a majority of the old voters"
        )
        s.assert(outcome.type !== "done", "acknowledged without a majority of the old voters")
        s.heal()
      }
      s.put("k", "whole again")
      leave(s, joint)
      s.mustGet("k", "whole again")
    }
  },
  joint_restart_in: {
    what: "stores that lose power in the joint state return to it and can leave it",
    options: { stores: 4 },
    plot: (s) => {
      const joint = enter(s)
      s.put("k", "in joint")
      s.restartAll()
      s.mustGet("k", "in joint")
      s.assert(isJoint(s.region("k")), "the joint state was lost")
      leave(s, joint)
    }
  },
  joint_leader_down_in: {
    what: "a new leader leaves the joint state after the store of the old one failed in it",
    options: { stores: 4 },
    plot: (s) => {
      const joint = enter(s)
      const { store } = s.leader("k")
      s.kill(store)
      s.put("k", "without the leader")
      if (s.rng.chance(0.5)) leave(s, joint)
      else {
        // Let the scheduler leave the joint state instead. This must work even if the demoted voter was elected.
        s.haltScheduling(false)
        s.until("the scheduler ends the joint state", () => !isJoint(s.region("k")))
      }
      s.start(store)
      s.holds(store, "k", "without the leader")
    }
  },
  confchange_v2_add_single: {
    what: "a single membership change is applied without a joint state",
    options: { stores: 4 },
    plot: (s) => {
      s.put("k", "1")
      const before = epochOf(s.region("k")).confVer
      const [spare] = s.spares("k")
      const peer = metapb.Peer.create({ id: s.newId(), storeId: spare.storeId })
      done(s, change(addVoter(peer)))
      const region = s.region("k")
      s.assert(voters(region).length === 4 && !isJoint(region), "not four voters at once")
      s.assert(epochOf(region).confVer === before + 1, "conf_ver did not rise by one")
      s.holds(spare, "k", "1")
    }
  },
  confchange_v2_add_double: {
    what: "two membership changes in one request enter a joint state, which lasts until it is left by request",
    options: { stores: 5 },
    plot: (s) => {
      s.put("k", "1")
      const before = epochOf(s.region("k")).confVer
      const spares = s.spares("k")
      const peers = spares.map((spare) => s.addPeer("k", spare, PeerRole.Learner))
      for (const spare of spares) s.holds(spare, "k", "1")
      done(s, change(...peers.map((peer) => addVoter({ ...peer, role: PeerRole.Voter }))))
      s.assert(isJoint(s.region("k")), "no joint state")
      s.put("k", "2")
      s.forMs(200)
      s.assert(isJoint(s.region("k")), "the joint state was left without a request")
      done(s, { type: "leaveJoint" })
      const region = s.region("k")
      s.assert(voters(region).length === 5 && !isJoint(region), "not five voters")
      s.assert(epochOf(region).confVer === before + 2 + 4, `conf_ver rose by ${epochOf(region).confVer - before}`)
      s.transferLeader("k", spares[0]!)
      s.put("k", "3")
    }
  },
  confchange_v2_replace_leader: {
    what: "a leader's store is replaced in one joint change after a leadership transfer, also while that store is isolated",
    options: { stores: 4 },
    plot: (s, { store: old, spares: [spare] }) => {
      s.put("k", "1")
      const learner = s.addPeer("k", spare, PeerRole.Learner)
      s.holds(spare, "k", "1")
      const next = s.followers("k").find((one) => one !== spare)!
      s.transferLeader("k", next)
      const swap = change(addVoter({ ...learner, role: PeerRole.Voter }), addLearner(peerOn(s.region("k"), old)!))
      s.mustAdmin("the swap", "k", () => swap, isJoint)
      const cut = s.rng.chance(0.5)
      if (cut) s.isolate(old)
      s.put("k", "2")
      s.mustAdmin(
        "the joint state is left",
        "k",
        () => ({ type: "leaveJoint" }),
        (now) => !isJoint(now)
      )
      s.removePeer("k", old)
      if (cut) s.heal()
      s.until("the old leader's peer is destroyed", () => s.status(old, s.region("k").id) === undefined)
      s.put("k", "3")
      s.holds(spare, "k", "3")
    }
  },
  /**
   * PD replaces a leader's own peer in these steps:
   *
   * 1. Add a learner.
   * 2. Enter a joint configuration in which the learner becomes a voter and the leader a demoting voter.
   * 3. Transfer the leadership to the new voter.
   * 4. Leave the joint configuration.
   * 5. Remove the old peer.
   *
   * Like PD, the scenario chooses the next step from the region's current state, and repeats a step until it is done.
   * The seed chooses a step during which the leader is killed.
   */
  joint_leader_demoting: {
    what: "a leader that a joint state demotes transfers its leadership before the joint state is left, as PD asks for it",
    options: { stores: 4, swaps: true },
    plot: (s, { store: old, region, spares: [spare] }) => {
      s.put("k", "1")
      // Sometimes remove the other voters first. PD uses this procedure when no other old voter may lead, in particular
      // when there is no other voter.
      if (s.rng.chance(0.5)) for (const store of s.followers("k")) s.removePeer("k", store)
      const learner = metapb.Peer.create({ id: s.newId(), storeId: spare.storeId, role: PeerRole.Learner })
      const nextStep = ({
        store,
        region: now
      }: Led): { readonly name: string; readonly command: Command } | undefined => {
        const from = peerOn(now, old)
        const to = peerOn(now, spare)
        if (from === undefined) return undefined
        if (to === undefined) return { name: "add", command: change(addLearner(learner)) }
        if (from.role === PeerRole.Learner) return { name: "remove", command: change(remove(from)) }
        if (isJoint(now)) {
          if (store === old) return { name: "transfer", command: { type: "transferLeader", peer: to } }
          return { name: "leave", command: { type: "leaveJoint" } }
        }
        const swap = change(addVoter({ ...to, role: PeerRole.Voter }), addLearner({ ...from, role: PeerRole.Learner }))
        return { name: "enter", command: swap }
      }
      const killedIn = s.rng.pick(["add", "enter", "transfer", "leave", "remove", "none"])
      let killed = false
      const load = s.load(3)
      const untilMs = s.world.nowMs + 15_000
      for (;;) {
        const led = s.leader("k")
        const step = nextStep(led)
        if (step === undefined) break
        s.assert(s.world.nowMs < untilMs, `not within 15000 ms: ${step.name}`)
        if (step.name === "transfer") {
          const early = s.admin(led.store, led.region, { type: "leaveJoint" })
          s.assert(early._tag !== "AdminDone", "a leader left the joint state as a learner")
        }
        s.ask(led.store, led.region, step.command)
        if (step.name === killedIn && !killed) {
          killed = true
          s.forMs(s.rng.double() * 10)
          s.kill(led.store)
          s.forMs(s.rng.pick([0, 3 * electionMs]))
          s.start(led.store)
        }
        s.forMs(repeatMs)
      }
      load.stop()
      s.until("the store destroys the old peer", () => s.status(old, region.id) === undefined)
      s.put("k", "2")
      s.holds(spare, "k", "2")
    }
  },
  confchange_v1_remove_leader: {
    what: "a removal whose leader is lost is either applied by all replicas or by none",
    options: { stores: 5, scheduler: { maxReplicas: 5 } },
    plot: (s, { store, region, followers: [removed] }) => {
      s.put("k", "1")
      s.ask(store, region, change(remove(peerOn(region, removed)!)))
      s.forMs(s.rng.double() * 6)
      s.rng.chance(0.5) ? s.kill(store) : s.isolate(store)
      s.put("k", "2")
      const was = peerOn(s.region("k"), removed) === undefined
      s.heal()
      s.start(store)
      s.holds(store, "k", "2")
      s.assert((peerOn(s.region("k"), removed) === undefined) === was, "a removal was undone")
      if (!was) s.removePeer("k", removed)
      s.until("the removed peer is destroyed", () => s.status(removed, region.id) === undefined)
    }
  },
  /**
   * The leader enters a joint state, and can reach only the new voter. The two other old voters do not know yet that the joint
   * state is committed. They elect a new leader, which commits a write together with its first entry.
   */
  joint_lease: {
    what: "a leader that reaches only the new voter of a joint state serves no stale read by its lease",
    options: { stores: 4 },
    plot: (s) => {
      s.put("k", "before")
      const { store: leader, status } = s.leader("k")
      const old = s.followers("k")
      const [incoming] = s.spares("k")
      const learner = s.addPeer("k", incoming, PeerRole.Learner)
      s.holds(incoming, "k", "before")
      const led = s.leader("k")
      const known = led.status.commitIndex
      s.wires.lose((message, _from, to) => old.includes(to) && (message.message?.commit ?? 0) > known)
      const enter = change(addVoter({ ...learner, role: PeerRole.Voter }), addLearner(peerOn(led.region, old[0]!)!))
      s.ask(leader, led.region, enter)
      s.until("the joint state is entered", () => isJoint(s.status(leader, led.region.id)!.region))
      s.wires.end()
      s.partition([leader, incoming], old)
      // The first append of the new leader is lost. The next one also contains the write below.
      s.wires.lose((message, from, to) => old.includes(from) && old.includes(to) && isAppend(message, from, to), 1)
      const next = (): Led | undefined => {
        const now = s.cluster.leaderOf(led.region.id)
        return now === undefined || now.status.term === status.term ? undefined : { ...now, region: now.status.region }
      }
      for (let i = 0; i < 400 && next() === undefined; i++) s.forMs(1)
      const now = next()
      if (now === undefined) return
      const written = s.askWrite(now.store, now.region, "k", "after")
      for (let i = 0; i < 100 && written.result === undefined; i++) s.forMs(1)
      if (written.result?._tag !== "Written") return
      const read = s.askRead(leader, led.region, "k")
      s.forMs(20)
      const isStale = read.result?._tag === "Read" && read.result.value === "before"
      s.assert(!isStale, "the old leader served a value that was replaced")
    }
  }
}
