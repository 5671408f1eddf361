/** Waiting requests are answered once and in time, although their leader is replaced or their peer is removed. */
import type { ReadDone, RegionError } from "@reefkv/core"
import type { SimStore } from "@reefkv/sim"
import { epochOf, findPeer, type metapb } from "@reefkv/wire"
import { electionMs, noDeadline, type Scenarios } from "../calm.ts"
import { type AskedWrite, type Steps, show, bytesOf as toBytes } from "../steps.ts"

/** Longest time until a leader without a quorum has stepped down and answered all its requests. */
const patience = 6 * electionMs + 100

const notDone: ReadonlyArray<string> = ["StaleCommand", "UndeterminedResult", "NotLeader"]

/** Isolates the leader, sends it writes that it cannot commit, and waits for a new leader. */
const loseLeader = (s: Steps, keys: ReadonlyArray<string>) => {
  const old = s.leader("k000")
  s.isolate(old.store)
  const writes = keys.map((key) => s.askWrite(old.store, old.region, key, "old"))
  s.until("another leads", () => s.leader(old.region.id).store !== old.store)
  const now = s.leader(old.region.id)
  return { old, now, writes }
}
const mustEnd = (s: Steps, writes: ReadonlyArray<AskedWrite>, boundMs: number): void => {
  for (const one of writes) {
    const result = s.answerOf(one, boundMs)
    s.assert(notDone.includes(result._tag), `${one.what} of a leader without quorum ended as ${show(result)}`)
  }
}

