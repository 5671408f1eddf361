/** The records and the hold of a continuous backup follow the same rules in a cluster and in an embedded store. */
import { describe, expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { expiredMsMax, graceMs } from "../../src/gc/backupState.ts"
import { makeSingleStoreScheduler } from "../../src/singleStore.ts"
import { bootstrap, MemoryDisk, run, startScheduler } from "../support.ts"

const startSingle = Effect.fnUntraced(function* (disk: MemoryDisk) {
  const single = yield* Effect.provideService(makeSingleStoreScheduler, Engine, makeMemoryEngine({ disk }))
  return { service: single, advance: single.advanceTxnSafePoint, stop: Effect.void }
})
const startCluster = Effect.fnUntraced(function* (disk: MemoryDisk) {
  const { service, stop } = yield* startScheduler(disk, { haltScheduling: true })
  if (!(yield* service.isBootstrapped)) yield* bootstrap(service)
  const advance = (ts: bigint) => Effect.map(service.advanceTxnSafePoint(ts), ({ newTxnSafePoint }) => newTxnSafePoint)
  return { service, advance, stop }
})

const update = ({ service }, request) => service.updateBackupState(pdpb.UpdateBackupStateRequest.create(request))
const hold = (running, ts: bigint, ttlSeconds = 10n) => update(running, { hold: { id: "a", ts, ttlSeconds } })

describe.each([
  ["an embedded store", startSingle],
  ["a cluster", startCluster]
])("%s", (_, start) => {
  const restart = Effect.fnUntraced(function* (running, disk: MemoryDisk, afterMs: number) {
    disk.crash()
    yield* running.stop
    yield* TestClock.adjust(afterMs)
    return yield* start(disk)
  })

  test("a hold stops the safe point until it is moved or removed, also after a crash", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        let running = yield* start(disk)
        yield* hold(running, 10n)
        expect(yield* running.advance(50n)).toBe(10n)
        yield* hold(running, 20n)
        running = yield* restart(running, disk, 0)
        expect(yield* running.advance(50n)).toBe(20n)
        yield* hold(running, 20n, 0n)
        expect(yield* running.advance(50n)).toBe(50n)
        running = yield* restart(running, disk, 0)
        expect(yield* running.advance(60n)).toBe(60n)
        // The versions below the safe point may be gone, but the later ones are kept.
        yield* hold(running, 30n)
        expect(yield* running.advance(70n)).toBe(60n)
      })
    ))

  test("a hold that expires during a stop still applies for a while after the start, unless it expired long ago", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        let running = yield* start(disk)
        yield* hold(running, 10n)
        running = yield* restart(running, disk, 2 * graceMs)
        expect(yield* running.advance(50n)).toBe(10n)
        running = yield* restart(running, disk, expiredMsMax)
        expect(yield* running.advance(50n)).toBe(50n)
      })
    ))

  test("records survive a crash, and a conditional change needs the expected text", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        let running = yield* start(disk)
        const record = (name: string, text: string) => ({ name, text })
        yield* update(running, { put: [record("a/1", "old"), record("b", "other")], onlyIf: record("a/1", "") })
        yield* update(running, { put: [record("a/2", "refused")], onlyIf: record("a/1", "") })
        yield* update(running, { put: [record("a/3", "new")], remove: ["a/1"], onlyIf: record("a/1", "old") })
        running = yield* restart(running, disk, 0)
        expect((yield* update(running, { listPrefixes: ["a/"] })).records).toEqual([record("a/3", "new")])
        expect((yield* update(running, { listPrefixes: ["b"], namesOnly: true })).records).toEqual([record("b", "")])
      })
    ))
})
