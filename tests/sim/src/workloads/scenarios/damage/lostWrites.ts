/**
 * Scenarios in which the disk silently loses a write. No read fails, so only the digests (checksums of key ranges) can
 * detect the loss. The damage must not spread to another replica.
 */
import type { StoreConfig } from "@reefkv/core"
import { type ColumnFamily, damagedRange, verifyRows, WriteBatch } from "@reefkv/engine"
import { LostWrites, makeSimClient, type SimStore } from "@reefkv/sim"
import { compareBytes, decodeItems, EMPTY, metapb, nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { CalmChange, Scenarios } from "../calm.ts"
import { Merging } from "../merge/merging.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"
import { giveUp } from "./lostQuorum.ts"
import { isDamaged, isWholeWithout, victim } from "./replacement.ts"

const { Learner } = metapb.PeerRole

/** Options for a cluster whose disks have digests. The periodic scrub is off unless `store` turns it on. */
export const withDigests = (store: Partial<StoreConfig> = {}, stores = 3): CalmChange => ({
  stores,
  disk: { hasDigests: true },
  store: { scrubIntervalMs: 0, ...store }
})

export const perform = (s: Steps, store: SimStore, effect: Effect.Effect<unknown, unknown>): void => {
  let isDone = false
  const done = Effect.sync(() => {
    isDone = true
  })
  s.world.after(0, store.host, () => store.host.fork(Effect.andThen(effect, done)))
  s.until("the call has ended", () => isDone)
}

/**
 * Makes the store's disk lose the last write of a row. First waits until the store's startup verification has ended, so
 * that the verification does not detect the loss.
 */
export const loseRow = (s: Steps, store: SimStore, key: string, cf: ColumnFamily = "default"): void => {
  s.until("the check after the start has ended", () => store.running!.handle.isVerified)
  if (cf === "default") s.holds(store, key, s.get(key))
  perform(s, store, store.disk.loseWrite(cf, bytesOf(key), cf === "default" ? bytesOf("older") : undefined))
}

const reportsOf = (s: Steps): number => s.countOf("PeerDamaged")

export const mustBeReplaced = (s: Steps, key: string, peerId: number, value: string): void => {
  s.haltScheduling(false)
  s.until("another peer has taken its place", () => isWholeWithout(s, key, peerId), 20_000)
  for (const store of s.membersOf(s.region(key))) s.holds(store, key, value)
}

/** Leaves the leader as the only replica of the key's region. */
export const keepLeader = (s: Steps, key: string): SimStore => {
  for (const follower of s.followers(key)) s.removePeer(key, follower)
  return victim(s, s.leader(key).store)
}

export const isReported = (store: SimStore, regionId: number): boolean =>
  store.running?.handle.lastHeartbeat?.damagedRegionsId.includes(regionId) === true

export const lostWrites: Scenarios = {
  "lost-write/scrub": {
    what: "the scrub finds a lost write in a replica, which is rebuilt on the same store, whose other region keeps running",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s) => {
      for (const key of ["a", "z"]) s.put(key, "1")
      const [left, right] = s.splitInto("m")
      const store = victim(s, s.rng.pick(s.stores))
      loseRow(s, store, "z")
      s.until("the replica halts", () => isDamaged(s, store, right!.region.id))
      mustBeReplaced(s, "z", peerOn(right!.region, store)!.id, "1")
      s.forMs(500)
      s.assert(reportsOf(s) === 1 && !isDamaged(s, store, left!.region.id), `${reportsOf(s)} peers were reported`)
    }
  },
  "lost-write/start": {
    what: "a store finds a lost write soon after its start, although its scrub is off",
    options: withDigests(),
    plot: (s, { region, followers: [store] }) => {
      s.put("k", "1")
      loseRow(s, victim(s, store), "k")
      s.restart(store)
      s.until("the replica halts", () => isDamaged(s, store, region.id), 1_500)
      mustBeReplaced(s, "k", peerOn(region, store)!.id, "1")
    }
  },
  "lost-write/late-answer": {
    what: "a replica halts for a mismatch that its engine finds, and a check that returns after the repair halts no other",
    options: withDigests(),
    plot: (s, { region, followers: [store] }) => {
      s.put("k", "1")
      loseRow(s, victim(s, store), "k")
      const { engine, router } = store.running!
      store.disk.lostWrites.stepMs = 10_000
      let isAnswered = false
      const onFound = (error: Parameters<typeof router.onDamage>[0]): void => {
        router.onDamage(error, region.id)
        isAnswered = true
      }
      s.world.after(0, store.host, () => store.host.fork(verifyRows(engine, { families: ["default"], onFound })))
      s.until("the replica halts", () => isDamaged(s, store, region.id), 200)
      store.disk.lostWrites.stepMs = 1
      mustBeReplaced(s, "k", peerOn(region, store)!.id, "1")
      s.assert(!isAnswered, "the check has returned before the repair")
      s.until("the check returns", () => isAnswered, 11_000)
      s.forMs(300)
      s.assert(reportsOf(s) === 1, "the new peer was halted")
    }
  },
  "lost-write/backup": {
    what: "a leader that is asked for a backup's block finds its lost write and halts, and the next leader sends the block",
    options: withDigests(),
    plot: (s, { region, store }) => {
      s.put("k", "1")
      loseRow(s, victim(s, store), "k")
      const { clients: host, rpc, scheduler } = s.cluster
      const wires = { host, scheduler, rpc, hostOf: (storeId: number) => s.cluster.storeOf(storeId)?.host }
      let values: string | undefined
      const read = Effect.gen(function* () {
        const { raw } = yield* makeSimClient(wires, { timeoutMs: 10_000 })
        const { items } = yield* raw.readBlock({ start: bytesOf("k"), end: bytesOf("l") }, undefined, 1n)
        values = decodeItems(items)[0]
          .map(({ value = EMPTY }) => Buffer.from(value).toString())
          .join()
      })
      s.world.after(0, host, () => host.fork(Effect.scoped(read)))
      s.until("the block has arrived", () => values !== undefined, 10_000)
      s.assert(values === "1", `the block has the value ${values}`)
      s.assert(isDamaged(s, store, region.id), "the leader has not halted")
      mustBeReplaced(s, "k", peerOn(region, store)!.id, "1")
    }
  },
  "lost-write/snapshot": {
    what: "a leader that is asked for a snapshot finds its lost write and halts, after checking only that region's rows",
    options: withDigests({}, 4),
    plot: (s) => {
      for (const key of ["a", "z"]) s.put(key, "1")
      const { region, store } = s.splitInto("m")[1]!
      const [spare] = s.spares("z")
      loseRow(s, victim(s, store), "z")
      const steps = store.disk.lostWrites.verified
      steps.length = 0
      s.addPeer("z", spare, Learner)
      s.until("the learner has data", () => s.local(spare, "z") !== undefined)
      s.assert(s.local(spare, "z") === "1", "the snapshot has spread the loss")
      s.assert(isDamaged(s, store, region.id), "the leader has not halted")
      const beyond = steps.filter(({ cf, start }) => cf !== "raft" && compareBytes(start, region.startKey) < 0)
      s.assert(beyond.length === 0, "the check has read another region")
      mustBeReplaced(s, "z", peerOn(region, store)!.id, "1")
    }
  },
  "lost-write/snapshot-of-a-destroyed-peer": {
    what: "a snapshot fails if its sender's rows are deleted before they are checked, because that clears the mismatch",
    options: withDigests({}, 4),
    plot: (s, { region, store, followers: [next] }) => {
      s.put("k", "1")
      const [spare] = s.spares("k")
      loseRow(s, victim(s, store), "k")
      const heldBack = s.wires.gate(() => "hold")
      const before = s.countOf("SnapshotGenerated")
      s.addPeer("k", spare, Learner)
      s.until("the leader has made a snapshot", () => s.countOf("SnapshotGenerated") > before)
      s.forMs(20)
      s.transferLeader("k", next)
      s.removePeer("k", store)
      s.until("its peer is destroyed", () => s.status(store, region.id) === undefined)
      heldBack.end()
      const sent = (isOk: boolean) =>
        s.countOf("SnapshotSent", (event, from) => from === store && "ok" in event && event.ok === isOk)
      const isSent = () => store.running!.handle.outgoing.size === 0
      const okBefore = sent(true)
      s.until("its snapshot has ended", isSent)
      s.assert(sent(true) === okBefore, "the snapshot was applied")
      const refusals = s.countOf(
        "SnapshotRefused",
        (event) => "reason" in event && event.reason.includes("did not accept")
      )
      s.assert(refusals === 0, "the snapshot was complete, and only its term kept it from being applied")
      s.holds(spare, "k", "1")
    }
  },
  "lost-write/staged-snapshot": {
    what: "a store does not serve a snapshot whose staged chunks differ from their digests",
    options: withDigests({}, 4),
    plot: (s, { region }) => {
      s.put("k", "1")
      const store = victim(s, s.spares("k")[0])
      s.until("the check after the start has ended", () => store.running!.handle.isVerified)
      s.hand(({ label }) => (label === "snapshot.end" ? "hold" : "pass"))
      s.addPeer("k", store, Learner)
      s.until("all chunks are there", () => s.cluster.network.holding > 0)
      const chunk = bytesOf(`snapshot/${String(region.id).padStart(16, "0")}/00000000`)
      s.until("the first one is staged", () => store.running!.engine.latest.get("raft", chunk) !== undefined)
      perform(s, store, store.disk.loseWrite("raft", chunk, store.running!.engine.latest.get("raft", chunk)))
      s.hand(undefined)
      s.cluster.network.release()
      s.until("the store stops", () => store.isLost)
      s.assert(s.countOf("SnapshotApplied", (_, at) => at === store) === 0, "the snapshot was applied")
      s.removePeer("k", store)
      giveUp(s, [store])
    }
  },
  "lost-write/only-voter": {
    what: "an only voter reports its lost write and keeps serving, and sends no snapshot until the range is deleted",
    options: withDigests(),
    plot: (s, { region: { id } }) => {
      s.put("k", "1")
      const store = keepLeader(s, "k")
      const [spare] = s.spares("k")
      s.until("the removed peer is destroyed", () => s.status(spare, id) === undefined)
      loseRow(s, store, "k")
      const before = s.countOf("SnapshotGenerated")
      s.addPeer("k", spare, Learner)
      s.until("the damage is reported", () => isReported(store, id))
      s.put("other", "2")
      s.mustGet("other", "2")
      s.forMs(12_000)
      const attempts = s.countOf("SnapshotGenerated") - before
      s.assert(
        attempts === 1 && s.entries(spare) === 0,
        `${attempts} snapshots, ${s.entries(spare)} rows on the learner`
      )
      s.assert(reportsOf(s) === 1 && isReported(store, id), "the report has changed")
      const problems = s.scheduler("the status", (service) => service.problems)
      s.assert(
        problems.some(({ kind, text }) => kind === "damaged-replica" && text.includes("no other voter")),
        "the status does not show it"
      )
      s.put("k", "3")
      perform(s, store, rewriteAll(store))
      s.holds(spare, "k", "3")
      s.until("the report has ended", () => !isReported(store, id))
    }
  },
  "lost-write/only-voter-splits": {
    what: "the report of an only voter outlasts its scrubs, and covers the regions that it splits into",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { region: { id } }) => {
      s.put("k", "1")
      const store = keepLeader(s, "k")
      loseRow(s, store, "k")
      s.until("the damage is reported", () => isReported(store, id))
      s.forMs(1_000)
      s.assert(reportsOf(s) === 1 && isReported(store, id), "a scrub has cleared the report")
      const regions = s.splitInto("m").map(({ region }) => region.id)
      s.until("both regions are reported", () => regions.every((one) => isReported(store, one)))
      s.put("k", "2")
      perform(s, store, rewriteAll(store))
    }
  },
  "lost-write/only-voter-with-learners": {
    what: "an only voter with a lost write is replaced through its learners if these have the data",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { region }) => {
      s.put("k", "1")
      const store = keepLeader(s, "k")
      for (const spare of s.spares("k")) {
        s.until("the removed peer is destroyed", () => s.status(spare, region.id) === undefined)
        s.addPeer("k", spare, Learner)
        s.holds(spare, "k", "1")
      }
      loseRow(s, store, "k")
      s.until("the damage is reported", () => isReported(store, region.id))
      mustBeReplaced(s, "k", peerOn(region, store)!.id, "1")
    }
  },
  "lost-write/two-voters": {
    what: "one of two voters with a lost write stops leading but keeps voting, so that it can be replaced",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { region, store: leading, followers: [removed, other] }) => {
      s.put("k", "1")
      s.removePeer("k", removed)
      const store = victim(s, s.rng.pick([leading, other]))
      loseRow(s, store, "k")
      s.until("the damage is reported", () => isReported(store, region.id))
      s.assert(!isDamaged(s, store, region.id), "the replica has halted")
      s.until("the other voter leads", () => (s.leads("k")?.store ?? store) !== store)
      s.put("other", "2")
      s.mustGet("k", "1")
      const read = s.askRead(store, s.region("k"), "k", { replica: true })
      s.until("a replica read is answered", () => read.result !== undefined)
      s.assert(read.result?._tag === "RegionNotFound", `a replica read got ${read.result?._tag}`)
      mustBeReplaced(s, "k", peerOn(region, store)!.id, "1")
    }
  },
  "lost-write/two-stores": {
    what: "two stores with lost writes in different regions cost no region its quorum",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { followers: [first, second] }) => {
      for (const key of ["a", "n", "z"]) s.put(key, "1")
      const [left, , right] = s.splitInto("m", "t").map(({ region }) => region)
      s.cluster.regions.mayBeDamaged = (storeId) => [first.storeId, second.storeId].includes(storeId)
      for (const store of s.stores) s.until("all have split", () => store.running!.router.regions().length === 3)
      loseRow(s, first, "a")
      loseRow(s, second, "z")
      s.until("both replicas halt", () => isDamaged(s, first, left!.id) && isDamaged(s, second, right!.id))
      for (const key of ["b", "o", "y"]) s.put(key, "2")
      mustBeReplaced(s, "a", peerOn(left!, first)!.id, "1")
      mustBeReplaced(s, "z", peerOn(right!, second)!.id, "1")
      s.assert(reportsOf(s) === 2, `${reportsOf(s)} peers were halted`)
    }
  },
  "lost-write/merge": {
    what: "a lost write that is found only after its region has merged halts the target",
    options: withDigests(),
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const store = victim(s, m.bystander)
      const { id: peerId } = peerOn(m.target, store)!
      loseRow(s, store, m.from)
      m.freeze().release()
      m.untilGone()
      store.disk.lostWrites.reveal()
      s.until("the target halts", () => isDamaged(s, store, m.targetId))
      mustBeReplaced(s, m.from, peerId, m.from)
    }
  },
  "lost-write/outside-all-regions": {
    what: "a lost write outside all regions, or in a family without data, halts no peer, also after a snapshot of that range",
    options: withDigests({}, 4),
    plot: (s) => {
      s.put("k", "1")
      const [store] = s.spares("k")
      for (const cf of ["lock", "raw_lock"] as const) loseRow(s, store, "k", cf)
      store.disk.lostWrites.reveal()
      s.addCaughtUp("k", store)
      const error = damagedRange("lock", { start: bytesOf("k"), end: nextKey(bytesOf("k")) }, "cleared since")
      s.world.after(0, store.host, () => store.running!.router.onDamage(error))
      s.forMs(500)
      s.holds(store, "k", "1")
    }
  },
  "lost-write/records": {
    what: "a store of replicas stops if its own records have lost a write",
    options: withDigests({ scrubIntervalMs: 50 }, 4),
    plot: (s, { followers: [store] }) => {
      s.put("k", "1")
      loseRow(s, victim(s, store), "region/lost", "raft")
      s.until("the store stops", () => store.isLost)
      s.mustGet("k", "1")
      giveUp(s, [store])
    }
  },
  "lost-write/records-of-only-voters": {
    what: "if its records have lost a write, a store keeps its only voters, reports once, and halts its other replicas",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s) => {
      for (const key of ["a", "n", "z"]) s.put(key, "1")
      const regions = s.splitInto("m", "t").map(({ region }) => region.id)
      const store = keepLeader(s, "a")
      s.transferLeader("n", store)
      keepLeader(s, "n")
      loseRow(s, store, "region/lost", "raft")
      s.until("all regions are reported", () => regions.every((id) => isReported(store, id)))
      const halted = regions.map((id) => isDamaged(s, store, id)).join()
      s.assert(halted === "false,false,true" && reportsOf(s) === 2, `halted: ${halted}; ${reportsOf(s)} events`)
      for (const key of ["a", "n", "z"]) s.put(key, "2")
      perform(s, store, rewriteAll(store, "raft"))
    }
  },
  "lost-write/log": {
    what: "a peer whose log has lost a write sends no message after the start, and is replaced, whether it has data or not",
    options: withDigests({}, 4),
    plot: (s, { region: { id }, followers: [follower] }) => {
      s.put("k", "1")
      const hasData = s.rng.chance(0.5)
      const store = victim(s, hasData ? follower : s.spares("k")[0])
      const heldBack = s.wires.gate((_head, _from, to) => (to === store ? "hold" : undefined))
      if (!hasData) s.removePeer("k", follower)
      const peer = hasData ? peerOn(s.region("k"), store)! : s.addPeer("k", store)
      s.until("its term is in the log", () => store.running!.raftLog.group(id) !== undefined)
      s.kill(store)
      store.disk.lostWrites.addGroup(id)
      const sent = s.wires.record(({ fromPeer, message }) => fromPeer?.id === peer.id && message !== undefined)
      s.start(store)
      s.until("it halts", () => isDamaged(s, store, id))
      heldBack.end()
      mustBeReplaced(s, "k", peer.id, "1")
      s.assert(sent.count === 0, `it has sent ${sent.count} Raft messages`)
    }
  },
  "lost-write/log-of-a-merge-source": {
    what: "an only voter whose log has lost a write does not merge, because that would end the report",
    options: withDigests({}, 1),
    plot: (s, { store }) => {
      s.put("k", "1")
      const [source] = s.splitInto("m")
      victim(s, store)
      s.kill(store, false)
      store.disk.lostWrites.addGroup(source!.region.id)
      s.start(store)
      const answer = s.admin(store, s.region("k"), { type: "merge", target: s.region("z") })
      s.assert(answer._tag === "Refused" && answer.message.includes("has lost a write"), `the merge got ${answer._tag}`)
      // Clear the log's damage, which stands in for the restore that an administrator would make.
      s.kill(store, false)
      store.disk.lostWrites = new LostWrites()
      s.start(store)
    }
  },
  "lost-write/log-of-an-only-voter": {
    what: "an only voter whose log has lost a write keeps serving, and stays reported after a scrub",
    options: withDigests({ scrubIntervalMs: 50 }),
    plot: (s, { region: { id } }) => {
      s.put("k", "1")
      const store = keepLeader(s, "k")
      const learners = s.spares("k")
      for (const spare of learners) {
        s.until("the removed peer is destroyed", () => s.status(spare, id) === undefined)
        s.addPeer("k", spare, Learner)
        s.holds(spare, "k", "1")
      }
      const { peerId } = s.status(store, id)!
      s.kill(store, false)
      store.disk.lostWrites.addGroup(id)
      s.start(store)
      s.put("k", "2")
      s.forMs(1_500)
      s.assert(reportsOf(s) === 1 && isReported(store, id), "the damage is not reported")
      mustBeReplaced(s, "k", peerId, "2")
    }
  }
}

/** Deletes the family with a range delete and writes its rows again, which clears its mismatches. */
const rewriteAll = (store: SimStore, cf: ColumnFamily = "default") =>
  Effect.suspend(() => {
    const { engine } = store.running!
    const batch = new WriteBatch().deleteFrom(cf, EMPTY)
    engine.latest.scan(cf, { start: EMPTY, end: EMPTY, limit: Number.MAX_SAFE_INTEGER }, (key, value) => {
      batch.put(cf, key, value)
    })
    return engine.write(batch, { sync: true })
  })
