/**
 * Scenarios that check that reads by lease, by read index and from followers are never stale. The run's history checker
 * verifies their values. The scenarios are named after TiKV's tests.
 */

import { isAppend, isVote, typeOf } from "@reefkv/sim"
import { eraftpb } from "@reefkv/wire"
import { electionMs, type Scenarios } from "../calm.ts"
import { bytesOf, peerOn, show } from "../steps.ts"

const { MessageType } = eraftpb

export const reads: Scenarios = {
  lease_read_after_follower_read: {
    what: "a leader that applies slowly returns no older value than a follower returned before",
    // Use a long lease. The leader's loop is blocked by its slow disk, so the lease must outlast the scenario without a
    // renewal.
    options: { store: { electionTicks: 40, leaseMs: 350 } },
    plot: (s, { store, followers: [follower] }) => {
      s.put("k", "1")
      s.holds(follower, "k", "1")
      // The response to the read index request arrives after the follower has applied more entries.
      const permission = s.wires.hold((message) => typeOf(message) === MessageType.MsgReadIndexResp)
      const read = s.beginGetAt(follower, "k")
      s.until("the leader allows the read", () => permission.count > 0)
      store.disk.stallDataMs = 250
      const writer = s.newClient()
      writer.put("k", () => {}, "2")
      s.until("the follower applies the write", () => s.local(follower, "k") === "2")
      permission.release()
      s.until("the follower's read is answered", () => read.outcome !== undefined)
      s.mustGet("k", "2")
      s.until("the write ends", () => !writer.busy)
    }
  },
  /**
   * A read index from an earlier term must not be used:
   *
   * 1. Leader A confirms a read index to follower B, which has not applied this index yet.
   * 2. A loses its leadership and is elected again. In its new term it does not know that B has a read index.
   * 3. B receives its entries and applies past the read index. B also gets ahead of A, whose disk is slow.
   * 4. If B answered the read now, a later lease read at A would return an older value.
   */
  read_allowed_in_an_earlier_term: {
    what: "a follower asks for a new read index when its term is over, although the same peer leads again",
    options: { store: { electionTicks: 40, leaseMs: 350, maxEntriesBytesPerMessage: 1, requestTimeoutMs: 5_000 } },
    plot: (s, { store, region }) => {
      s.put("k", "1")
      const [follower, other] = s.followers("k")
      for (const one of [follower, other]) s.holds(one, "k", "1")
      const entryAfter = s.status(follower, region.id)!.lastIndex + 1
      const behind = s.wires.lose(
        (message, from, to) => from === store && to === follower && isAppend(message, from, to)
      )
      for (let i = 0; i < 4; i++) s.put("k", `old ${i}`)
      const permission = s.wires.record((message) => typeOf(message) === MessageType.MsgReadIndexResp)
      const read = s.askRead(follower, region, "k", { replica: true })
      s.until("the leader allows the read", () => permission.count > 0)

      const unheard = s.wires.lose(
        (message, from, to) => to === follower && (from === other || isVote(message, from, to))
      )
      s.transferLeader("k", other)
      s.transferLeader("k", store)
      const { term } = s.leader("k").status
      s.until("the follower knows the new term", () => s.status(follower, region.id)?.term === term)
      unheard.end()
      if (read.result !== undefined) {
        // The follower noticed that there was no leader, and has rejected the read.
        s.assert(read.result._tag === "NotLeader", `the read is answered already: ${show(read.result)}`)
        return
      }

      // Let one entry pass, so that the leader sends all remaining entries at once. Hold those entries until the next
      // write is committed.
      let isLate = false
      const rest = s.wires.hold((message, from, to) => {
        if (to !== follower || from !== store || !isAppend(message, from, to)) return false
        isLate ||= message.message?.index === entryAfter
        return isLate
      })
      behind.end()
      s.until("the rest is on its way", () => rest.count > 3)
      store.disk.stallDataMs = 300
      const writer = s.newClient()
      writer.put("k", () => {}, "2")
      s.until("the write is committed", () => s.local(other, "k") === "2")
      rest.releaseTogether()
      const result = s.answerOf(read)
      // Check only if the follower has returned the new value. In some runs the leader resends the entries without that
      // write.
      if (result._tag === "Read" && result.value === "2") s.mustGet("k", "2")
      store.disk.stallDataMs = 0
      s.until("the write ends", () => !writer.busy)
    }
  },
  lease_unsafe_during_leader_transfers: {
    what: "a leader serves no read by its lease during a transfer, and until a late MsgTimeoutNow can do no harm",
    plot: (s, { store: old, region, followers: [next, other] }) => {
      s.put("k", "1")
      const byLease = (): number => s.counter(old, "readsByLease")
      const mustNotBeByLease = (when: string): void => {
        const before = byLease()
        s.mustGet("k", "1")
        s.assert(byLease() === before, `a read was served by lease ${when}`)
      }
      s.mustGet("k", "1")
      s.until("reads are served by lease", () => {
        const before = byLease()
        s.mustGet("k", "1")
        return byLease() > before
      })
      // Delay the target's answers to heartbeats from before MsgTimeoutNow. Those answers must not re-enable the lease.
      const answers = s.wires.hold(
        (message, from) => from === next && typeOf(message) === MessageType.MsgHeartbeatResponse
      )
      s.until("the target has answered heartbeats", () => answers.count > 1)
      const order = s.wires.hold((message) => typeOf(message) === MessageType.MsgTimeoutNow)
      // After MsgTimeoutNow was sent, no other message passes between the leader and the target.
      const deaf = s.wires.lose(
        (_message, from, to) => order.count > 0 && [from, to].every((one) => one === old || one === next)
      )
      s.ask(old, region, { type: "transferLeader", peer: peerOn(region, next)! })
      // Send a write. The transfer waits for a response from the target, and its heartbeat responses are held.
      s.askWrite(old, region, "other", "1")
      s.until("MsgTimeoutNow is under way", () => order.count > 0)
      mustNotBeByLease("during a transfer")
      // The leader ends the transfer, but MsgTimeoutNow is still under way.
      s.forMs(electionMs * 1.5)
      s.assert(s.leader("k").store === old, "the old leader lost its leadership")
      answers.release()
      s.forMs(10)
      mustNotBeByLease("while MsgTimeoutNow can still arrive")
      if (s.rng.chance(0.5)) {
        deaf.end()
        s.until("reads are served by lease again after the target has answered later heartbeats", () => {
          const before = byLease()
          s.mustGet("k", "1")
          return byLease() > before
        })
        order.release()
        s.forMs(electionMs)
        s.assert(s.leader("k").store === old, "the target started an election after a late MsgTimeoutNow")
        return
      }
      // MsgTimeoutNow arrives, and the old leader does not learn of the election.
      const deposed = s.wires.lose((_message, from, to) => from === old || to === old)
      order.release()
      s.until("the target leads", () => s.status(next, region.id)?.role === "leader" || s.leads("k")?.store === other)
      s.put("k", "2")
      const read = s.beginGetAt(old, "k")
      s.forMs(s.rng.double() * 100)
      deposed.end()
      deaf.end()
      s.until("the read ends", () => read.outcome !== undefined)
      s.assert(read.outcome?.type !== "found" || read.outcome.value === "2", "the old leader returned a stale value")
    }
  },
  lease_through_many_leader_transfers: {
    what: "reads of all kinds are never stale while leadership is transferred again and again",
    options: { keys: 2, thinkMs: 4, wander: 0.5, swaps: true },
    plot: (s) => {
      const load = s.load(4)
      for (let i = 0; i < 12; i++) {
        const { store, region } = s.leader("k")
        const to = s.rng.pick(region.peers)
        s.ask(store, region, { type: "transferLeader", peer: to })
        s.forMs(s.rng.double() * 12)
        // The old leader may not learn that the transfer has ended, and the new one may apply slowly.
        const how = s.rng.pick(["well", "cut off", "paused", "slow"] as const)
        if (how === "cut off") s.isolate(store)
        if (how === "paused") store.host.pause()
        if (how === "slow") s.cluster.storeOf(to.storeId)!.disk.stallDataMs = s.rng.between(20, 200)
        s.forMs(s.rng.double() * 300)
        store.host.resume()
        s.cluster.storeOf(to.storeId)!.disk.disarm()
        s.heal()
      }
      s.until("reads are of both kinds", () => s.sumOf("readsByLease") > 0 && s.sumOf("readsByReplica") > 0)
      load.stop()
    }
  },
  read_index_stale_in_suspect_lease: {
    what: "reads are never stale while the leader is cut off from the other stores, in one direction or both",
    options: { stores: 5, keys: 2, thinkMs: 4, wander: 0.5, scheduler: { maxReplicas: 5 } },
    plot: (s) => {
      const load = s.load(4)
      for (let i = 0; i < 8; i++) {
        const { store } = s.leader("k")
        const way = s.rng.pick(["deaf", "dumb", "both"] as const)
        for (const other of s.stores) {
          if (other === store) continue
          if (way !== "dumb") s.cut(other, store)
          if (way !== "deaf") s.cut(store, other)
        }
        s.forMs(s.rng.between(100, 350))
        s.heal()
        s.forMs(s.rng.between(0, 100))
      }
      s.until("followers serve reads too", () => s.sumOf("readsByReplica") > 0)
      load.stop()
    }
  },
  read_index_of_an_earlier_round: {
    what: "late answers to old heartbeats do not confirm a read that arrived after those heartbeats",
    options: { store: { heartbeatTicks: 8, electionTicks: 20 } },
    plot: (s, { store: old, region, followers: [next, other] }) => {
      s.put("k", "1")
      const answers = s.wires.hold(
        (message, _from, to) => to === old && typeOf(message) === MessageType.MsgHeartbeatResponse
      )
      s.until("a round is answered", () => answers.count >= 2)
      // MsgTimeoutNow is the last message from the old leader that arrives. After that the old leader also receives no
      // messages.
      let ordered = false
      const deposed = s.wires.lose((message, from, to) => {
        if (ordered) return from === old || to === old
        ordered = typeOf(message) === MessageType.MsgTimeoutNow
        return false
      })
      s.ask(old, region, { type: "transferLeader", peer: peerOn(region, next)! })
      // Send a write. The transfer waits for a response from the target, and its heartbeat responses are held.
      s.askWrite(old, region, "other", "1")
      s.until("another one leads", () => [next, other].some((store) => s.status(store, region.id)?.role === "leader"))
      s.assert(s.status(old, region.id)?.role === "leader", "the old leader has learned of the election")
      const write = s.askWrite(s.leader("k").store, region, "k", "2")
      s.until("the write is done", () => write.result?._tag === "Written")
      const read = s.beginGetAt(old, "k")
      s.forMs(10)
      answers.release()
      s.forMs(20)
      s.assert(read.outcome?.type !== "found" || read.outcome.value === "2", "the old leader returned a stale value")
      deposed.end()
      s.until("the read ends", () => read.outcome !== undefined)
      s.mustGet("k", "2")
    }
  },
  callback_when_destroyed: {
    what: "requests that wait at a peer are answered when the peer is removed, long before their deadline",
    options: { stores: 4, store: { requestTimeoutMs: 30_000 } },
    plot: (s, { store: old, region, followers: [follower] }) => {
      s.put("k", "1")
      // A read waits at a follower, because the response to its read index request is lost.
      s.wires.lose((message, _from, to) => to === follower && typeOf(message) === MessageType.MsgReadIndexResp)
      const read = s.askRead(follower, region, "k", { replica: true })
      s.forMs(20)
      s.removePeer("k", follower)
      s.until("the follower's peer is destroyed", () => s.status(follower, region.id) === undefined)
      s.until("the read that waited there is answered", () => read.result !== undefined, 100)
      // A write and a split wait at an isolated leader, which the other peers then remove from the region.
      s.addPeer("k", s.spares("k")[0])
      const now = s.region("k")
      s.until("the leader stays", () => s.leader("k").store === old)
      s.isolate(old)
      const write = s.askWrite(old, now, "k", "lone")
      const split = s.ask(old, now, { type: "split", splitKeys: [bytesOf("m")] })
      s.until("another one leads", () => s.leads("k")?.store !== old)
      s.removePeer("k", old)
      s.heal()
      s.until("the old leader's peer is destroyed", () => s.status(old, region.id) === undefined)
      s.until(
        "the write and the split are answered",
        () => write.result !== undefined && split.result !== undefined,
        200
      )
      const told = write.result?._tag
      s.assert(
        told === "UndeterminedResult" || told === "StaleCommand",
        `the write of the isolated leader ended as ${told}`
      )
      s.assert(split.result?._tag !== "AdminDone", "the split of the isolated leader was committed")
      s.mustGet("k", "1")
    }
  }
}
