/**
 * Scenarios in which logs lag, stall and are overwritten. They are named after etcd/raft's data-driven tests. The
 * scripts in core's `testdata` test the same cases on a single Raft group.
 */

import { isAppend, typeOf } from "@reefkv/sim"
import { eraftpb } from "@reefkv/wire"
import { electionMs, type Scenarios } from "../calm.ts"
import { bytesOf, show } from "../steps.ts"

const { MessageType } = eraftpb
const keyOf = (i: number): string => `k${String(i).padStart(3, "0")}`

const window = 4
const pausedPuts = 40

export const replication: Scenarios = {
  slow_follower_after_compaction: {
    what: "a follower that needs entries which were compacted gets one snapshot, and continues from the log",
    options: { store: { logGcCountLimit: 10, logGcThreshold: 5 } },
    plot: (s, { region, followers: [slow] }) => {
      s.put("k", "1")
      const { lastIndex } = s.status(slow, region.id)!
      s.isolate(slow)
      for (let i = 0; i < 30; i++) s.put(keyOf(i), "away")
      s.until("the entries that it needs are compacted", () => s.leader("k").status.truncatedIndex > lastIndex)
      s.heal()
      for (let i = 0; i < 30; i++) s.put(keyOf(i), "back")
      s.holds(slow, keyOf(29), "back")
      // Wait for the event too. The snapshot's rows are visible in the engine earlier, because the event is only
      // emitted after the sync.
      s.until("a snapshot is applied", () => s.countOf("SnapshotApplied", (_event, store) => store === slow) > 0)
      const applied = s.countOf("SnapshotApplied", (_event, store) => store === slow)
      // From now on the follower must not need another snapshot.
      for (let i = 0; i < 10; i++) {
        s.put(keyOf(i), "on")
        s.holds(slow, keyOf(i), "on")
      }
      s.assert(
        s.countOf("SnapshotApplied", (_event, store) => store === slow) === applied,
        "it needed another snapshot"
      )
    }
  },
  replicate_pause: {
    what: "a leader keeps at most `maxInflightMessages` appends in flight to a follower that does not acknowledge them",
    options: { store: { maxInflightMessages: window, heartbeatTicks: 5, electionTicks: 20 } },
    plot: (s, { store, followers: [mute] }) => {
      s.put("k", "1")
      s.holds(mute, "k", "1")
      const silent = s.wires.hold((message, from) => from === mute && typeOf(message) === MessageType.MsgAppendResponse)
      let rounds = 0
      const appends = s.wires.record((message, from, to) => {
        if (from !== store || to !== mute) return false
        if (typeOf(message) === MessageType.MsgHeartbeat) rounds++
        return typeOf(message) === MessageType.MsgAppend && (message.message?.entries.length ?? 0) > 0
      })
      for (let i = 0; i < pausedPuts; i++) s.put(keyOf(i), "2")
      // Each heartbeat response allows one more append.
      const bound = window + rounds + 1
      s.assert(appends.count <= bound, `${appends.count} appends were on their way, with ${rounds} heartbeats`)
      s.assert(s.leader("k").store === store, "the leader changed")
      s.rng.chance(0.5) ? silent.release() : silent.drop()
      for (let i = 0; i < pausedPuts; i++) s.holds(mute, keyOf(i), "2")
    }
  },
  commit_before_the_next_heartbeat: {
    what: "followers apply a write soon after its commit, without another write or a heartbeat",
    options: { store: { commitDelayMs: 5, heartbeatTicks: 50, electionTicks: 200 } },
    plot: (s, { followers }) => {
      for (let i = 0; i < 5; i++) {
        s.put("k", `${i}`)
        for (const follower of followers) s.holds(follower, "k", `${i}`, 50)
      }
    }
  },
  lagging_commit: {
    what: "a follower learns of a commit by the next heartbeat when the append that carries it is lost",
    // These options make sure that an append carries the new commit index. With reordering, that append could overtake
    // its entry. With a commit delay, a heartbeat could carry the index first, and the leader does not send an index
    // twice. In both cases the follower would learn of the commit only from a heartbeat.
    options: { network: { reorder: false }, store: { commitDelayMs: 0 } },
    plot: (s, { followers: [lagging] }) => {
      s.put("k", "1")
      s.holds(lagging, "k", "1")
      const empty = s.wires.lose(
        (message, from, to) => to === lagging && isAppend(message, from, to) && message.message?.entries.length === 0
      )
      for (let i = 0; i < 5; i++) {
        s.put("k", `heartbeat ${i}`)
        s.holds(lagging, "k", `heartbeat ${i}`, electionMs)
      }
      s.assert(empty.count > 0, "no append was lost")
      empty.end()
      // Now drop the heartbeats. The follower must learn of the commit from an append.
      const quiet = s.wires.lose((message, _from, to) => to === lagging && typeOf(message) === MessageType.MsgHeartbeat)
      s.put("k", "append 1")
      s.holds(lagging, "k", "append 1", electionMs)
      quiet.end()
    }
  },
  async_storage_writes: {
    what: "a follower acknowledges an entry only when it is durable, and a slow follower does not delay a commit",
    plot: (s, { store, region, followers: [slow, other] }) => {
      s.put("k", "1")
      slow.disk.stallLogMs = 300
      const beganMs = s.world.nowMs
      s.put("k", "2")
      s.assert(s.world.nowMs - beganMs < 300, "a commit waited for the slow follower")
      slow.disk.stallLogMs = 0
      s.holds(slow, "k", "2")
      // Without the other follower, a commit needs the slow disk.
      slow.disk.stallLogMs = 300
      s.isolate(other)
      const write = s.askWrite(store, region, "k", "3")
      s.forMs(20 + s.rng.double() * 200)
      s.kill(slow)
      s.forMs(electionMs)
      s.assert(
        write.result === undefined || write.result._tag !== "Written",
        "a write was acknowledged although only one store has synced it"
      )
      s.heal()
      slow.disk.disarm()
      s.start(slow)
      s.put("k", "4")
      s.holds(slow, "k", "4")
    }
  },
  async_storage_writes_append_aba_race: {
    what: "a follower with a slow disk has the right entries after entries at one index were overwritten twice",
    options: { stores: 5, scheduler: { maxReplicas: 5 } },
    plot: (s, { followers: [victim] }) => {
      s.put("k", "0")
      victim.disk.stallLogMs = s.rng.between(100, 400)
      for (let round = 0; round < 3; round++) {
        const { store, region } = s.leader("k")
        if (store === victim) {
          s.transferLeader("k", s.followers("k")[0])
          continue
        }
        // Let the leader reach only the victim, so that no other store receives these entries.
        const others = s.stores.filter((one) => one !== store && one !== victim)
        s.partition([store], others)
        for (let i = 0; i <= round; i++) s.askWrite(store, region, "k", `lone ${round} ${i}`)
        s.forMs(s.rng.double() * 40)
        // The other stores elect a leader, which sends the victim different entries for the same indexes.
        s.partition([victim], [store])
        s.until("the others have a leader", () => (s.leads("k")?.store ?? store) !== store)
        s.put("k", `round ${round}`)
        s.forMs(s.rng.double() * 100)
        s.heal()
        if (s.rng.chance(0.3)) s.restart(victim)
      }
      victim.disk.disarm()
      s.put("k", "last")
      for (const one of s.stores) s.holds(one, "k", "last")
    }
  },
  /** All appends and read index requests are lost. Heartbeats still arrive, so the leader stays in office. */
  answered_in_time: {
    what: "writes, reads and splits that cannot be committed are answered after the store's own time limit",
    plot: (s, { store, region, followers: [follower] }) => {
      s.put("k", "1")
      const lost = s.wires.lose(
        (message, from, to) => isAppend(message, from, to) || typeOf(message) === MessageType.MsgReadIndex
      )
      const { requestTimeoutMs, raftTickMs } = s.cluster.options.store
      const untilMs = s.world.nowMs + requestTimeoutMs
      const writes = Array.from({ length: 3 }, (_, i) => s.askWrite(store, region, "k", `${i}`))
      const split = s.ask(store, region, { type: "split", splitKeys: [bytesOf("m")] })
      const read = s.askRead(follower, region, "k", { replica: true })
      const all = [...writes, split, read]
      s.forMs(requestTimeoutMs - 5 * raftTickMs)
      s.assert(s.leader("k").store === store, "the leader lost its leadership")
      s.assert(
        all.every(({ result }) => result === undefined),
        "a request was answered before its timeout"
      )
      s.until("all are answered", () => all.every(({ result }) => result !== undefined))
      s.assert(
        s.world.nowMs < untilMs + 10 * raftTickMs,
        `the last answer came at ${s.world.nowMs} ms, due at ${untilMs} ms`
      )
      s.assert(read.result?._tag === "DeadlineExceeded", `the read is ${show(read.result)}`)
      for (const { result } of writes) s.assert(result?._tag === "UndeterminedResult", `a write is ${result?._tag}`)
      lost.end()
    }
  },
  /**
   * A store compacts a log twice, and loses power before the next append. The power loss can undo the second
   * compaction, or both.
   */
  compactions_undone: {
    what: "a log that loses power after two compactions is consistent, whichever of them it keeps",
    plot: (s) => {
      for (let i = 0; i < 12; i++) s.put("k", `${i}`)
      const { store, region, status } = s.leader("k")
      const log = () => store.running!.raftLog.group(region.id)!
      const index = status.appliedIndex
      // A store syncs its data before a compaction. A slow disk delays that sync until the second command is applied
      // too.
      store.disk.stallDataMs = 60
      const asked = [6, 3].map((back) => s.ask(store, region, { type: "compactLog", index: index - back }))
      s.until("the first compaction is done", () => log().truncated.index >= index - 6)
      s.until("the second compaction is done", () => log().truncated.index === index - 3)
      // Wait for both answers. The requests arrive in either order, so the first request may still be unanswered.
      for (const { _tag } of asked.map((one) => s.answerOf(one)))
        s.assert(_tag === "AdminDone", `a compaction is ${_tag}`)
      s.kill(store)
      store.disk.stallDataMs = 0
      s.start(store)
      for (let i = 0; i < 3; i++) s.put("k", `after ${i}`)
      for (const one of s.stores) s.holds(one, "k", "after 2")
    }
  }
}