export const proposals: Scenarios = {
  "proposals-overwritten": {
    what: "writes of a leader without quorum are answered, and its successor's writes are kept",
    options: { store: noDeadline },
    plot: (s) => {
      const keys = Array.from({ length: s.rng.between(1, 8) }, (_, i) => `w${i}`)
      const { now, writes } = loseLeader(s, keys)
      for (const key of keys) s.answerOf(s.askWrite(now.store, s.leader(now.region.id).region, key, "new"))
      if (s.rng.chance(0.5)) s.heal()
      mustEnd(s, writes, patience)
      s.heal()
      s.untilReplicated(now.region.id)
      for (const store of s.stores) for (const key of keys) s.holds(store, key, "new")
    }
  },
  "proposals-replaced-by-a-snapshot": {
    what: "writes are answered when a snapshot replaces the log that held them",
    // The threshold must be high enough that a compaction's own log entry does not trigger the next compaction.
    options: { store: { ...noDeadline, logGcCountLimit: 2, logGcThreshold: 3, logGcIntervalMs: 10 } },
    plot: (s) => {
      const { old, now, writes } = loseLeader(s, ["w0", "w1", "w2"])
      for (let i = 0; i < 6; i++) s.answerOf(s.askWrite(now.store, now.region, `w${i % 3}`, `new${i}`))
      const { lastIndex } = s.status(old.store, old.region.id)!
      s.until("the log is compacted", () => (s.status(now.store, old.region.id)?.truncatedIndex ?? 0) > lastIndex)
      s.heal()
      // The writes must be answered when the snapshot is applied, not later by a timeout.
      let jumpedMs = 0
      s.onEvent((event, at) => {
        if (event.type === "SnapshotApplied" && at === old.store) jumpedMs ||= s.world.nowMs
      })
      mustEnd(s, writes, patience)
      s.until("the snapshot is applied", () => jumpedMs > 0)
      for (const one of writes) {
        s.assert(one.answeredMs <= jumpedMs + 5, `${one.what} waited ${(one.answeredMs - jumpedMs).toFixed(0)} ms more`)
      }
      s.untilReplicated(old.region.id)
    }
  },
  "proposals-in-transfer": {
    what: "writes during a leadership transfer are answered with their real outcome",
    options: { store: noDeadline },
    plot: (s, { store, region, followers: [to] }) => {
      const how = s.rng.pick(["well", "target cut off", "target paused", "old leader cut off"])
      s.world.log(`variant ${how}`)
      if (how === "target cut off") s.isolate(to)
      if (how === "target paused") to.host.pause()
      const writes: Array<AskedWrite> = []
      const write = (): void => {
        writes.push(s.askWrite(store, region, `w${writes.length}`, "v"))
        s.forMs(1)
      }
      for (let i = 0; i < 10; i++) write()
      s.ask(store, region, { type: "transferLeader", peer: findPeer(region, to.storeId)! })
      const cutAfter = s.rng.between(0, 10)
      for (let i = 0; i < 60; i++) {
        if (i === cutAfter && how === "old leader cut off") s.isolate(store)
        write()
      }
      for (const one of writes) s.answerOf(one, patience)
      s.heal()
      to.host.resume()
      // An acknowledged write must exist, and a rejected one must not.
      s.untilReplicated(region.id)
      for (const [i, { result }] of writes.entries()) {
        const found = s.local(s.leader(region.id).store, `w${i}`)
        if (result?._tag === "Written") s.assert(found === "v", `the acknowledged write of w${i} is lost`)
        else if (result?._tag !== "UndeterminedResult") {
          s.assert(found === undefined, `w${i} was applied, but answered with ${show(result)}`)
        }
      }
    }
  },
  "requests-at-a-closed-region": {
    what: "all requests to a peer that is removed and added again are answered",
    options: { stores: 4, store: noDeadline },
    plot: (s, { store, region }) => {
      const said = new Map<string, number>()
      let open = 0
      const ask = (at: SimStore, known: metapb.Region): void => {
        const { running } = at
        if (running === undefined) return
        const header = { regionId: known.id, epoch: epochOf(known), peer: undefined, term: 0, deadlineMs: 0 }
        const done = (result: { readonly _tag: string } | ReadDone | RegionError): void => {
          open--
          said.set(result._tag, (said.get(result._tag) ?? 0) + 1)
        }
        open += 3
        running.router.read({ header, keys: [toBytes("k000")], replicaRead: s.rng.chance(0.5) }, done)
        const commands = [{ type: "put", cf: "default", key: toBytes("w"), value: toBytes("v") }] as const
        running.router.write({ header, commands }, done)
        running.router.admin({ header, command: { type: "split", splitKeys: [] } }, done)
      }
      let asking = true
      s.world.repeat(
        () => (asking ? 1 : undefined),
        () => s.world.after(0, store.host, () => ask(store, s.status(store, region.id)?.region ?? region))
      )
      s.removePeer("k000", store)
      s.until("the peer is destroyed", () => s.status(store, region.id) === undefined)
      s.forMs(30)
      s.addCaughtUp("k000", store)
      s.removePeer("k000", store)
      asking = false
      s.until("all are answered", () => open === 0, patience)
      s.assert(
        (said.get("RegionNotFound") ?? 0) > 0,
        `no request arrived while the store had no peer: ${show([...said])}`
      )
      s.assert(said.get("ServerIsBusy") === undefined || said.size > 2, show([...said]))
    }
  },
  "answers-at-the-deadline": {
    what: "requests are answered by their deadline, with their real outcome",
    plot: (s, { store, region }) => {
      const slow = s.rng.pick(["nothing", "followers", "disk"])
      if (slow === "followers") {
        for (const one of s.followers("k000")) s.cluster.network.slowDown(one.host, store.host, s.rng.between(80, 150))
      }
      if (slow === "disk") store.disk.stallLogMs = s.rng.between(1, 20)
      const writes = Array.from({ length: 60 }, (_, i) => {
        s.forMs(s.rng.between(0, 2))
        const afterMs = s.rng.double() * 40
        const dueMs = s.world.nowMs + afterMs
        const deadlineMs = store.host.monotonicMs() + afterMs
        return { key: `w${i}`, dueMs, asked: s.askWrite(store, region, `w${i}`, "v", { deadlineMs }) }
      })
      for (const { asked, dueMs } of writes) {
        s.answerOf(asked, 500)
        s.assert(
          asked.answeredMs < dueMs + 60,
          `${asked.what} waited ${(asked.answeredMs - dueMs).toFixed(0)} ms too long`
        )
      }
      s.heal()
      store.disk.disarm()
      s.put("k001", "after")
      s.untilReplicated(region.id)
      for (const { key, asked } of writes) {
        const found = s.local(s.leader("k000").store, key)
        const tag = asked.result!._tag
        if (tag === "Written") s.assert(found === "v", `the acknowledged ${key} is lost`)
        else if (tag === "DeadlineExceeded" || tag === "NotLeader") {
          s.assert(found === undefined, `${key} was applied, but answered with ${tag}`)
        } else s.assert(tag === "UndeterminedResult", `${key} ended as ${tag}`)
      }
    }
  },
  flood: {
    what: "a store rejects requests above its limits with ServerIsBusy, and keeps its leadership",
    options: { store: { ...noDeadline, mailboxMax: 64, proposalsMaxPerRegion: 16 } },
    plot: (s) => {
      const { store, region, status } = s.leader("k000")
      const writes: Array<AskedWrite> = []
      for (let burst = 0; burst < 20; burst++) {
        for (let i = 0; i < 200; i++) writes.push(s.askWrite(store, region, `w${writes.length}`, "v"))
        s.forMs(s.rng.between(1, 20))
      }
      let busy = 0
      for (const one of writes) {
        const result = s.answerOf(one, 3_000)
        if (result._tag === "ServerIsBusy") busy++
        else s.assert(result._tag === "Written", `${one.what} ended as ${show(result)}`)
      }
      s.assert(busy > 500 && busy < writes.length, `${busy} of ${writes.length} writes were rejected with ServerIsBusy`)
      const now = s.leader(region.id)
      s.assert(now.store === store && now.status.term === status.term, "the leader was replaced under load")
      s.assert(
        s.answerOf(s.askWrite(store, region, "w", "v"))._tag === "Written",
        "a store without load rejects a write"
      )
      s.assert(s.membersOf(now.region).length === 3, "a peer was removed")
    }
  }
}
