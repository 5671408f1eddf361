/** Requests under load and during a leader transfer, while no store fails. */

import { isAppend, typeOf } from "@reefkv/sim"
import { epochOf, eraftpb } from "@reefkv/wire"
import type { Outcome } from "../../KvClient.ts"
import { electionMs, noDeadline, type Scenarios } from "../calm.ts"
import { bytesOf, decodeUtf8, peerOn, show } from "../steps.ts"

const raftTickMs = 10

export const serving: Scenarios = {
  "no-server-is-busy": {
    what: "stores answer a thousand requests at once without ServerIsBusy, which would make clients pause for seconds",
    options: { store: noDeadline },
    plot: (s) => {
      s.splitInto("b", "d", "f", "h")
      const asked = Array.from({ length: 1_000 }, (_, i) => {
        if (i % 100 === 0) s.forMs(s.rng.between(1, 5))
        const key = `${"acegi"[i % 5]}${i}`
        const { store, region } = s.leader(key)
        return s.askWrite(store, region, key, "v")
      })
      for (const one of asked) {
        const result = s.answerOf(one)
        s.assert(result._tag === "Written", `${one.what} ended as ${show(result)}`)
      }
    }
  },
  "transfer-to-a-lagging-peer": {
    what: "a leader transfer does not begin while the target lacks committed entries, so no write waits for it",
    plot: (s, { store, region, followers: [target] }) => {
      s.put("k", "1")
      const lost = s.wires.lose((message, from, to) => to === target && isAppend(message, from, to))
      s.put("k", "2")
      s.admin(store, region, { type: "transferLeader", peer: peerOn(region, target)! })
      s.forMs(3 * raftTickMs)
      s.assert(s.countOf("LeaderTransferStarted") === 0, "the transfer has begun")
      lost.end()
      s.until("the target leads", () => s.leads("k")?.store === target)
    }
  },
  "transfer-that-fails": {
    what: "a write waits during a leader transfer and is applied when the transfer fails because MsgTimeoutNow is lost",
    options: { store: noDeadline },
    plot: (s, { store, region, followers: [target] }) => {
      s.put("k", "1")
      s.holds(target, "k", "1")
      const lost = s.wires.lose((message) => typeOf(message) === eraftpb.MessageType.MsgTimeoutNow)
      s.ask(store, region, { type: "transferLeader", peer: peerOn(region, target)! })
      s.until("the transfer has begun", () => s.countOf("LeaderTransferStarted") > 0)
      const askedMs = s.world.nowMs
      const late = s.askWrite(store, region, "k", "late", { deadlineMs: store.host.monotonicMs() + 2 * raftTickMs })
      const held = s.askWrite(store, region, "k", "3")
      const lateAnswer = s.answerOf(late)
      s.assert(lateAnswer._tag === "DeadlineExceeded", `the write with a deadline ended as ${show(lateAnswer)}`)
      const answer = s.answerOf(held)
      s.assert(answer._tag === "Written", `the write ended as ${show(answer)}`)
      const waitedMs = held.answeredMs - askedMs
      s.assert(waitedMs < electionMs + 5 * raftTickMs, `the write waited ${waitedMs.toFixed(0)} ms`)
      s.assert(s.local(store, "k") === "3", "the write is not applied here")
      lost.end()
    }
  },
  "transfer-behind-open-writes": {
    what: "a leader transfer waits until all earlier writes are committed",
    options: { store: noDeadline },
    plot: (s) => {
      const { store, region, status } = s.leader("k")
      const [target] = s.followers("k")
      for (const follower of s.followers("k")) s.cluster.network.slowDown(store.host, follower.host, 20)
      const writes = Array.from({ length: 5 }, (_, i) => s.askWrite(store, region, `k${i}`, "v"))
      s.until("the writes are proposed", () => s.status(store, region.id)!.lastIndex > status.lastIndex)
      s.ask(store, region, { type: "transferLeader", peer: peerOn(region, target)! })
      for (const one of writes) {
        const result = s.answerOf(one)
        s.assert(result._tag === "Written", `${one.what} ended as ${show(result)}`)
      }
      s.until("the target leads", () => s.leads("k")?.store === target)
    }
  },
  "new-leader-applies-before-it-reads": {
    what: "a new leader serves no read before it has applied the writes that its predecessor acknowledged",
    options: { store: noDeadline },
    plot: (s, { store, region, followers: [target] }) => {
      s.put("k", "old")
      s.holds(target, "k", "old")
      // The target receives the next entry, but no message with a commit index that covers it.
      const known = s.status(target, region.id)!.commitIndex
      s.wires.lose(({ message, regionId }, _from, to) => {
        return to === target && regionId === region.id && (message?.commit ?? 0) > known
      })
      // Hold the target's append response, to release it during the transfer. The transfer waits for a response from
      // the target, and from now on no heartbeat reaches the target.
      const response = s.wires.hold(
        (message, from) => from === target && typeOf(message) === eraftpb.MessageType.MsgAppendResponse
      )
      s.put("k", "new")
      s.until("the target has the entry", () => s.status(target, region.id)!.lastIndex > known)
      s.assert(s.local(target, "k") === "old", "the target has applied the write")
      // Delay append responses to the target, but not heartbeat responses, so that the target gets a lease before it
      // knows the commit index. Its slow disk then delays applying the entries.
      const { MsgAppendResponse } = eraftpb.MessageType
      const acks = s.wires.hold((message, _from, to) => to === target && typeOf(message) === MsgAppendResponse)
      target.disk.stallDataMs = 60
      s.admin(store, region, { type: "transferLeader", peer: peerOn(region, target)! })
      response.release()
      s.until("the target leads", () => s.status(target, region.id)?.role === "leader")
      const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      const answers: Array<string> = []
      let between = 0
      for (let ms = 0; ms < 400; ms += 2) {
        if (ms === 50) acks.release()
        const { role, commitIndex, appliedIndex } = s.status(target, region.id)!
        if (role === "leader" && commitIndex > known && appliedIndex <= known) between++
        s.world.after(0, target.host, () =>
          target.running!.router.read({ header, keys: [bytesOf("k")], replicaRead: false }, (result) => {
            if (result._tag === "Readable") answers.push(decodeUtf8(result.view.get("default", bytesOf("k"))!))
          })
        )
        s.forMs(2)
      }
      s.assert(between > 10, `the new leader had unapplied commits for only ${2 * between} ms`)
      s.assert(
        answers.length > 0 && answers.every((one) => one === "new"),
        `the new leader returned ${[...new Set(answers)]}`
      )
    }
  },

  /**
   * A compare-and-swap reads and writes in two passes of the store's loop. This scenario delays its write until another
   * store has become the leader, written the same key, and transferred the leadership back. The term is then two
   * higher. A command that reads over many passes could get into this situation without an artificial delay.
   */
  "safeguard/swap-written-two-terms-after-its-read": {
    what: "the write of a compare-and-swap is refused two terms after its read",
    options: { swaps: true },
    plot: (s) => {
      s.put("k", "1")
      const { store, status } = s.leader("k")
      const { router } = store.running!
      const write = router.write.bind(router)
      const held: Array<() => void> = []
      router.write = (request, answer) => void held.push(() => write(request, answer))
      let outcome: Outcome | undefined
      s.newClient().swap("k", "1", "swapped", (one) => {
        outcome = one
      })
      s.until("the swap has read", () => held.length > 0)
      router.write = write
      s.transferLeader("k", s.followers("k")[0])
      // Read once, so that the client learns of the new leader. Its next write would otherwise wait for the swap's
      // latch at the old leader.
      s.mustGet("k", "1")
      s.put("k", "2")
      s.transferLeader("k", store)
      s.assert(s.leader("k").status.term >= status.term + 2, "the terms are not two apart")
      s.world.after(0, store.host, () => {
        for (const one of held) one()
      })
      s.until("the swap has ended", () => outcome !== undefined, 5_000)
      s.mustGet("k", "2")
    }
  }
}
