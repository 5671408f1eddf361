/** A finding clears only when the check that raised it passes. */
import { expect, test } from "bun:test"
import { damagedRow, EngineError } from "@reefkv/engine"
import { MemoryDisk } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { failedChecksMax } from "../../../src/raftstore/disk/unreadable.ts"
import { hasFailedPageCheck, savePageCheck } from "../../../src/raftstore/workers/pageCheck.ts"
import { isWhollyReadable } from "../../../src/raftstore/workers/scrub.ts"
import { localScheduler, type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

const ofPages = (isUnreadable: boolean) =>
  new EngineError({ reason: "corrupt", isUnreadable, isOfPageCheck: true, message: "a page of the map" })
const unreadable = new EngineError({ reason: "corrupt", isUnreadable: true, message: "a page cannot be read" })
const reportsOf = ({ events }: OneStore) => events.filter(({ type }) => type === "PeerDamaged")
const reportedBy = ({ state }: OneStore) => state.lastHeartbeat?.damagedRegionsId ?? []
const config = { raftTickMs: 100, scrubIntervalMs: 0 }

/** An engine whose rows are intact, and whose check of pages fails with `failure`. */
const withPages = (failure: EngineError | undefined) => {
  const pages = {
    failure,
    checks: 0,
    engine: (real) => ({
      ...real,
      checkPages: Effect.suspend(() => {
        pages.checks++
        return pages.failure ?? Effect.void
      })
    })
  }
  return pages
}

/** An engine whose scans throw what `failure` returns. */
const withScans = (failure: (cf: string, range) => EngineError | undefined) => (real) => {
  const scan = (cf, range, visit) => {
    const error = failure(cf, range)
    if (error !== undefined) throw error
    return real.latest.scan(cf, range, visit)
  }
  return { ...real, latest: Object.assign(Object.create(real.latest), { scan }) }
}

test("a check of pages that fails once leaves no report and no record", () =>
  runTest(
    Effect.gen(function* () {
      const pages = withPages(undefined)
      const store = yield* startOneStore({ engine: pages.engine })
      store.router.onDamage(ofPages(true), store.region("k").id)
      yield* store.until("the finding is cleared", () => store.state.pageRecheck === undefined)
      yield* store.stop
      expect([pages.checks, reportsOf(store), hasFailedPageCheck(store.engine)]).toEqual([1, [], false])
    })
  ))

const shortage = new EngineError({
  reason: "io",
  isOfPageCheck: true,
  message: "a file cannot be opened",
  cause: Object.assign(new Error("open"), { code: "EMFILE" })
})

test("a check of pages that cannot open its file leaves no report and no record", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ engine: withPages(shortage).engine, config })
      yield* store.router.onFailedPageCheck(shortage)
      store.router.onDamage(shortage, store.region("k").id)
      yield* store.forMs(500)
      expect([hasFailedPageCheck(store.engine), store.state.rechecks.size]).toEqual([false, 0])
      yield* store.stop
      expect(reportsOf(store)).toEqual([])
    })
  ))

test.each(["pages", "rows"])("a lack of descriptors neither confirms nor clears a failed read of %s", (what) =>
  runTest(
    Effect.gen(function* () {
      const pages = withPages(undefined)
      const engine = what === "pages" ? pages.engine : withScans((cf) => (cf === "lock" ? pages.failure : undefined))
      const store = yield* startOneStore({ engine, config })
      const damage = what === "pages" ? ofPages(true) : unreadable
      pages.failure = shortage
      store.router.onDamage(damage, store.region("k").id)
      yield* store.forMs(10_000)
      expect(reportsOf(store)).toEqual([])
      pages.failure = damage
      yield* store.until("the damage is reported", () => reportsOf(store).length > 0, 20_000)
    })
  )
)

test("checks of pages without descriptors do not count towards the failures that prove damage", () =>
  runTest(
    Effect.gen(function* () {
      const pages = withPages(shortage)
      const store = yield* startOneStore({ engine: pages.engine, config })
      yield* store.router.onFailedPageCheck(ofPages(true))
      yield* store.until("many checks have failed", () => pages.checks > failedChecksMax, 30_000)
      const { checks } = pages
      pages.failure = ofPages(true)
      yield* store.until("two reads have failed", () => pages.checks >= checks + 2, 30_000)
      expect(reportsOf(store)).toEqual([])
    })
  ))

test("a stop without descriptors does not confirm a failed read of rows", () =>
  runTest(
    Effect.gen(function* () {
      let failure: EngineError | undefined
      const store = yield* startOneStore({ engine: withScans((cf) => (cf === "lock" ? failure : undefined)), config })
      failure = shortage
      store.router.onDamage(unreadable, store.region("k").id)
      yield* store.until("a check is due", () => store.state.rechecks.size > 0)
      yield* store.stop
      expect(reportsOf(store)).toEqual([])
    })
  ))

