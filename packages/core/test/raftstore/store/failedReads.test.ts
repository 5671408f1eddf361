/** Failed reads on one store, with an engine without digests. The scenarios `failed-read` cover clusters. */
import { expect, test } from "bun:test"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { markGroupId, readStoredRun } from "../../../src/raftstore/disk/mark.ts"
import { putDamage, readDamage } from "../../../src/raftstore/disk/records.ts"
import { failedChecksMax } from "../../../src/raftstore/disk/unreadable.ts"
import { containDamage, markDamaged } from "../../../src/raftstore/peer/damage.ts"
import { AppliedSafePoints } from "../../../src/raftstore/state/AppliedSafePoints.ts"
import { answerOf, localScheduler, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"

const unreadable = (fields = {}) =>
  new EngineError({ reason: "corrupt", isUnreadable: true, message: "a page cannot be read", ...fields })
const reportsOf = ({ events }: OneStore) => events.filter(({ type }) => type === "PeerDamaged")

/** An engine whose reads throw what `failure` returns. */
const failing = (failure: (cf: string) => EngineError | undefined) => (real) => {
  const guarded =
    (name) =>
    (cf, ...rest) => {
      const error = failure(cf)
      if (error !== undefined) throw error
      return real.latest[name](cf, ...rest)
    }
  return { ...real, latest: Object.assign(Object.create(real.latest), { get: guarded("get"), scan: guarded("scan") }) }
}

test.each([
  ["an unreadable page", unreadable()],
  ["an I/O error", new EngineError({ reason: "io", message: "EIO" })]
])("%s in one scrub is not reported, and does not stop the store", (_, error) =>
  runTest(
    Effect.gen(function* () {
      const failures: Array<EngineError> = []
      const engine = failing((cf) => (cf === "lock" ? failures.pop() : undefined))
      const store = yield* startOneStore({ engine, config: { scrubIntervalMs: 50, splitCheckIntervalMs: 60_000 } })
      failures.push(error)
      yield* store.until("the read has failed", () => failures.length === 0)
      yield* store.forMs(20)
      yield* store.until("the checks have passed", () => store.state.rechecks.size === 0)
      expect(yield* store.write("k")).toBe("Written")
      expect(reportsOf(store)).toEqual([])
    })
  )
)

test("a page is reported only after all checks have failed, with the advice to restart", () =>
  runTest(
    Effect.gen(function* () {
      let isBroken = false
      const engine = failing((cf) => (isBroken && cf === "lock" ? unreadable() : undefined))
      const store = yield* startOneStore({ engine, config: { raftTickMs: 100, scrubIntervalMs: 0 } })
      isBroken = true
      store.router.onDamage(unreadable(), store.region("k").id)
      yield* store.until("the page is reported", () => reportsOf(store).length > 0, 10_000)
      expect(store.state.rechecks.get(peerOn(store)).failures).toBe(failedChecksMax)
      expect(reportsOf(store)).toMatchObject([
        { isServing: true, isUnreadable: true, message: expect.stringContaining("restart first") }
      ])
    })
  ))

test("the first report does not wait for the checks of all other replicas", () =>
  runTest(
    Effect.gen(function* () {
      let isBroken = false
      const engine = failing((cf) => (isBroken && cf === "lock" ? unreadable() : undefined))
      const store = yield* startOneStore({ engine, config: { raftTickMs: 100, scrubIntervalMs: 0 } })
      for (let i = 10; i < 50; i++) {
        yield* store.admin(`k${i}`, { type: "split", splitKeys: [new TextEncoder().encode(`k${i}`)] })
        yield* store.until("all regions lead", () => store.router.regions().every(({ role }) => role === "leader"))
      }
      isBroken = true
      for (const regionId of store.state.peers.keys()) store.router.onDamage(unreadable(), regionId)
      yield* store.until("a page is reported", () => reportsOf(store).length > 0, 10_000)
      // The other replicas were checked too, so those that lead could transfer their leadership.
      const failures = [...store.state.rechecks.values()].map((recheck) => recheck.failures)
      expect(failures).toHaveLength(41)
      expect(Math.min(...failures)).toBeWithin(1, failedChecksMax - 2)
    })
  ))

test("after a failed read, a follower rejects follower reads and stale reads until its check has passed", () =>
  runTest(
    Effect.gen(function* () {
      let isBroken = false
      const engine = failing((cf) => (isBroken && cf === "lock" ? unreadable() : undefined))
      const { b, c } = yield* startThreeStores({ engine, config: { scrubIntervalMs: 0, splitCheckIntervalMs: 60_000 } })
      const { id: regionId, regionEpoch: epoch } = b.region("k")
      const readsOn = ({ router }: OneStore) =>
        Effect.forEach([false, true], (isLocal) => {
          const request = { header: { regionId, epoch, term: 0, deadlineMs: 0 }, keys: [], replicaRead: true, isLocal }
          return answerOf(router.readEffect(request, () => "served")).pipe(Effect.map((one) => one._tag ?? one))
        })
      isBroken = true
      b.router.onDamage(unreadable(), regionId)
      yield* b.until("a check has failed", () => b.state.rechecks.get(peerOn(b))?.failures > 0)
      expect(yield* readsOn(b)).toEqual(["RegionNotFound", "RegionNotFound"])
      expect(yield* readsOn(c)).toEqual(["served", "served"])
      isBroken = false
      yield* b.until("the check has passed", () => b.state.rechecks.size === 0)
      expect(yield* readsOn(b)).toEqual(["served", "served"])
    })
  ))

test("a store that cannot read committed entries keeps its loop idle, and applies them when it can", () =>
  runTest(
    Effect.gen(function* () {
      const [disk, cluster] = [new MemoryDisk(), yield* localScheduler]
      // The engine loses the write, so the next start applies it from the log.
      let dropsWrites = false
      const engine = (real) => ({ ...real, write: (...args) => (dropsWrites ? Effect.void : real.write(...args)) })
      const first = yield* startOneStore({ disk, cluster, engine })
      dropsWrites = true
      yield* first.write("k")
      const { appliedIndex } = peerOn(first)
      yield* first.stop
      let [isRunning, isBroken, failures] = [false, true, 0]
      const store = yield* startOneStore({
        disk,
        cluster,
        seed: 2,
        onEvent: ({ type }) => {
          isRunning ||= type === "StoreStarted"
        },
        raftLog: (real) => ({
          ...real,
          entries: (...args) => {
            // The limit ends a busy loop, which would hang the test.
            if (isRunning && isBroken && ++failures < 1_000) throw unreadable()
            return real.entries(...args)
          }
        })
      })
      yield* store.forMs(100)
      expect(failures).toBeWithin(1, 100)
      isBroken = false
      yield* store.until("the entries are applied", () => peerOn(store).appliedIndex > appliedIndex)
      expect(reportsOf(store)).toEqual([])
    })
  ))

test("a Raft message whose record cannot be read is dropped, and the store continues", () =>
  runTest(
    Effect.gen(function* () {
      const failures: Array<EngineError> = []
      const store = yield* startOneStore({ engine: failing((cf) => (cf === "raft" ? failures.pop() : undefined)) })
      const peers = { fromPeer: { id: 98, storeId: 9 }, toPeer: { id: 99, storeId: store.storeId } }
      failures.push(unreadable())
      const message = { regionId: 97, ...peers, regionEpoch: { confVer: 1, version: 1 }, message: {} }
      store.router.onRaftMessages([message])
      yield* store.until("the read has failed", () => failures.length === 0)
      expect(yield* store.write("k")).toBe("Written")
    })
  ))

test("proven damage replaces the damage record of an unreadable page, but not the other way round", () =>
  runTest(
    Effect.gen(function* () {
      const { b } = yield* startThreeStores()
      const { id } = b.region("k")
      const recordAfter = (run: () => void) =>
        inLoop(b, run).pipe(
          Effect.andThen(b.forMs(20)),
          Effect.map(() => readDamage(b.engine.latest, id))
        )
      const interrupt = () => containDamage(b.state, unreadable({ groupId: id }))
      expect(yield* recordAfter(interrupt)).toStartWith("[unreadable] ")
      expect(yield* recordAfter(() => markDamaged(b.state, peerOn(b), "lost entries"))).toBe("lost entries")
      expect(yield* recordAfter(interrupt)).toBe("lost entries")
    })
  ))

test.each([
  ["[unreadable] a page cannot be read", true],
  ["the disk has lost or damaged a write: the rows do not match their digest (database disk image is malformed)", false]
])("an intact replica with the damage record '%s' resumes at the next start: %p", (record, resumes) =>
  runTest(
    Effect.gen(function* () {
      const [disk, cluster] = [new MemoryDisk(), yield* localScheduler]
      const first = yield* startOneStore({ disk, cluster })
      const { id } = first.region("k")
      yield* first.engine.sync
      yield* first.stop
      const batch = new WriteBatch()
      putDamage(batch, id, record)
      yield* makeMemoryEngine({ disk }).write(batch, { sync: true })
      let started: { record: string | undefined } | undefined
      const onEvent = ({ type }, engine) => {
        if (type === "StoreStarted") started = { record: readDamage(engine.latest, id) }
      }
      yield* Effect.forkScoped(startOneStore({ disk, cluster, seed: 2, onEvent }))
      yield* first.until("the store has started", () => started !== undefined)
      expect(started).toEqual({ record: resumes ? undefined : record })
    })
  )
)

test("an unreadable mark does not make the directory an older copy", () => {
  const group = () => {
    throw unreadable({ groupId: markGroupId })
  }
  expect(() => readStoredRun({ group })).toThrow(EngineError)
})

test("safe points that could not be read are read again", () =>
  runTest(
    Effect.gen(function* () {
      const failures = [unreadable()]
      const real = makeMemoryEngine()
      const points = [{ keyspaceId: 1, ts: 5n }]
      const batch = new WriteBatch()
      new AppliedSafePoints(
        () => real.latest,
        () => {}
      ).raise(points, "log", batch)
      yield* real.write(batch, { sync: false })
      const { latest } = failing(() => failures.pop())(real)
      const safePoints = new AppliedSafePoints(
        () => latest,
        () => {}
      )
      expect([safePoints.all(), safePoints.all()]).toEqual([[], points])
    })
  ))
