/** A cluster with a backup on virtual time: the real protocols of its start and stop, around a model of Raft and the archive. */
import { expect } from "bun:test"
import { makeNodeStops, makeStoreAdmission } from "@reefkv/server"
import { backuppb, services } from "@reefkv/wire"
import { Effect, Exit, Fiber, Scope } from "effect"
import { TestClock } from "effect/testing"
import { WriteStop, writesStopped } from "../../../storage/src/runner/WriteStop.ts"
import { ClusterStart } from "../../src/backup/ClusterStart.ts"
import { noteAll, stopWithBackup } from "../../src/backup/stopWithBackup.ts"

/** Returns a store's `run`, which passes the requests that the gate admits to `start`. */
export const through = (gate, start) => (command, _request, _deadlineMs, answer) => {
  const done = gate.isWithheld ? undefined : gate.admit(command.method, answer)
  return done === undefined ? answer(command.regionError(writesStopped)) : start(done)
}

const { KvCommit, RawPut } = services.Tikv.methods

/**
 * Each node has a scheduler and a store. `regions` has the nodes of each region. A client that knows the
 * regions writes to all of them. `seen.failure` fails each attempt to start.
 */
export const makeCluster = Effect.fnUntraced(function* (size: number, regions = [[1, 2, 3]]) {
  const scope = yield* Effect.scope
  const ids = Array.from({ length: size }, (_, i) => i + 1)
  const stores = ids.map((id) => ({ id, address: `store${id}`, nodeAddress: `node${id}` }))
  const up = new Map()
  const seen = { acknowledged: 0, archived: 0, refused: 0, flushes: 0, notes: 0, hasArchive: true, unreachable: 0 }
  Object.assign(seen, { checks: 0, closes: 0, isClosed: false, afterClose: 0, failure: undefined, isWithheld: false })
  Object.assign(seen, { omitted: undefined, keyspacesMs: 0 })
  const hasQuorum = (some) => 2 * some.filter((id) => up.has(id)).length > some.length
  const ofLeader = (value) => Effect.suspend(() => (hasQuorum(ids) ? Effect.sync(value) : Effect.fail("no leader")))
  const leaderOf = (voters) => voters.findLast((id) => up.has(id))
  const flush = Effect.gen(function* () {
    const upTo = seen.acknowledged
    seen.flushes++
    yield* Effect.sleep(100)
    if (!seen.hasArchive) return yield* Effect.fail("the archive is unreachable")
    if (![ids, ...regions].every(hasQuorum)) return yield* Effect.fail("no quorum")
    seen.archived = Math.max(seen.archived, upTo)
  })
  const writer = {
    flush: Effect.catch(flush, Effect.succeed),
    recordClose: Effect.map(
      Effect.sleep(50),
      () => void Object.assign(seen, { isClosed: true, closes: seen.closes + 1 })
    )
  }
  const reopen = Effect.map(Effect.sleep(30), () => void Object.assign(seen, { isClosed: false }))
  let term: { id: number; start: ClusterStart<typeof writer>; scope: Scope.Closeable } | undefined
  /** The running node with the lowest id leads, unless `id` names another. */
  const elect = Effect.fnUntraced(function* (id = Math.min(...up.keys())) {
    if (term !== undefined) yield* Scope.close(term.scope, Exit.void)
    term = undefined
    if (!hasQuorum(ids)) return
    const save = Effect.sync(() => void Object.assign(seen, { isWithheld: start.hold() !== undefined }))
    const start = new ClusterStart({
      archiveName: "archive",
      hold: seen.isWithheld ? { isRestoring: false } : undefined,
      askStores: () => {
        const asked = [...up].filter(([one]) => one !== seen.unreachable)
        return Effect.delay(
          Effect.forEach(asked, ([, { note }]) => note({ step: backuppb.StopStep.Ask })),
          5
        )
      },
      startWriter: Effect.as(Effect.forkScoped(reopen), writer),
      attempt: () =>
        Effect.suspend(() => {
          seen.checks++
          return seen.failure === undefined ? Effect.as(reopen, writer) : Effect.fail(seen.failure)
        }),
      save,
      saveServing: save,
      flushMsMax: 8_000
    })
    term = { id, start, scope: yield* Scope.fork(scope) }
    yield* Effect.forkIn(start.run(), term.scope)
  })
  /** A request to the leader fails when its term ends. */
  const inTerm = (use) =>
    Effect.suspend(() =>
      term === undefined
        ? Effect.fail("no leader")
        : Effect.flatMap(Effect.flatMap(Effect.forkIn(use(term.start), term.scope), Fiber.await), (exit) =>
            Exit.hasInterrupts(exit) ? Effect.fail("no leader") : exit
          )
    )
  const askToServe = inTerm((start) =>
    Effect.sync(() => {
      start.onStoreAsks()
      return start.whyWithheld()
    })
  )
  const seenBy = (id) => ({
    stores: ofLeader(() => stores),
    lastStores: () => stores,
    regions: ofLeader(() =>
      regions.map((voters) => ({ configuration: { voters, votersOutgoing: [] }, leader: leaderOf(voters) }))
    ),
    schedulers: ofLeader(() => ids.map((one) => ({ address: `node${one}`, answers: up.has(one) }))),
    flush: Effect.flatMap(
      inTerm((start) => start.flush()),
      (why) => (why === undefined ? Effect.void : Effect.fail(why))
    ),
    isWithheld: ofLeader(() => seen.isWithheld),
    whyKeyspaceOmitted: Effect.suspend(() =>
      Effect.delay(
        Effect.catch(
          ofLeader(() => seen.omitted),
          Effect.succeed
        ),
        id * seen.keyspacesMs
      )
    ),
    close: () => Effect.ignore(inTerm((start) => start.close())),
    note: (store, step, stopId = 0) =>
      Effect.delay(
        Effect.suspend(() => {
          seen.notes++
          if (!up.has(store.id) || store.id === seen.unreachable) return Effect.succeed("silent")
          return up.get(store.id).note({ node: `node${id}`, step, stopId })
        }),
        id
      )
  })
  const start = Effect.fnUntraced(function* (id) {
    const own = yield* Scope.fork(scope)
    const gate = new WriteStop()
    const run = through(gate, (done) => done("written"))
    const admission = yield* Scope.provide(makeStoreAdmission(gate, askToServe), own)
    const note = yield* Scope.provide(
      makeNodeStops(
        gate,
        ofLeader(() => 1n),
        admission
      ),
      own
    )
    up.set(id, { own, note, run, admission })
    if (term === undefined) yield* elect(id)
    yield* noteAll(seenBy(id), stores, backuppb.StopStep.Return)
  })
  const kill = Effect.fnUntraced(function* (id) {
    const { own } = up.get(id)
    up.delete(id)
    yield* Scope.close(own, Exit.void)
    if (term?.id === id || !hasQuorum(ids)) yield* elect()
  })
  const stop = Effect.fnUntraced(function* (id, { closeMs = 200, mayResume = false } = {}) {
    const options = { timeoutMs: 9_500, isWholeCluster: false, outlasting: up.get(id).own }
    const outcome = yield* Effect.catch(stopWithBackup(seenBy(id), `node${id}`, options), Effect.succeed)
    // A stopping node hands its leadership over while it still votes.
    if (term?.id === id) yield* elect([...up.keys()].find((other) => other !== id) ?? id)
    yield* Effect.sleep(closeMs)
    if (outcome === "complete" && !mayResume) expect(seen.archived).toBe(seen.acknowledged)
    yield* kill(id)
    return outcome
  })
  const write = Effect.sync(() => {
    for (const voters of regions.filter(hasQuorum)) {
      for (const method of [RawPut, KvCommit]) {
        const count = (reply) => {
          seen[reply === "written" ? "acknowledged" : "refused"]++
          if (reply === "written" && seen.isClosed) seen.afterClose++
        }
        up.get(leaderOf(voters)).run({ method, regionError: () => "refused" }, {}, 0, count)
      }
    }
  })
  for (const id of ids) yield* start(id)
  yield* Effect.sleep(500)
  yield* Effect.forkScoped(Effect.forever(Effect.delay(write, 70)))
  yield* Effect.addFinalizer(() => Effect.sync(() => expect(seen.afterClose).toBe(0)))
  yield* Effect.sleep(1_000)
  const stopApart = (some, ms) => Effect.forEach(some, (id) => Effect.tap(stop(id), () => Effect.sleep(ms)))
  return { seen, start, stop, stopApart, kill, elect, leader: () => term.start, storeOf: (id) => up.get(id).admission }
})

export const onVirtualTime = (story) => () =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Effect.scoped(Effect.gen(story)))
    while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(1_000)
    yield* Fiber.join(fiber)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
