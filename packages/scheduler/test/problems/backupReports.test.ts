/** A continuous backup cannot stand still unnoticed: the scheduler keeps its last report, also over a restart. */
import { expect, test } from "bun:test"
import { MemoryEngine } from "@reefkv/engine-memory"
import { parseBackupReport } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { TestClock } from "effect/testing"
import { isRisk } from "../../src/problems/machineRisks.ts"
import { makeScheduler } from "../../src/Scheduler.ts"
import { bootstrap, MemoryDisk, run } from "../support.ts"

const beganMs = 1_000_000_000
const restorable = [{ from_ms: 1_000, until_ms: 2_000 }]
const following = {
  to: "s3://b/p",
  source: "option",
  writer: "a",
  state: "following",
  lag_ms: 400,
  restorable,
  reported_ms: 0
}

/** The time passes while the scheduler is stopped, so that no timers run for hours. */
const inCluster = (body) =>
  run(
    Effect.gen(function* () {
      let scope: Scope.Closeable | undefined
      const cluster = {
        service: undefined,
        restartAt: Effect.fnUntraced(function* (seconds) {
          if (scope !== undefined) yield* Scope.close(scope, Exit.void)
          yield* TestClock.setTime(beganMs + seconds * 1_000)
          scope = yield* Scope.make()
          cluster.service = yield* Scope.provide(makeScheduler({}), scope)
          return cluster.service
        }),
        report: (change) => cluster.service.backups.report({ ...following, ...change }),
        problems: () =>
          Effect.map(cluster.service.problems, (all) =>
            all
              .filter(({ kind }) => kind.startsWith("backup"))
              .map((one) => `${isRisk(one) ? "note" : "failure"}: ${one.text}`)
          )
      }
      yield* bootstrap(yield* cluster.restartAt(0))
      yield* Effect.gen(() => body(cluster))
      yield* Scope.close(scope, Exit.void)
    }).pipe(Effect.provide(MemoryEngine.layer({ disk: new MemoryDisk() })))
  )

test("a writer that stops reporting is a problem for the next leader, until the backup is forgotten", () =>
  inCluster(function* (c) {
    yield* c.report({})
    yield* c.restartAt(20)
    expect(yield* c.problems()).toEqual([])
    yield* c.restartAt(600)
    expect(yield* c.problems()).toEqual([
      "failure: the backup to s3://b/p is stalled, and is 10 min behind: a has stopped reporting, and no other process runs the writer"
    ])
    expect(c.service.backups.all()).toMatchObject([{ state: "stopped", lag_ms: 600_400, restorable }])
    yield* c.service.backups.forget("s3://b/p")
    yield* c.restartAt(601)
    expect(c.service.backups.all()).toEqual([])
  }))

test("writers that restart and never reach the archive show the whole lag", () =>
  inCluster(function* (c) {
    yield* c.report({})
    for (const seconds of [20, 40, 60]) {
      yield* c.restartAt(seconds)
      yield* c.report({ state: "starting", lag_ms: 0, restorable: [], writer: `at ${seconds}` })
    }
    expect(yield* c.problems()).toEqual(["failure: the backup to s3://b/p is 60 s behind"])
    yield* c.report({})
    expect(yield* c.problems()).toEqual([])
  }))

test.each([
  [{ lag_ms: 31_000 }, "failure: the backup to s3://b/p is 31 s behind"],
  [{ state: "failing", problem: "denied" }, "failure: the backup to s3://b/p is stalled, and is 0.4 s behind: denied"],
  [
    { state: "base", restorable: [], lag_ms: 99_000 },
    "note: the backup to s3://b/p writes a base, and has nothing to restore"
  ],
  [{ state: "restoring" }, "note: the cluster is being restored from s3://b/p"],
  [{ state: "restoring", problem: "away" }, "failure: the cluster cannot be restored from s3://b/p: away"]
])("the report %j", (change, problem) =>
  inCluster(function* (c) {
    yield* c.report(change)
    expect(yield* c.problems()).toEqual([problem])
  })
)

test("a newly configured archive replaces the old one, and the number of other writers is bounded", () =>
  inCluster(function* (c) {
    yield* c.report({})
    yield* c.report({ to: "new" })
    for (let i = 0; i < 7; i++) yield* c.report({ to: `other ${i}`, source: "follow" })
    expect(
      c.service.backups
        .all()
        .map(({ to }) => to)
        .slice(0, 2)
    ).toEqual(["new", "other 0"])
    expect((yield* Effect.flip(c.report({ to: "ninth", source: "follow" }))).message).toContain("forget one first")
  }))

test("an invalid report is refused", () => {
  expect(parseBackupReport({ ...following, more: 1 })).toEqual(following)
  const wrong = [
    { state: "x" },
    { to: "" },
    { lag_ms: -1 },
    { restorable: [null] },
    { restorable: [{ from_ms: 1, until_ms: 1e99 }] }
  ]
  for (const value of [null, "text", ...wrong.map((change) => ({ ...following, ...change }))]) {
    expect(parseBackupReport(value)).toBeUndefined()
  }
})