test("intact rows do not clear a failed check of pages, but that check does", () =>
  runTest(
    Effect.gen(function* () {
      const pages = withPages(ofPages(true))
      const store = yield* startOneStore({ engine: pages.engine, config })
      store.router.onDamage(ofPages(true), store.region("k").id)
      yield* store.until("the page is reported", () => reportedBy(store).length > 0, 10_000)
      expect([pages.checks, store.state.rechecks.size]).toEqual([failedChecksMax, 0])
      yield* store.forMs(2_000)
      expect(reportsOf(store)).toMatchObject([{ isServing: true, isUnreadable: true }])
      expect(reportedBy(store)).toHaveLength(1)
      pages.failure = undefined
      yield* store.until("the report ends", () => reportedBy(store).length === 0, 10_000)
      expect(hasFailedPageCheck(store.engine)).toBe(false)
    })
  ))

test.each([true, false])("a failed check of pages is reported again after a restart (unreadable: %p)", (isUnreadable) =>
  runTest(
    Effect.gen(function* () {
      const { engine, failure } = withPages(ofPages(isUnreadable))
      const options = { disk: new MemoryDisk(), cluster: yield* localScheduler, engine, config }
      const first = yield* startOneStore(options)
      first.router.onDamage(failure, first.region("k").id)
      yield* first.forMs(200)
      yield* first.stop
      expect(reportsOf(first)).toHaveLength(1)
      const second = yield* startOneStore({ ...options, seed: 2 })
      yield* second.until("the page is reported", () => reportsOf(second).length > 0, 10_000)
    })
  )
)

test.each([true, false])("the next run decides on a failure that has ended the program (it lasts: %p)", (lasts) =>
  runTest(
    Effect.gen(function* () {
      const first = yield* startOneStore({ config })
      yield* first.router.onFailedPageCheck(ofPages(true))
      expect([hasFailedPageCheck(first.engine), reportsOf(first)]).toEqual([true, []])
      // A stop would check the pages again, so the next run gets the record in another way.
      const pages = withPages(lasts ? ofPages(true) : undefined)
      const options = { disk: new MemoryDisk(), cluster: yield* localScheduler, config }
      const killed = yield* startOneStore(options)
      yield* savePageCheck(killed.engine, "failed")
      yield* killed.stop
      const next = yield* startOneStore({ ...options, engine: pages.engine, seed: 2 })
      yield* next.until("the pages are checked", () => pages.checks > 0)
      yield* next.forMs(20)
      expect([pages.checks, reportsOf(next).length, hasFailedPageCheck(next.engine)]).toEqual([
        1 + +lasts,
        +lasts,
        lasts
      ])
    })
  )
)

test("a backup's failed check is reported at once if an earlier run had one too", () =>
  runTest(
    Effect.gen(function* () {
      const options = { disk: new MemoryDisk(), cluster: yield* localScheduler, config }
      const first = yield* startOneStore(options)
      yield* Effect.andThen(savePageCheck(first.engine, "failed"), first.stop)
      // The store's own recheck comes to no result.
      const pages = withPages(new EngineError({ reason: "disk-full", message: "no space" }))
      const next = yield* startOneStore({ ...options, engine: pages.engine, seed: 2 })
      expect(reportsOf(next)).toEqual([])
      pages.failure = ofPages(true)
      yield* next.router.onFailedPageCheck(ofPages(true))
      expect(reportsOf(next)).toHaveLength(1)
      pages.failure = undefined
      yield* next.until("a pass ends the report", () => next.state.mismatchedPeers.size === 0)
    })
  ))

test.each(["recheck", "backup", "stop"])("one failed read in each of two runs is not reported (%s)", (reader) =>
  runTest(
    Effect.gen(function* () {
      const options = { disk: new MemoryDisk(), cluster: yield* localScheduler, config }
      const first = yield* startOneStore(options)
      yield* Effect.andThen(savePageCheck(first.engine, "failed"), first.stop)
      // The checks come to no result until the test sets their results.
      let results: Array<EngineError> | undefined
      const noResult = new EngineError({ reason: "disk-full", message: "no space" })
      const checkPages = Effect.suspend(() => (results === undefined ? noResult : (results.shift() ?? Effect.void)))
      const next = yield* startOneStore({ ...options, engine: (real) => ({ ...real, checkPages }), seed: 2 })
      results = reader === "backup" ? [] : [ofPages(true)]
      if (reader === "backup") yield* next.router.onFailedPageCheck(ofPages(true))
      if (reader === "stop") yield* next.stop
      else yield* next.until("the finding is cleared", () => next.state.pageRecheck === undefined)
      expect([results, reportsOf(next)]).toEqual([[], []])
    })
  )
)

