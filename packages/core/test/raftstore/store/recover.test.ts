/** A region that has permanently lost its quorum is recovered from one replica, or recreated if it has none. */
import { expect, test } from "bun:test"
import { EngineError, type RaftLogService } from "@reefkv/engine"
import { MemoryDisk } from "@reefkv/engine-memory"
import { eraftpb, metapb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import type { RecoveryRequest } from "../../../src/raftstore/contract/Recovery.ts"
import { answerOf, localScheduler, type OneStore, put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes } from "../support/values.ts"

/** Adds a voter on a store that does not exist. No entry can be committed from then on. */
const loseQuorum = (store: OneStore) =>
  store.admin("", {
    type: "changePeers",
    changes: [{ changeType: eraftpb.ConfChangeType.AddNode, peer: metapb.Peer.create({ id: 901, storeId: 900 }) }]
  })

const keepAlone = (store: OneStore, term = 0): RecoveryRequest => {
  const { id, regionEpoch } = store.region("")
  return { type: "keepAlone", regionId: id, epoch: regionEpoch!, next: { confVer: 40, version: 1 }, term }
}

/** Repeats the request as its callers do. */
const recovered = Effect.fnUntraced(function* (store: OneStore, term?: number) {
  const reasons: Array<string> = []
  for (let tries = 0; tries < 100; tries++) {
    const answer = yield* answerOf(store.router.recover(keepAlone(store, term)))
    if (answer._tag === "Recovered") return { region: answer.region, reasons }
    expect(answer).toMatchObject({ isTemporary: true })
    if (!reasons.includes(answer.reason)) reasons.push(answer.reason)
    yield* store.forMs(20)
  }
  throw new Error(reasons.join("; "))
})

const valueOf = (store: OneStore, key: string): string | undefined => {
  const value = store.engine.latest.get("default", bytes(key))
  return value === undefined ? undefined : Buffer.from(value).toString()
}

test("entries that the survivor does not know to be committed are kept; then it serves alone", async () => {
  await runTest(
    Effect.gen(function* () {
      const [disk, cluster] = [new MemoryDisk(), yield* localScheduler]
      const store = yield* startOneStore({ disk, cluster })
      expect(yield* store.write("a", "before")).toBe("Written")
      yield* loseQuorum(store)
      const { id, regionEpoch } = store.region("")
      const header = { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
      // In the log, but never committed. With other voters it could have been acknowledged.
      store.router.write({ header, commands: [put("b", "in the log")] }, () => {})
      yield* store.until("the entry is in the log", () => {
        const { commitIndex, lastIndex } = store.router.region(id)!
        return lastIndex > commitIndex
      })
      expect(valueOf(store, "b")).toBeUndefined()

      const { reasons, region } = yield* recovered(store, 77)
      expect(reasons).toContain("the rest of the log is being applied")
      expect(region.peers.map(({ storeId }) => storeId)).toEqual([store.storeId])
      expect(region.regionEpoch).toEqual({ confVer: 40, version: 1 })
      yield* store.until("the survivor leads", () => store.router.region(id)?.role === "leader")
      expect(store.router.region(id)!.term).toBeGreaterThan(77)
      expect([valueOf(store, "a"), valueOf(store, "b")]).toEqual(["before", "in the log"])
      expect(yield* store.write("c", "after")).toBe("Written")
      store.state.invariants()

      yield* store.stop
      const again = yield* startOneStore({ disk, cluster })
      expect(again.region("").regionEpoch).toEqual({ confVer: 40, version: 1 })
      expect(["a", "b", "c"].map((key) => valueOf(again, key))).toEqual(["before", "in the log", "after"])
      expect(yield* again.write("d")).toBe("Written")
    })
  )
})

/** The log below corrupts entries that contain this text, so that no peer can decode them. */
const unreadable = "damaged entry"
const damaging = (log: RaftLogService): RaftLogService => ({
  ...log,
  append: (groups) =>
    log.append(
      groups.map((group) => ({
        ...group,
        entries: group.entries.map((entry) =>
          Buffer.from(entry.data).includes(unreadable) ? { ...entry, data: Uint8Array.of(255, 255, 255) } : entry
        )
      }))
    )
})

test("the log is kept up to an entry that cannot be read, and the region serves after it", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ raftLog: damaging })
      yield* loseQuorum(store)
      const { id, regionEpoch } = store.region("")
      const header = { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
      for (const [key, value] of [
        ["a", "readable"],
        ["b", unreadable]
      ] as const) {
        const before = store.router.region(id)!.lastIndex
        store.router.write({ header, commands: [put(key, value)] }, () => {})
        yield* store.until("the entry is in the log", () => store.router.region(id)!.lastIndex > before)
      }
      // As after a restart: the peer reads its log from the disk.
      store.state.peers.get(id)!.storage.releaseCache()
      yield* recovered(store)
      yield* store.until("the survivor leads", () => store.router.region(id)?.role === "leader")
      expect(yield* store.write("c", "after")).toBe("Written")
      expect(["a", "b", "c"].map((key) => valueOf(store, key))).toEqual(["readable", undefined, "after"])
      store.state.invariants()
    })
  )
})

