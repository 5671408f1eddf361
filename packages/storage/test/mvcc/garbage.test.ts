import { describe, expect, test } from "bun:test"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { appendTimestamp, type KeyRange, kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { mvccKey } from "../../src/mvcc/MvccKey.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { encodeWrite, type WriteType } from "../../src/mvcc/WriteRecord.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { makeStorage } from "../../src/Storage.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { walkAt } from "../support/garbage.ts"
import { bytes, text, wholeRegion } from "../support/world.ts"

const everything: KeyRange = { start: new Uint8Array(), end: new Uint8Array() }

/** One store with versions that are written directly, as `key`, commit timestamp and type. */
const makeStore = (versions: ReadonlyArray<readonly [key: string, ts: number, type: WriteType]>) => {
  const engine = makeMemoryEngine({ disk: new MemoryDisk() })
  const router = new MemoryRouter(engine, [wholeRegion()], { storeId: 1, raftEntryMaxBytes: 256 * 1024 })
  const header = { regionId: 1, epoch: { confVer: 1, version: 1 }, peer: undefined, term: 0, deadlineMs: 0 }
  const write = (commands: Parameters<typeof router.write>[0]["commands"]) =>
    commands.length === 0 ? undefined : Effect.runSync(Effect.sync(() => router.write({ header, commands }, () => {})))
  for (const [user, ts, type] of versions) {
    const { stored } = mvccKey(bytes(user))
    const startTs = BigInt(ts - 1)
    write([
      { type: "put", cf: "write", key: appendTimestamp(stored, BigInt(ts)), value: encodeWrite({ type, startTs }) },
      ...(type === "put"
        ? [
            {
              type: "put",
              cf: "default",
              key: appendTimestamp(stored, startTs),
              value: bytes(`${user}@${ts}`)
            } as const
          ]
        : [])
    ])
  }
  const read = (user: string, ts: number): string | undefined => {
    const reader = new MvccReader(engine.latest)
    const put = reader.newestPut(mvccKey(bytes(user)), BigInt(ts))
    return put && text(reader.valueOf(mvccKey(bytes(user)), put.write))
  }
  const count = (cf: "write" | "default"): number => {
    let found = 0
    engine.latest.scan(cf, { ...everything, limit: 1_000_000 }, () => {
      found++
      return true
    })
    return found
  }
  return { engine, router, write, read, count }
}

describe("garbage", () => {
  test("property: reads from the safe point on stay the same, and below it one version is left at most", async () => {
    const version = fc.tuple(
      fc.constantFrom("a", "b", "c"),
      fc.integer({ min: 2, max: 40 }),
      fc.constantFrom<WriteType>("put", "put", "delete", "lock", "rollback")
    )
    await fc.assert(
      fc.property(
        fc.uniqueArray(version, { maxLength: 40, selector: ([key, ts]) => `${key}${ts}` }),
        fc.integer({ min: 1, max: 45 }),
        fc.integer({ min: 1, max: 5 }),
        fc.integer({ min: 1, max: 3 }),
        (versions, safePoint, entries, max) => {
          const store = makeStore(versions)
          const moments = Array.from({ length: 46 - safePoint }, (_, i) => safePoint + i)
          const seen = () => moments.flatMap((ts) => ["a", "b", "c"].map((key) => store.read(key, ts)))
          const before = seen()
          for (const walk = walkAt(BigInt(safePoint)); !walk.over;) {
            store.write(walk.step(store.engine.latest, entries, max * 30).writes)
            // Also between two parts of the work.
            expect(seen()).toEqual(before)
          }
          for (const key of ["a", "b", "c"]) {
            const left: Array<WriteType> = []
            new MvccReader(store.engine.latest).everyVersion(mvccKey(bytes(key)), ({ commitTs, write }) => {
              // A rollback at the safe point still refuses its transaction.
              if (commitTs + BigInt(write.type === "rollback") <= safePoint) left.push(write.type)
              return true
            })
            expect(left.length === 0 || (left.length === 1 && left[0] === "put")).toBe(true)
          }
          const puts = versions.filter(([key, ts, type]) => type === "put" && (ts > safePoint || store.read(key, ts)))
          expect(store.count("default")).toBeLessThanOrEqual(puts.length)
        }
      ),
      { numRuns: ciOrHunt(50, 200) }
    )
  })

  test.each(["lock", "delete"])("a %s that carries a rollback stays until the safe point has passed it", (type) => {
    const store = makeStore([["a", 10, "put"]])
    const key = appendTimestamp(mvccKey(bytes("a")).stored, 20n)
    store.write([
      { type: "put", cf: "write", key, value: encodeWrite({ type, startTs: 15n, hasOverlappedRollback: true }) }
    ])
    const outcomeAfterGc = (safePoint: bigint) => {
      for (const walk = walkAt(safePoint); !walk.over;) store.write(walk.step(store.engine.latest, 9, 999).writes)
      return new MvccReader(store.engine.latest).outcome(mvccKey(bytes("a")), 20n).type
    }
    expect([outcomeAfterGc(20n), outcomeAfterGc(21n)]).toEqual(["rolledBack", "unknown"])
    expect(store.read("a", 21)).toBe(type === "lock" ? "a@10" : undefined)
  })

  test("the deletes of long keys are divided so that each batch fits into a Raft entry", () =>
    Effect.gen(function* () {
      const long = (i: number) => `${i}`.padEnd(4_000, "k")
      const store = makeStore([
        ...Array.from({ length: 100 }, (_, i) => [long(i >> 1), 10 + (i % 2) * 10, "put"] as const),
        ...Array.from({ length: 40 }, (_, i) => [long(99), 10 + i * 2, "put"] as const)
      ])
      yield* makeStorage({
        config: { ...defaultStorageConfig, apiVersion: "V1", valueMaxBytes: 192 * 1024 },
        clocks: { nowSeconds: () => 1_000, monotonicMs: () => 0 },
        router: store.router,
        engine: store.engine,
        scheduler: { timestamp: Effect.succeed(0n), gcSafePoint: Effect.succeed(100n) }
      })
      yield* TestClock.adjust("3 minutes")
      expect(store.count("write")).toBe(51)
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))

  test("a store learns the safe point, refuses reads below it at once, and deletes later", () =>
    Effect.gen(function* () {
      const store = makeStore([
        ["a", 10, "put"],
        ["a", 20, "put"],
        ["a", 30, "put"],
        ["b", 10, "put"],
        ["b", 20, "delete"]
      ])
      let safePoint = 0n
      const storage = yield* makeStorage({
        config: { ...defaultStorageConfig, apiVersion: "V1" },
        clocks: { nowSeconds: () => 1_000, monotonicMs: () => 0 },
        router: store.router,
        engine: store.engine,
        scheduler: { timestamp: Effect.succeed(0n), gcSafePoint: Effect.sync(() => safePoint) }
      })
      const get = (user: string, version: bigint) =>
        Effect.callback<string>((resume) => {
          const command = commandOf(services.Tikv.methods.KvGet)
          const context = kvrpcpb.Context.create({ regionId: 1, regionEpoch: { confVer: 1, version: 1 } })
          if (command === undefined) throw new Error("KvGet is not served")
          const request = kvrpcpb.GetRequest.create({ context, key: bytes(user), version })
          storage.run(command, request, 0, ({ error, value }) => resume(Effect.succeed(error?.abort ?? text(value))))
        })
      yield* TestClock.adjust("1 minute")
      expect(yield* get("a", 10n)).toBe("a@10")
      safePoint = 25n
      yield* TestClock.adjust("10 seconds")
      expect(yield* get("a", 10n)).toContain("garbage collected")
      expect(yield* get("a", 25n)).toBe("a@20")
      expect(store.count("write")).toBe(5)
      yield* TestClock.adjust("1 minute")
      expect(yield* get("a", 25n)).toBe("a@20")
      expect(yield* get("a", 30n)).toBe("a@30")
      expect([store.count("write"), store.count("default")]).toEqual([2, 2])
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
})

test("a walk that skips newer versions of a key is due again as soon as the safe point moves", () => {
  const { engine } = makeStore(Array.from({ length: 50 }, (_, i) => ["a", 10 + 2 * i, "put"] as const))
  const walk = walkAt(5n)
  while (!walk.over) walk.step(engine.latest, 1_000, 1_000)
  expect([...walk.due.values()]).toEqual([6n])
})