test("a check of pages that fails in the engine's background work is repeated and reported", () =>
  runTest(
    Effect.gen(function* () {
      const listeners: Array<() => void> = []
      const pages = withPages(ofPages(true))
      const engine = (real) => ({ ...pages.engine(real), onFailedPageCheck: (one) => void listeners.push(one) })
      const store = yield* startOneStore({ engine, config })
      for (const listener of listeners) listener()
      yield* store.until("the page is reported", () => reportsOf(store).length > 0, 10_000)
      expect(pages.checks).toBe(failedChecksMax)
    })
  ))

test.each(["digests", "scan", "pages"] as const)("a note that needs the check of %s gets no other", (check) =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const run = new Set<string>()
      const verify = () =>
        Effect.as(
          Effect.sync(() => run.add("digests")),
          { next: undefined, found: [] }
        )
      const engine = {
        ...withScans(() => void run.add("scan"))(store.engine),
        digests: { verify, mismatches: () => [] },
        checkPages: Effect.sync(() => run.add("pages"))
      }
      const passes = yield* isWhollyReadable({ engine, raftLog: store.raftLog }, [store.region("k")], 100, [check])
      expect([passes, ...run]).toEqual([true, check])
    })
  )
)

test("a leader whose check of pages keeps failing runs on until the scheduler has removed it", () =>
  runTest(
    Effect.gen(function* () {
      const { a } = yield* startThreeStores({ engine: withPages(ofPages(true)).engine, config })
      const peer = peerOn(a)
      a.router.onDamage(ofPages(true), peer.regionId)
      yield* a.until("the replica is removed", () => peer.destroyed, 30_000)
      expect([a.state.phase, peer.damaged]).toEqual(["running", undefined])
    })
  ))

test("the check that clears the note of an embedded store reads rows, logs and pages", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const { engine, raftLog } = store
      const check = (files) =>
        isWhollyReadable({ engine, raftLog, ...files }, [store.region("k")], 100).pipe(
          Effect.orElseSucceed(() => false)
        )
      const group = () => {
        throw unreadable
      }
      const cases = [
        {},
        { engine: withPages(ofPages(true)).engine(engine) },
        { engine: withScans((cf) => (cf === "lock" ? unreadable : undefined))(engine) },
        { raftLog: { ...raftLog, group } }
      ]
      expect(yield* Effect.forEach(cases, check)).toEqual([true, false, false, false])
    })
  ))

test("a scrub that clears a corrupt value keeps the report of a corrupt page", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ config: { scrubIntervalMs: 20 } })
      const { id } = store.region("k")
      store.router.onDamage(damagedRow("default", bytes("k")), id)
      store.router.onDamage(new EngineError({ reason: "corrupt", message: "a page" }), id)
      yield* store.until("the scrub has passed", () => store.state.counters.scrubs > 3)
      expect(store.state.servedDamage.get(id)?.message).toBe("a page")
    })
  ))

test("a scrub does not clear a corrupt value that it has not read", () =>
  runTest(
    Effect.gen(function* () {
      let damage: EngineError | undefined = damagedRow("default", bytes("x"))
      const engine = withScans((_, { start }) => (start[0] === bytes("x")[0] ? damage : undefined))
      const store = yield* startOneStore({ engine, config: { scrubIntervalMs: 20 } })
      store.router.onDamage(damage, store.region("k").id)
      yield* store.until("the scrub has passed", () => store.state.counters.scrubs > 3)
      expect(store.state.servedDamage.size).toBe(1)
      damage = undefined
      yield* store.until("the report ends", () => store.state.servedDamage.size === 0)
    })
  ))

test("a failed read follows its keys into a region that is split off", () =>
  runTest(
    Effect.gen(function* () {
      let isBroken = false
      const hasKeyBelow = ({ start }) => start.length === 0
      const engine = withScans((cf, range) =>
        isBroken && cf === "lock" && hasKeyBelow(range) ? unreadable : undefined
      )
      const store = yield* startOneStore({ engine, config: { scrubIntervalMs: 0, splitCheckIntervalMs: 60_000 } })
      const parent = peerOn(store)
      isBroken = true
      store.router.onDamage(unreadable, parent.regionId)
      yield* store.admin("k", { type: "split", splitKeys: [bytes("m")] })
      yield* store.until("the parent's check has passed", () => !store.state.rechecks.has(parent))
      expect([...store.state.rechecks.keys()].map(({ regionId }) => regionId)).toEqual([store.region("a").id])
    })
  ))
