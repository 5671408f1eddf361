/** Connections for snapshots: their number, sharing, and waiting for a free one. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { bytes, dumpView, failureReason, hex, reasonOf, runScoped } from "@reefkv/engine/testing"
import { Effect, Exit, Fiber, Scheduler, Scope } from "effect"
import type { SqliteEngineHandle } from "../../src/store/SqliteEngine.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const key = bytes(1)
const openEngine = Effect.flatMap(newPath, (directory) =>
  makeSqliteEngine({ directory, snapshotConnectionsMax: 2, checkpointWorker: false })
)
const put = (engine: SqliteEngineHandle, n: number) =>
  engine.write(new WriteBatch().put("default", key, bytes(n)), { sync: false })
/** Writes and flushes. The file changes, so later snapshots need another connection. */
const putInFile = (engine: SqliteEngineHandle, n: number) => Effect.andThen(put(engine, n), engine.flush)

test("snapshots of the same state of the file share a connection, so more snapshots than connections can be open", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* openEngine
      yield* put(engine, 1)
      const views = []
      for (let i = 0; i < 10; i++) views.push(yield* engine.snapshot)
      yield* put(engine, 2)
      for (let i = 0; i < 10; i++) views.push(yield* engine.snapshot)
      expect(views.map((view) => hex(view.get("default", key)!))).toEqual([
        ...new Array(10).fill("01"),
        ...new Array(10).fill("02")
      ])
      expect(engine.stats().openSnapshots).toBe(20)
    })
  ))

test("when all connections are in use, snapshots of a new state wait and are served in order", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* openEngine
      const write = (n: number) => putInFile(engine, n)
      const held: Array<Scope.Closeable> = []
      for (let n = 1; n <= 2; n++) {
        yield* write(n)
        const scope = yield* Scope.make()
        yield* Scope.provide(engine.snapshot, scope)
        held.push(scope)
      }
      yield* write(3)
      const got: Array<string> = []
      const take = (name: string) =>
        Effect.scoped(
          Effect.flatMap(engine.snapshot, (view) =>
            Effect.sync(() => {
              got.push(`${name} ${hex(view.get("default", key)!)}`)
            })
          )
        )
      const fibers = [yield* Effect.forkChild(take("a")), yield* Effect.forkChild(take("b"))]
      const interrupted = yield* Effect.forkChild(take("never"))
      for (let i = 0; i < 5; i++) yield* Effect.yieldNow
      expect(got).toEqual([])
      yield* Fiber.interrupt(interrupted)
      yield* write(4)
      yield* Scope.close(held[0]!, Exit.void)
      for (const fiber of fibers) yield* Fiber.join(fiber)
      expect(got).toEqual(["a 04", "b 04"])
      yield* Scope.close(held[1]!, Exit.void)
      expect(engine.stats().openSnapshots).toBe(0)
    })
  ))

test("a snapshot keeps its state while its writes reach the file, also deletions of ranges", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* openEngine
      yield* putInFile(engine, 1)
      yield* engine.write(new WriteBatch().put("default", bytes(2), bytes(2)), { sync: false })
      const first = yield* engine.snapshot
      yield* engine.write(new WriteBatch().deleteFrom("default", bytes()).put("default", bytes(3), bytes(3)), {
        sync: false
      })
      const second = yield* engine.snapshot
      const states = () => [first, second, engine.latest].map((view) => dumpView(view).join(", "))
      const expected = ["default 01 01, default 02 02", "default 03 03", "default 03 03"]
      expect(states()).toEqual(expected)
      yield* engine.flush
      expect(states()).toEqual(expected)
    })
  ))

test("closing the engine closes open snapshots and fails waiting ones", () =>
  runScoped(
    Effect.gen(function* () {
      const engineScope = yield* Scope.make()
      const engine = yield* Scope.provide(openEngine, engineScope)
      const write = (n: number) => putInFile(engine, n)
      const views = []
      for (let n = 1; n <= 2; n++) {
        yield* write(n)
        views.push(yield* engine.snapshot)
      }
      yield* write(3)
      const waiting = yield* Effect.forkChild(failureReason(Effect.scoped(Effect.asVoid(engine.snapshot))))
      for (let i = 0; i < 5; i++) yield* Effect.yieldNow
      yield* Scope.close(engineScope, Exit.void)
      expect(yield* Fiber.join(waiting)).toBe("closed")
      for (const view of views) expect(reasonOf(() => view.get("default", key))).toBe("closed")
    })
  ))

test("a connection that has found a family empty sees its rows in the next snapshot", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* openEngine
      const read = Effect.scoped(Effect.map(engine.snapshot, (view) => view.get("default", key)))
      expect(yield* read).toBeUndefined()
      yield* putInFile(engine, 1)
      expect(hex((yield* read)!)).toBe("01")
    })
  ))

/** Holds both connections with older states. Returns the effect that releases one. */
const holdAll = Effect.fnUntraced(function* (engine: SqliteEngineHandle) {
  const scopes = [yield* Scope.fork(yield* Effect.scope), yield* Scope.fork(yield* Effect.scope)]
  for (const scope of scopes) yield* Effect.andThen(Scope.provide(engine.snapshot, scope), putInFile(engine, 1))
  return Scope.close(scopes[0]!, Exit.void)
})
const manyTurns = Effect.forEach(Array.from({ length: 40 }), () => Effect.yieldNow)

test("one released connection serves all waiting snapshots", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* openEngine
      const release = yield* holdAll(engine)
      for (let i = 0; i < 3; i++) yield* Effect.forkChild(engine.snapshot, { startImmediately: true })
      yield* Effect.andThen(release, manyTurns)
      expect(engine.stats().openSnapshots).toBe(4)
    })
  ))

test("a snapshot notices a released connection, wherever its fiber has yielded", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* openEngine
      for (let operations = 4; operations < 30; operations++) {
        yield* Effect.scoped(
          Effect.gen(function* () {
            const release = yield* holdAll(engine)
            const take = Effect.provideService(Effect.scoped(engine.snapshot), Scheduler.MaxOpsBeforeYield, operations)
            const fiber = yield* Effect.forkChild(take, { startImmediately: true })
            yield* Effect.andThen(release, manyTurns)
            expect(fiber.pollUnsafe()?._tag).toBe("Success")
          })
        )
      }
    })
  ))
