/** Conf changes that endanger a quorum, repeated steps of operators, new peers, and reads by lease. */
import { epochOf, findPeer, isVoter, metapb } from "@reefkv/wire"
import { electionMs, noDeadline, type Scenarios } from "../calm.ts"
import { addLearner, addVoter, change, peerOn, remove, show } from "../steps.ts"

const { Learner, Voter, IncomingVoter } = metapb.PeerRole

export const quorums: Scenarios = {
  "leader-of-two-removed": {
    what: "the leader of two voters is removed only after a leadership transfer, and the other one continues alone",
    plot: (s) => {
      s.removePeer("k000", s.followers("k000")[0])
      const { store, region } = s.leader("k000")
      s.assert(region.peers.length === 2, `${region.peers.length} members, not two`)
      const other = s.followers("k000")[0]
      s.put("k000", "v")
      // The leader rejects a direct request, because the other voter could never learn of the commit.
      const removal = change(remove(peerOn(region, store)!))
      const refused = s.answerOf(s.ask(store, region, removal))
      s.assert(refused._tag === "Refused", `the leader's own removal ended as ${show(refused)}`)
      const demoted = s.answerOf(s.ask(store, region, change(addLearner(peerOn(region, store)!))))
      s.assert(demoted._tag === "Refused", `the leader's own demotion ended as ${show(demoted)}`)
      s.assert(s.region("k000").peers.length === 2, "a peer was removed")
      // The scheduler transfers leadership first. Then messages of the new leader to the old one are lost for some time.
      s.operator({ kind: "remove-peer", regionId: region.id, storeId: store.storeId })
      s.until("the other voter leads", () => s.leader(region.id).store === other)
      const losing = s.wires.lose(
        (message, from, to) => from === other && to === store && message.regionId === region.id
      )
      s.forMs(s.rng.between(0, 50))
      losing.end()
      s.until("it is the only voter", () => s.leader(region.id).region.peers.length === 1)
      s.assert(s.leader(region.id).store === other, "the removed peer leads")
      s.mustGet("k000", "v")
      s.until("the old leader's peer is destroyed", () => s.status(store, region.id) === undefined)
    }
  },
  "no-healthy-quorum": {
    what: "a leader refuses to remove or demote a healthy voter that its quorum needs",
    plot: (s, { followers: [dead, healthy] }) => {
      dead.kill(true)
      s.forMs(3 * electionMs)
      const { store, region } = s.leader("k000")
      const peer = peerOn(region, healthy)!
      for (const command of s.rng.shuffle([change(remove(peer)), change(addLearner(peer))])) {
        const result = s.answerOf(s.ask(store, region, command))
        s.assert(result._tag === "Refused", `it ended as ${show(result)}`)
      }
      s.put("k000", "v")
      s.assert(s.region("k000").peers.every(isVoter) && s.region("k000").peers.length === 3, "the members changed")
      // The failed voter can be removed.
      s.mustAdmin(
        "the failed voter is removed",
        "k000",
        (led) => change(remove(peerOn(led.region, dead)!)),
        ({ peers }) => peers.length === 2
      )
    }
  },
  "change-before-no-op": {
    what: "a new leader proposes no conf change before an entry of its own term is committed",
    options: { stores: 4, store: noDeadline },
    plot: (s, { region, followers: [next], spares: [spare] }) => {
      const peer = { id: s.newId(), storeId: spare.storeId, role: Voter, isWitness: false }
      let elected = 0
      s.onEvent((event, at) => {
        if (event.type === "LeaderElected" && at === next) elected = event.term
      })
      const losing = s.wires.lose((m, _, to) => elected > 0 && to === next && m.regionId === region.id)
      // Repeat the request, because a transfer fails if the leader does not know yet that the target has all entries.
      let askedMs = Number.NEGATIVE_INFINITY
      s.until("it leads", () => {
        const led = s.leads("k000")
        if (elected === 0 && led !== undefined && s.world.nowMs - askedMs > 2 * electionMs) {
          askedMs = s.world.nowMs
          s.ask(led.store, region, { type: "transferLeader", peer: findPeer(region, next.storeId)! })
        }
        return elected > 0
      })
      const result = s.answerOf(s.ask(next, region, change(addVoter(peer))), 10 * electionMs)
      s.assert(result._tag !== "AdminDone", "the conf change was applied")
      s.assert(s.countOf("ConfChangeProposed", (_, at) => at === next) === 0, "the conf change was proposed")
      losing.end()
      s.forMs(50)
      s.addCaughtUp("k000", spare)
    }
  },
  "learners-at-once": {
    what: "a request that changes several learners and no voter is refused, and later changes succeed",
    options: { stores: 5 },
    plot: (s, { spares: [first, second] }) => {
      const gone = s.addPeer("k000", first, Learner)
      const { store, region } = s.leader("k000")
      const learner = metapb.Peer.create({ id: s.newId(), storeId: second.storeId, role: Learner })
      const asked = s.ask(store, region, change(...s.rng.shuffle([remove(gone), addLearner(learner)])))
      const result = s.answerOf(asked)
      s.assert(result._tag === "Refused", `two changes of learners ended as ${show(result)}`)
      s.forMs(s.rng.between(0, 100))
      s.removePeer("k000", first)
      s.addCaughtUp("k000", second)
    }
  },
  "move-through-learner": {
    what: "a replica that the scheduler moves becomes a voter only when it has its data",
    options: { stores: 4 },
    plot: (s, { region, followers: [from], spares: [to] }) => {
      s.onEvent((event) => {
        if (event.type !== "ConfChangeApplied" || event.regionId !== region.id) return
        const peer = peerOn(event.region, to)
        const votes = peer?.role === Voter || peer?.role === IncomingVoter
        const has = (s.status(to, region.id)?.appliedIndex ?? 0) > 0
        if (votes && !has) s.world.fail(`${to.host.name} votes without data: ${event.summary}`)
        const voters = event.region.peers.filter((one) => one.role === Voter).length
        if (voters < 2) s.world.fail(`only ${voters} voters remain: ${event.summary}`)
      })
      const gate = s.wires.gate((_, __, at) => (at === to ? s.rng.pick(["hold", "hold", "break"] as const) : undefined))
      s.operator({ kind: "transfer-peer", regionId: region.id, fromStoreId: from.storeId, toStoreId: to.storeId })
      s.until("the snapshot is held up", () => gate.asked > 0)
      s.forMs(s.rng.between(50, 500))
      s.assert(s.region("k000").peers.filter(isVoter).length === 3, "the voters changed before the data was there")
      gate.end()
      s.until("it has moved", () => {
        const { peers } = s.leader(region.id).region
        return peers.length === 3 && peers.every((one) => one.role === Voter && one.storeId !== from.storeId)
      })
    }
  },
  "step-resent": {
    what: "a step that an operator sends several times is applied once, and a late one not at all",
    options: { stores: 5, scheduler: { operatorResendMs: 100 } },
    plot: (s) => {
      const { network } = s.cluster
      const { region } = s.leader("k000")
      const to = s.spares("k000")[0]
      const tooLate = s.rng.chance(0.5)
      const changes: Array<string> = []
      s.onEvent((event, at) => {
        if (event.type === "ConfChangeApplied" && at === s.leader(region.id).store) changes.push(event.summary)
      })
      s.hand(({ label }) => (label === "step" ? "hold" : "pass"))
      s.operator({ kind: "add-peer", regionId: region.id, storeId: to.storeId })
      s.until("the same step is on its way several times", () => network.holding >= 3)
      if (tooLate) {
        s.scheduler("cancel it", (service) => service.cancelOperator(region.id))
        // Another conf change raises conf_ver, so the old step is outdated.
        s.addCaughtUp("k000", s.spares("k000").find((one) => one !== to)!)
      }
      s.hand(undefined)
      network.release()
      if (tooLate) {
        s.forMs(200)
        const late = changes.filter((one) => new RegExp(`store ${to.storeId}\\b`).test(one))
        s.assert(late.length === 0 && peerOn(s.region("k000"), to) === undefined, `a late step was applied: ${late}`)
      } else {
        s.until("it is a voter", () => peerOn(s.leader(region.id).region, to)?.role === Voter)
        s.forMs(200)
        const { confVer } = epochOf(s.region("k000"))
        s.assert(changes.length === 2, `two changes were made in ${changes.length}: ${changes.join("; ")}`)
        s.assert(confVer === epochOf(region).confVer + 2, `conf_ver rose from ${epochOf(region).confVer} to ${confVer}`)
      }
    }
  },
  "new-peer-created-at-once": {
    what: "a new peer is created at once, however long the heartbeat interval is",
    options: { stores: 4, store: { raftTickMs: 50, heartbeatTicks: 5, electionTicks: 10, leaseMs: 400 } },
    plot: (s, { spares: [spare], region: { id } }) => {
      s.addPeer("k000", spare, s.rng.pick([Learner, Voter]))
      s.until("its peer is created", () => s.countOf("RegionCreated", (_, at) => at === spare) > 0)
      const made = s.events.find(({ event, store }) => event.type === "RegionCreated" && store === spare)!
      const added = s.events.find(({ event }) => event.type === "ConfChangeApplied" && event.regionId === id)!
      s.assert(made.atMs - added.atMs < 30, `its peer was created ${(made.atMs - added.atMs).toFixed(0)} ms later`)
    }
  },
  "reads-need-no-entry": {
    what: "reads of a healthy leader add no entry to the log",
    options: { store: { hibernateAfterTicks: 0 } },
    plot: (s, { region }) => {
      s.put("k000", "v")
      s.untilReplicated(region.id)
      const { lastIndex, term } = s.leader(region.id).status
      for (let i = 0; i < 60; i++) s.mustGet("k000", "v")
      const now = s.leader(region.id).status
      s.assert(now.term === term && now.lastIndex === lastIndex, `${now.lastIndex - lastIndex} entries for 60 reads`)
      const byLease = s.stores.reduce((sum, store) => sum + s.counter(store, "readsByLease"), 0)
      s.assert(byLease >= 30, `${byLease} of 60 reads by lease`)
    }
  }
}
