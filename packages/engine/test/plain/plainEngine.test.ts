/** A plain engine becomes a whole `EngineService`, and is called only as its contract says. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Exit, Fiber, Scope } from "effect"
import { allFamilies } from "../../src/ColumnFamily.ts"
import { changesOf } from "../../src/plain/families.ts"
import { openPlainEngine } from "../../src/plain/openPlainEngine.ts"
import { bytes, engineConformance, failureReason, reasonOf, runScoped } from "../../src/testing/engineConformance.ts"
import { everything } from "../../src/testing/NaiveState.ts"
import { WriteBatch } from "../../src/WriteBatch.ts"
import { mapEngine, type Replace } from "../mapEngine.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-plain-"))
afterAll(() => rmSync(root, { recursive: true }))
const newDirectory = () => mkdtempSync(join(root, "store-"))
const open = (replace?: Replace, directory = newDirectory()) => openPlainEngine(mapEngine(replace), { directory })
const onePut = () => new WriteBatch().put("default", bytes(1), bytes(2))

const strict: Replace = (engine) => {
  let isScanning = false
  return {
    *scan(range) {
      if (isScanning || range.start.length === 0 || Buffer.compare(range.start, range.end) >= 0)
        throw new Error("the store has broken the contract")
      isScanning = true
      try {
        yield* [...engine.scan(range)].slice(0, range.limit)
      } finally {
        isScanning = false
      }
    }
  }
}
engineConformance("plain", { make: Effect.suspend(() => open(strict)), runs: 0.3 })

test("the stored byte of each family stays the same", () => {
  const changes = changesOf(allFamilies.map((cf) => ({ type: "delete", cf, key: bytes(9) })))
  expect(changes).toEqual([1, 2, 3, 4, 5, 6, 7].map((prefix) => ({ type: "delete", key: bytes(prefix, 9) })))
})

test("closing syncs, and sizes and split keys are known after a restart", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = newDirectory()
      const batch = new WriteBatch()
      for (let i = 0; i < 100; i++) batch.put("raw", bytes(i), new Uint8Array(9_999))
      yield* Effect.scoped(Effect.flatMap(open(undefined, directory), (engine) => engine.write(batch, { sync: false })))
      const engine = yield* open(undefined, directory)
      expect(engine.approximateSize(everything)).toEqual({ bytes: 1_000_000, keys: 100 })
    })
  ))

test("a write during a sync needs the next sync, and close comes after all syncs and snapshots", () =>
  runScoped(
    Effect.gen(function* () {
      const calls: Array<string> = []
      const device = Promise.withResolvers<void>()
      const scope = yield* Scope.make()
      const recorded: Replace = ({ get, scan }) => ({
        snapshot: () => ({ get, scan, close: () => void calls.push("release") }),
        sync: async () => {
          calls.push("sync")
          await device.promise
          calls.push("synced")
        },
        close: () => void calls.push("close")
      })
      const engine = yield* Scope.provide(open(recorded), scope)
      yield* engine.snapshot
      const steps = [...[1, 2, 3].map(() => engine.write(onePut(), { sync: true })), Scope.close(scope, Exit.void)]
      const fibers = yield* Effect.forEach(steps, (step) => Effect.forkChild(step, { startImmediately: true }))
      device.resolve()
      yield* Effect.forEach(fibers, Fiber.join)
      expect(calls).toEqual(["sync", "release", "synced", "sync", "synced", "close"])
    })
  ))

test.each(["write", "sync"])("a failed %s names its cause and is final", async (name) => {
  let calls = 0
  const failOnce = () => {
    if (calls++ === 0) throw Object.assign(new Error("no space"), { code: "ENOSPC" })
  }
  await runScoped(
    Effect.gen(function* () {
      const engine = yield* open(() => ({ [name]: failOnce }))
      const error = yield* Effect.flip(engine.write(onePut(), { sync: true }))
      expect(error.message).toBe(`${name} of the engine "map" failed: no space`)
      expect(yield* failureReason(engine.sync)).toBe("disk-full")
      expect(yield* failureReason(engine.write(onePut(), { sync: false }))).toBe("disk-full")
      expect(reasonOf(() => engine.latest.get("default", bytes(1)))).toBe("disk-full")
    })
  )
  expect(calls).toBe(1)
})

test("a scan that leaves its range is an error", async () => {
  const opening = runScoped(open(() => ({ scan: () => [[bytes(9), bytes()]] })))
  await expect(opening).rejects.toThrow('scan of the engine "map" failed: it returned a key outside the range')
})

test.each([false, true])("a scan continues after a page of large values (reverse: %p)", (reverse) =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open()
      const batch = new WriteBatch()
      for (const i of [1, 2, 3]) batch.put("default", bytes(i), new Uint8Array(600_000))
      yield* engine.write(batch, { sync: false })
      const found: Array<number> = []
      engine.latest.scan("default", { ...everything, reverse, limit: 9 }, (key) => void found.push(...key))
      expect(found).toEqual(reverse ? [3, 2, 1] : [1, 2, 3])
    })
  )
)

test("a snapshot that fails to close prevents neither the release of others nor the last sync", async () => {
  const calls: Array<string> = []
  const close = (): void => {
    calls.push("release")
    throw new Error("busy")
  }
  const failing: Replace = ({ get, scan }) => ({
    snapshot: () => ({ get, scan, close }),
    sync: () => void calls.push("sync"),
    close: () => void calls.push("close")
  })
  const closing = runScoped(
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const engine = yield* Scope.provide(open(failing), scope)
      yield* Effect.all([engine.snapshot, engine.snapshot, engine.write(onePut(), { sync: false })])
      yield* Scope.close(scope, Exit.void)
    })
  )
  await expect(closing).rejects.toThrow('closing a snapshot of the engine "map" failed: busy')
  expect(calls).toEqual(["release", "release", "sync", "close"])
})

test("a write during the last sync of a close is refused, because no sync would follow it", () =>
  runScoped(
    Effect.gen(function* () {
      const [started, device] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      const sync = () => {
        started.resolve()
        return device.promise
      }
      const scope = yield* Scope.make()
      const engine = yield* Scope.provide(
        open(() => ({ sync })),
        scope
      )
      yield* engine.write(onePut(), { sync: false })
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* Effect.promise(() => started.promise)
      const late = yield* Effect.result(engine.write(onePut(), { sync: false }))
      device.resolve()
      yield* Fiber.join(closing)
      expect(late.failure?.reason).toBe("closed")
    })
  ))