test.each([
  ["for a second keeps all entries", 1_000, 300, "in the log"],
  ["for good gives up the unreadable entries", Number.POSITIVE_INFINITY, 300, undefined],
  ["for good succeeds although it is repeated only after all checks", Number.POSITIVE_INFINITY, 12_000, undefined],
  ["for longer than all checks keeps all entries if it is repeated later", 10_000, 12_000, "in the log"]
])("a recovery whose reads of the log fail %s", (_, failsMs, repeatMs, expected) =>
  runTest(
    Effect.gen(function* () {
      let isBroken = (_to: number) => false
      const store = yield* startOneStore({
        config: { raftTickMs: 50 },
        raftLog: (log) => ({
          ...log,
          entries: (groupId, from, to, maxBytes) => {
            if (isBroken(to)) throw new EngineError({ reason: "corrupt", isUnreadable: true, message: "EIO", groupId })
            return log.entries(groupId, from, to, maxBytes)
          }
        })
      })
      yield* loseQuorum(store)
      const { id, regionEpoch } = store.region("")
      const header = { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
      const index = store.router.region(id)!.lastIndex + 1
      store.router.write({ header, commands: [put("b", "in the log")] }, () => {})
      yield* store.until("the leader has stepped down", () => store.router.region(id)!.leaderPeerId === 0)
      store.state.peers.get(id)!.storage.releaseCache()
      const untilMs = store.nowMs() + failsMs
      isBroken = (to) => to > index && store.nowMs() < untilMs
      while ((yield* answerOf(store.router.recover(keepAlone(store)))).isTemporary) yield* store.forMs(repeatMs)
      isBroken = () => false
      yield* store.until("the survivor leads", () => store.router.region(id)?.role === "leader")
      expect(yield* store.write("c")).toBe("Written")
      expect(valueOf(store, "b")).toBe(expected)
      yield* store.until("no report is left", () => store.state.mismatchedPeers.size + store.state.rechecks.size === 0)
    })
  )
)

test("a recovery during which the disk fails is answered", async () => {
  await runTest(
    Effect.gen(function* () {
      const failure = new EngineError({ reason: "io", message: "the disk is gone" })
      let isBroken = false
      const store = yield* startOneStore({
        raftLog: (log) => ({ ...log, append: (groups) => (isBroken ? Effect.fail(failure) : log.append(groups)) })
      })
      yield* loseQuorum(store)
      // Until the other store counts as lost.
      yield* store.forMs(300)
      isBroken = true
      expect(yield* answerOf(store.router.recover(keepAlone(store)))).toMatchObject({
        _tag: "RecoveryRefused",
        reason: "the store failed"
      })
    })
  )
})

test("a recovery that a stopping store has not begun is answered", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const waiting = yield* Effect.forkChild(store.router.recover(keepAlone(store)), { startImmediately: true })
      yield* store.stop
      expect(yield* Fiber.join(waiting)).toMatchObject({ _tag: "RecoveryRefused", reason: "the store is stopping" })
    })
  )
})

test("a region whose stores sent messages recently is left as it is, also without hibernation", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ config: { hibernateAfterTicks: 0 } })
      yield* loseQuorum(store)
      yield* store.forMs(50)
      expect(yield* answerOf(store.router.recover(keepAlone(store)))).toMatchObject({
        isTemporary: true,
        reason: `its stores ${store.storeId}, 900 are alive and can elect a leader`
      })
    })
  )
})

test("a region with a leader, or another epoch than the caller knows, is left as it is", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const request = keepAlone(store)
      if (request.type !== "keepAlone") throw new Error("unreachable")
      expect(yield* answerOf(store.router.recover(request))).toMatchObject({
        _tag: "RecoveryRefused",
        isTemporary: true
      })
      const other = { ...request, epoch: { confVer: 1, version: 9 } }
      expect(yield* answerOf(store.router.recover(other))).toMatchObject({
        _tag: "RecoveryRefused",
        isTemporary: false
      })
      expect(yield* store.write("k")).toBe("Written")
    })
  )
})

test("a new region is refused where the store has a replica", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const region = metapb.Region.create({
        id: 500,
        regionEpoch: { confVer: 1, version: 5 },
        peers: [metapb.Peer.create({ id: 501, storeId: store.storeId })]
      })
      const answer = yield* answerOf(store.router.recover({ type: "createEmpty", region }))
      expect(answer).toMatchObject({ _tag: "RecoveryRefused", isTemporary: false })
      expect(store.router.regions()).toHaveLength(1)
    })
  )
})

test("a new region that ends at or before its start is refused", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const key = Uint8Array.of(9)
      for (const endKey of [key, Uint8Array.of(1)]) {
        const region = metapb.Region.create({
          id: 500,
          startKey: key,
          endKey,
          regionEpoch: { confVer: 1, version: 5 },
          peers: [metapb.Peer.create({ id: 501, storeId: store.storeId })]
        })
        const answer = yield* answerOf(store.router.recover({ type: "createEmpty", region }))
        expect(answer).toMatchObject({ reason: "a new region must start before its end", isTemporary: false })
      }
    })
  )
})

test("an epoch or a term that could not be raised any more is refused", async () => {
  await runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const last = Number.MAX_SAFE_INTEGER
      const epoch = { confVer: 1, version: 1 }
      const keep = { type: "keepAlone", regionId: 500, epoch, next: epoch, term: 9 } as const
      const peers = [metapb.Peer.create({ id: 501, storeId: store.storeId })]
      const region = metapb.Region.create({ id: 500, regionEpoch: { confVer: 1, version: last }, peers })
      for (const request of [
        { ...keep, term: last },
        { ...keep, next: { confVer: last, version: 1 } },
        { ...keep, next: { confVer: 1, version: last } },
        { type: "createEmpty", region } as const
      ]) {
        const answer = yield* answerOf(store.router.recover(request))
        expect(answer).toMatchObject({ reason: `an epoch or a term of ${last} is too high`, isTemporary: false })
      }
    })
  )
})
