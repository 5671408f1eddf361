/** Recoveries without a quorum in which counting the dead stores gives the wrong answer. */
import type { RecoveryAnswer, RecoveryRequest } from "@reefkv/core"
import { carryOutRecovery, dryRun } from "@reefkv/ctl"
import { EngineError } from "@reefkv/engine"
import type { SimStore } from "@reefkv/sim"
import { epochOf, isInJointState, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { destroy, runCommand } from "../../recovery/runCommand.ts"
import { buryMember, keepAlone } from "../../recovery/schedulers.ts"
import { simAccess } from "../../recovery/simAccess.ts"
import { electionMs, type Scenarios } from "../calm.ts"
import { isRaftOf, Merging } from "../merge/merging.ts"
import { addLearner, addVoter, bytesOf, change, peerOn, remove, type Steps } from "../steps.ts"
import { giveUp, recover, writeUnrecorded } from "./lostQuorum.ts"
import { loseRow, perform, withDigests } from "./lostWrites.ts"
import { isDamaged, victim } from "./replacement.ts"
import { allow, halt as damageRow, isVoting } from "./twoReplicas.ts"

const recoverWithout = (s: Steps, lost: ReadonlyArray<SimStore>) => {
  giveUp(s, lost)
  return recover(
    s,
    s.stores.filter((store) => !lost.includes(store))
  )
}

const askStore = (s: Steps, { host, running }: SimStore, request: RecoveryRequest): RecoveryAnswer =>
  s.run.wait<RecoveryAnswer>("an answer", (done) =>
    s.world.after(0, host, () => host.fork(Effect.map(running!.router.recover(request), done)))
  )

/** Halts the store's replica for good, as a corrupt log does. */
const halt = (s: Steps, store: SimStore, regionId: number): void => {
  victim(s, store)
  const error = new EngineError({ reason: "corrupt", message: "a corrupt entry", groupId: regionId })
  s.world.after(0, store.host, () => store.running!.router.onDamage(error, regionId))
  s.until("the replica halts", () => isDamaged(s, store, regionId))
}

/** Leaves the region with one voter, and promotes two learners in a joint state that all three have applied. */
const growUntilJoint = (s: Steps, others: ReadonlyArray<SimStore>): number => {
  s.put("k", "v")
  for (const store of others) s.removePeer("k", store)
  const learners = others.map((store) => s.addPeer("k", store, metapb.PeerRole.Learner))
  const { id } = s.region("k")
  s.untilReplicated(id)
  const promotion = change(...learners.map((peer) => addVoter({ ...peer, role: metapb.PeerRole.Voter })))
  s.mustAdmin("the joint state", "k", () => promotion, isInJointState)
  s.untilReplicated(id)
  return id
}

const move = (s: Steps, key: string, from: SimStore, to: SimStore): void => {
  s.addCaughtUp(key, to)
  s.removePeer(key, from)
}

export const hardRecoveries: Scenarios = {
  "lost-quorum/removed-store": {
    what: "a store that was removed earlier, and that the command does not name, is no vote",
    options: { stores: 5 },
    plot: (s, { store, followers: [removed] }) => {
      s.put("k", "v")
      s.untilReplicated(s.region("k").id)
      giveUp(s, [removed])
      recoverWithout(s, [store])
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/halted-replica": {
    what: "a halted replica on a running store is no vote",
    options: { stores: 4 },
    plot: (s, { region, store, followers: [halted] }) => {
      s.put("k", "v")
      s.untilReplicated(region.id)
      halt(s, halted, region.id)
      recoverWithout(s, [store])
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/halted-voter-is-not-healthy": {
    what: "a leader does not remove a healthy voter if the only other voter is halted",
    plot: (s, { region, store, followers: [halted, healthy] }) => {
      halt(s, halted, region.id)
      s.forMs(3 * electionMs)
      const { _tag } = s.admin(store, region, change(remove(peerOn(region, healthy)!)))
      s.assert(_tag === "Refused", `the removal ended as ${_tag}`)
    }
  },
  "lost-quorum/damaged-learner-in-the-way": {
    what: "a damaged learner is removed if its store is the only one that can replace a lost voter",
    options: { stores: 4 },
    plot: (s, { region, followers: [lost], spares: [spare] }) => {
      s.addPeer("k", spare, metapb.PeerRole.Learner)
      s.untilReplicated(region.id)
      halt(s, spare, region.id)
      // The scheduler believes the damage after two store heartbeats.
      s.forMs(600)
      giveUp(s, [lost])
      s.haltScheduling(false)
      s.until("the lost voter is replaced", () => peerOn(s.region("k"), lost) === undefined)
    }
  },
  "lost-quorum/joint-state": {
    what: "a region is recovered whose only old voter has died in a joint state",
    options: { stores: 4 },
    plot: (s, { store, followers }) => {
      growUntilJoint(s, followers)
      recoverWithout(s, [store])
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/scheduler-is-ahead": {
    what: "a region is recovered whose survivors have not learned the end of a joint state that the scheduler knows",
    options: { stores: 4 },
    plot: (s, { store, followers }) => {
      const id = growUntilJoint(s, followers)
      const { lastIndex } = s.status(store, id)!
      s.wires.lose(({ message }, from) => from === store && (message?.commit ?? 0) > lastIndex)
      s.ask(store, s.region("k"), { type: "leaveJoint" })
      s.untilReported(
        id,
        ({ region }) => epochOf(region!).confVer > epochOf(s.status(followers[0], id)!.region).confVer
      )
      recoverWithout(s, [store])
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/learner-is-ahead": {
    what: "a region continues from a demoted voter, if the new voters have not learned the end of the joint state",
    options: { stores: 5 },
    plot: (s, { region: { id }, store, followers: [demoted, third], spares }) => {
      const { Learner, Voter } = metapb.PeerRole
      s.put("k", "v")
      s.removePeer("k", third)
      const added = spares.map((one) => s.addPeer("k", one, Learner))
      s.untilReplicated(id)
      const swap = change(
        ...added.map((peer) => addVoter({ ...peer, role: Voter })),
        addLearner({ ...peerOn(s.region("k"), demoted)!, role: Learner })
      )
      s.mustAdmin("the joint state", "k", () => swap, isInJointState)
      s.untilReplicated(id)
      const { lastIndex } = s.status(store, id)!
      s.wires.lose(({ message }, _, to) => spares.includes(to) && (message?.commit ?? 0) > lastIndex)
      s.ask(store, s.region("k"), { type: "leaveJoint" })
      s.until("the demoted voter is a learner", () => !isInJointState(s.status(demoted, id)!.region))
      s.ask(store, s.region("k"), { type: "consistencyCheck" })
      s.until("the learner has the longest log", () => s.status(demoted, id)!.lastIndex > lastIndex + 1)
      const { kept } = recoverWithout(s, [store])
      s.assert(kept[0]?.storeId === demoted.storeId, "the learner was not kept")
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/joint-schedulers": {
    what: "the last scheduler goes on alone if the second one dies during the removal of the first",
    options: { members: 3 },
    plot: (s) => {
      const { leader, members } = s.cluster.group!
      const [first, second] = members.filter((one) => one !== leader)
      const { id } = first!.running!.view.self
      const isJoint = () => isInJointState(leader.running!.router()!.regions()[0]!.region)
      buryMember(first!)
      s.forMs(4_000)
      leader.run((member) => member.remove(id))
      s.run.until("the joint state", () => (isJoint() ? undefined : "not yet"), 1_000, 0.05)
      buryMember(second!)
      s.forMs(1_000)
      s.assert(isJoint(), "the group has left the joint state")
      keepAlone(s, leader)
    }
  },
  "lost-quorum/missed-split": {
    what: "a replica that has missed a split keeps the half of which no other replica is left",
    options: { stores: 6 },
    plot: (s, { region, store, followers: [second, away], spares: [added] }) => {
      for (const key of ["a", "z"]) s.put(key, "1")
      s.untilReplicated(region.id)
      s.kill(away, false)
      s.splitInto("m")
      move(s, "a", away, added)
      s.put("a", "2")
      s.holds(added, "a", "2")
      giveUp(s, [store, second])
      s.start(away)
      const { kept } = recoverWithout(s, [store, second])
      s.assert(kept.length === 2 && s.local(away, "a") === undefined, "the old replica has kept the other half")
      s.mustGet("a", "2")
      s.mustGet("z", "1")
    }
  },
  "lost-quorum/merged-leftover": {
    what: "the leftover of a merged region takes no keys from its successor, and is discarded",
    // The leftover would destroy itself after `stalePeerCheckMs`, but the recovery must not leave it until then.
    options: { stores: 6, store: { stalePeerCheckMs: 60_000 } },
    plot: (s, { store, followers: [second, away], spares: [survivor, added] }) => {
      const [left] = s.splitInto("m")
      s.put("a", "1")
      s.untilReplicated(left!.region.id)
      s.kill(away, false)
      for (const key of ["a", "z"]) move(s, key, away, added)
      const merging = new Merging(s, "a", "z")
      merging.complete()
      move(s, "a", second, survivor)
      s.put("a", "2")
      s.holds(survivor, "a", "2")
      const lost = [store, second, added]
      giveUp(s, lost)
      s.start(away)
      recoverWithout(s, lost)
      s.assert(s.status(away, merging.sourceId) === undefined, "the recovery has not discarded the leftover")
      s.mustGet("a", "2")
    }
  },
  "lost-quorum/revived-source": {
    what: "a region that continues from a replica which missed its merge gets a replica beside the merge's tombstone",
    options: { stores: 6 },
    plot: (s, { store, followers: [second, away], spares: [witness, added] }) => {
      const [left] = s.splitInto("m")
      for (const key of ["a", "z"]) s.put(key, "1")
      for (const id of [left!.region.id, s.region("z").id]) s.untilReplicated(id)
      s.kill(away, false)
      for (const key of ["a", "z"]) move(s, key, away, witness)
      new Merging(s, "a", "z").complete()
      move(s, "a", witness, added)
      s.until("only the tombstones are left", () => s.status(witness, s.region("z").id) === undefined)
      const lost = [store, second, added]
      giveUp(s, lost)
      s.start(away)
      recoverWithout(s, lost)
      s.addCaughtUp("a", witness)
      s.holds(witness, "a", "1")
      s.kill(away)
      s.start(away)
      for (const key of ["a", "z"]) s.mustGet(key, "1")
    }
  },
  "lost-quorum/frozen-source": {
    what: "the frozen source of a merge is recovered although its target has a quorum, and waits for a decision",
    options: { stores: 4 },
    plot: (s) => {
      const merging = Merging.ofTwo(s)
      const [lost, halted] = [s.leader(merging.sourceId).store, merging.bystander]
      const decisions = merging.freeze()
      halt(s, halted, merging.sourceId)
      destroy(s, lost)
      s.forMs(electionMs)
      decisions.drop()
      recoverWithout(s, [lost])
      merging.mustHaveValues()
    }
  },
  "lost-quorum/lost-write": {
    what: "an intact replica is kept, and not one with a longer log that runs with a lost write",
    options: withDigests({ scrubIntervalMs: 50 }, 5),
    plot: (s, { region, store, followers: [wrong, third], spares: [intact] }) => {
      s.put("k", "v")
      s.removePeer("k", third)
      s.addPeer("k", intact, metapb.PeerRole.Learner)
      s.untilReplicated(region.id)
      loseRow(s, victim(s, wrong), "k")
      s.until("the lost write is found", () => s.status(wrong, region.id)?.mismatch !== undefined)
      s.isolate(intact)
      writeUnrecorded(s, "later", "only the voters have it")
      destroy(s, store)
      s.heal()
      const { kept } = recoverWithout(s, [store])
      s.assert(kept[0]?.storeId === intact.storeId, "the replica with the lost write was kept")
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/late-keep": {
    what: "a late request does not force a replica that a second run has passed over for its lost write",
    options: withDigests({ scrubIntervalMs: 50 }, 5),
    plot: (s, { region: { id }, store, followers: [wrong, third], spares: [intact] }) => {
      s.put("k", "v")
      s.removePeer("k", third)
      s.addPeer("k", intact, metapb.PeerRole.Learner)
      s.untilReplicated(id)
      s.isolate(intact)
      writeUnrecorded(s, "later", "only the voters have it")
      giveUp(s, [store])
      s.heal()
      s.forMs(4 * electionMs)
      const [first] = runCommand(s, dryRun(simAccess(s), [store.storeId])).kept
      s.assert(first?.storeId === wrong.storeId, "the first run does not choose the longer log")
      const { epoch, nextEpoch: next, term } = first!
      s.until("the check after the start has ended", () => wrong.running!.handle.isVerified)
      perform(s, victim(s, wrong), wrong.disk.loseWrite("default", bytesOf("k"), bytesOf("older")))
      s.until("the lost write is found", () => s.status(wrong, id)?.mismatch !== undefined)
      // The other replica must not learn of the recovery from the new leader.
      s.wires.lose(({ regionId }, from, to) => regionId === id && (from === wrong || to === wrong))
      recoverWithout(s, [store])
      // The first request only makes the store apply its log.
      for (let requests = 0; requests < 2; requests++) {
        const answer = askStore(s, wrong, { type: "keepAlone", regionId: id, epoch, next, term })
        s.assert(answer._tag === "RecoveryRefused", "two replicas of the region are forced")
        s.forMs(20)
      }
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/late-keep-of-a-frozen-source": {
    what: "a late request does not force a frozen replica that a second run has passed over, also after its store restarts",
    options: withDigests({ scrubIntervalMs: 50 }, 5),
    plot: (s, { store: lost, followers: [wrong, third], spares: [intact] }) => {
      s.put("k", "v")
      s.removePeer("k", third)
      s.addPeer("k", intact, metapb.PeerRole.Learner)
      s.holds(intact, "k", "v")
      s.splitInto("m")
      for (const key of ["k", "z"]) s.transferLeader(key, lost)
      const merging = new Merging(s, "k", "z")
      const { sourceId, targetId } = merging
      for (const id of [sourceId, targetId]) s.untilReplicated(id)
      s.until("the check after the start has ended", () => wrong.running!.handle.isVerified)
      // The voter gets the longer log of the source, and the learner gets the longer log of the target.
      const sourceCut = s.wires.lose(isRaftOf(sourceId, intact))
      merging.orderUntil("the voter is frozen", () => merging.isFrozenOn(wrong))
      const targetCut = s.wires.lose(({ regionId }, from, to) => regionId === targetId && [from, to].includes(wrong))
      s.ask(lost, merging.target, { type: "consistencyCheck" })
      s.forMs(10)
      giveUp(s, [lost])
      sourceCut.end()
      s.wires.lose(({ regionId }, from, to) => regionId === sourceId && [from, to].includes(wrong))
      s.forMs(4 * electionMs)
      const { kept } = runCommand(s, dryRun(simAccess(s), [lost.storeId]))
      const first = kept.find(({ regionId }) => regionId === sourceId)
      s.assert(first?.storeId === wrong.storeId, "the first run does not choose the longer log")
      const { epoch, nextEpoch: next, term } = first!
      perform(s, victim(s, wrong), wrong.disk.loseWrite("default", bytesOf("k"), bytesOf("older")))
      s.until("the lost write is found", () => s.status(wrong, sourceId)?.mismatch !== undefined)
      recoverWithout(s, [lost])
      if (s.rng.chance(0.5)) s.restart(wrong)
      targetCut.end()
      s.until("the outdated replica of the target is gone", () => s.status(wrong, targetId) === undefined)
      for (let requests = 0; requests < 2; requests++) {
        const answer = askStore(s, wrong, { type: "keepAlone", regionId: sourceId, epoch, next, term })
        s.assert(answer._tag === "RecoveryRefused", "two replicas of the region are forced")
        s.forMs(20)
      }
      s.mustGet("k", "v")
    }
  },
  "lost-quorum/only-a-halted-replica": {
    what: "keys with a halted replica are not lost, and only --discard-stranded replaces them",
    options: { stores: 5 },
    plot: (s, { region, store, followers: [halted, third] }) => {
      halt(s, halted, region.id)
      giveUp(s, [store, third])
      const [access, ids] = [simAccess(s), [store.storeId, third.storeId]]
      const { lost, stranded } = runCommand(s, dryRun(access, ids))
      s.assert(lost.length === 0 && stranded[0]?.storeIds[0] === halted.storeId, "the keys are not called stranded")
      const first = runCommand(s, carryOutRecovery(access, { ids, createsEmpty: true }))
      s.assert(first.created.length === 0 && first.stranded.length === 1, "--create-empty has covered the keys")
      const second = runCommand(s, carryOutRecovery(access, { ids, createsEmpty: true, discardsStranded: true }))
      s.assert(second.created.length === 1 && s.status(halted, region.id) === undefined, "the replica is still there")
    }
  },
  "lost-quorum/only-damaged-voters": {
    what: "keys are stranded if the only survivors are two damaged replicas, although these can elect each other",
    options: withDigests({ scrubIntervalMs: 50 }, 4),
    plot: (s, { region, store, followers }) => {
      s.put("wrong", "1")
      allow(s, followers)
      for (const one of followers) damageRow(s, one, "wrong", false)
      s.until("both vote", () => followers.every((one) => isVoting(one, region.id)))
      giveUp(s, [store])
      s.forMs(5 * electionMs)
      const [access, ids] = [simAccess(s), [store.storeId]]
      const { stranded } = runCommand(s, dryRun(access, ids))
      s.assert(stranded[0]?.storeIds.length === 2, "the keys are not called stranded")
      const { created } = runCommand(s, carryOutRecovery(access, { ids, createsEmpty: true, discardsStranded: true }))
      s.assert(created.length === 1, "the keys have no new region")
    }
  },
  "lost-quorum/damaged-voter-is-ahead": {
    what: "an intact replica that a damaged voter cannot catch up continues once that voter's store is named as failed",
    options: withDigests({ scrubIntervalMs: 50, logGcCountLimit: 8, logGcThreshold: 4 }, 5),
    plot: (s, { region, store, followers: [second, intact] }) => {
      s.put("wrong", "1")
      s.holds(intact, "wrong", "1")
      s.kill(intact, false)
      for (let i = 0; i < 60; i++) writeUnrecorded(s, "later", `${i}`)
      s.forMs(3_000)
      allow(s, [store, second])
      for (const one of [second, store]) loseRow(s, one, "wrong", "lock")
      s.until("both halt", () => [second, store].every((one) => isDamaged(s, one, region.id)))
      s.start(intact)
      s.until("one votes", () => [second, store].some((one) => isVoting(one, region.id)))
      giveUp(s, [isVoting(store, region.id) ? second : store])
      s.forMs(5 * electionMs)
      s.assert(s.leads(region.id) === undefined, "the region serves without a recovery")
      recoverWithout(s, [second, store])
      s.mustGet("wrong", "1")
    }
  },
  "lost-quorum/no-false-success": {
    what: "the command fails, and names the region, if running stores cannot reach each other",
    options: { stores: 4, store: { raftTickMs: 100, leaseMs: 800 } },
    plot: (s, { region, store, followers: [cut] }) => {
      giveUp(s, [store])
      s.isolate(cut)
      const command = carryOutRecovery(simAccess(s), { ids: [store.storeId], createsEmpty: true })
      const said = runCommand(
        s,
        Effect.match(command, { onSuccess: () => "success", onFailure: ({ message }) => message })
      )
      s.assert(said.includes(`region ${region.id} has no leader`), `the command ended with: ${said}`)
      s.assert(s.status(cut, region.id)?.region.peers.length === 3, "a region with a quorum of stores was forced")
    }
  },
  "lost-quorum/late-request": {
    what: "a request that calls a voter unusable does not force a region that is just electing a leader",
    plot: (s, { region, store, followers: [asked, other] }) => {
      s.untilReplicated(region.id)
      const epoch = epochOf(region)
      const unusablePeerIds = [peerOn(region, other)!.id]
      // Keep the election open for a moment, while the stores still hear from each other.
      s.wires.lose(({ regionId }) => regionId === region.id)
      s.kill(store)
      s.forMs(2.3 * electionMs)
      const next = { ...epoch, confVer: epoch.confVer + 1 }
      const answer = askStore(s, asked, {
        type: "keepAlone",
        regionId: region.id,
        epoch,
        next,
        term: 0,
        unusablePeerIds
      })
      s.assert(answer._tag === "RecoveryRefused", "a region was forced that can elect a leader")
    }
  },
  "lost-quorum/late-creation": {
    what: "a late request creates no second region for keys whose new region has moved on",
    options: { stores: 7 },
    plot: (s, { region }) => {
      const lost = s.membersOf(region)
      giveUp(s, lost)
      const ids = lost.map(({ storeId }) => storeId)
      const [created] = runCommand(s, carryOutRecovery(simAccess(s), { ids, createsEmpty: true })).created
      const {
        store,
        region: { id }
      } = s.leader("k")
      const [to] = s.spares("k").filter(({ wanted }) => wanted)
      move(s, "k", store, to!)
      s.until("the store has no replica", () => store.running!.router.regionByKey(bytesOf("k")) === undefined)
      const again = metapb.Region.create({
        id: s.newId(),
        regionEpoch: { confVer: 1, version: created!.version },
        peers: [metapb.Peer.create({ id: s.newId(), storeId: store.storeId })]
      })
      const answer = askStore(s, store, { type: "createEmpty", region: again })
      s.assert(answer._tag === "RecoveryRefused", "two regions have the same keys")
      // A new recovery of these keys must still get past that refusal, even if the scheduler knows only a lower version.
      const access = simAccess(s)
      const regions = Effect.map(access.regions, (all) =>
        all.map((one) => (one.id === id ? { ...one, epoch: { ...one.epoch, version: 0 } } : one))
      )
      giveUp(s, [to!])
      const second = runCommand(s, carryOutRecovery({ ...access, regions }, { ids: [to!.storeId], createsEmpty: true }))
      s.assert(second.created[0]!.version > created!.version, "the new region has no higher version")
    }
  }
}
