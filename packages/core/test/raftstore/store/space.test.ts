/** Disk space: a store with a full disk accepts deletes, and short logs of large entries are truncated. */
import { expect, test } from "bun:test"
import { MemoryDisk } from "@reefkv/engine-memory"
import { Effect, type Scope } from "effect"
import { TestClock } from "effect/testing"
import type { WriteCommand } from "../../../src/raftstore/contract/Router.ts"
import { answerOf, localScheduler, type OneStore, put, startOneStore } from "../support/oneStore.ts"
import { bytes } from "../support/values.ts"

const run = (body: () => Generator<Effect.Effect<unknown, never, Scope.Scope>, void, never>) => () =>
  Effect.gen(body).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

const write = (store: OneStore, commands: Array<WriteCommand>, isAllowedOnFullDisk = false) => {
  const { id, regionEpoch } = store.region("a")
  const header = { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
  return Effect.map(answerOf(store.router.writeEffect({ header, commands, isAllowedOnFullDisk })), ({ _tag }) => _tag)
}

const logBytes = ({ raftLog, region }: OneStore): number => {
  const { id } = region("a")
  const { lastIndex, truncated } = raftLog.group(id)!
  if (lastIndex === truncated.index) return 0
  return raftLog.entries(id, truncated.index + 1, lastIndex + 1, 1e9).reduce((sum, { data }) => sum + data.length, 0)
}

const mib = 1024 * 1024

test.each([
  [250, 0, 62.5],
  [100_000, 0, 256],
  [0, 0, 256],
  [250, 200, 200],
  [100_000, 1, 1]
])("a volume of %d MiB with the setting %d has a reserve of %d MiB", (capacity, given, reserve) =>
  run(function* () {
    const disk = { capacityBytes: capacity * mib, availableBytes: reserve * mib }
    const store = yield* startOneStore({
      config: { diskReserveBytes: given * mib },
      engine: (engine) => ({ ...engine, stats: () => ({ ...engine.stats(), ...disk }) })
    })
    yield* store.forMs(300)
    expect(yield* write(store, [put("a")])).toBe("Written")
    disk.availableBytes--
    yield* store.forMs(300)
    expect(yield* write(store, [put("a")])).toBe("DiskFull")
  })()
)

test(
  "a store notices between two heartbeats that its writes have filled a small volume",
  run(function* () {
    const disk = { capacityBytes: 4 * mib, availableBytes: 2 * mib }
    const store = yield* startOneStore({
      config: { storeHeartbeatIntervalMs: 60_000 },
      engine: (engine) => ({ ...engine, stats: () => ({ ...engine.stats(), ...disk }) })
    })
    yield* store.forMs(300)
    const large: WriteCommand = { type: "put", cf: "default", key: bytes("a"), value: new Uint8Array(mib / 5) }
    expect(yield* write(store, [large, large])).toBe("DiskFull")
    disk.availableBytes = mib / 2
    expect([yield* write(store, [large]), yield* write(store, [large])]).toEqual(["Written", "DiskFull"])
  })
)

test(
  "a full disk accepts deletes, and puts again when it has room, also inside the engine's files",
  run(function* () {
    let disk = { availableBytes: 999, reusableBytes: 0 }
    const store = yield* startOneStore({
      config: { diskReserveBytes: 1_000 },
      engine: (engine) => ({ ...engine, stats: () => ({ ...engine.stats(), ...disk }) })
    })
    yield* store.forMs(300)
    const remove: WriteCommand = { type: "delete", cf: "default", key: bytes("a") }
    expect(yield* write(store, [put("a")])).toBe("DiskFull")
    expect(yield* write(store, [remove, put("b")])).toBe("DiskFull")
    expect(yield* write(store, [remove])).toBe("Written")
    expect(yield* write(store, [{ type: "deleteRange", cf: "default", start: bytes("a"), end: bytes("b") }])).toBe(
      "Written"
    )
    expect(yield* write(store, [put("a")], true)).toBe("Written")
    for (const [availableBytes, reusableBytes, answer] of [
      [1_000, 0, "Written"],
      [499, 5_000, "DiskFull"],
      [900, 5_000, "Written"]
    ] as const) {
      disk = { availableBytes, reusableBytes }
      yield* store.forMs(300)
      expect(yield* write(store, [put("a")])).toBe(answer)
    }
  })
)

test(
  "the log of a region that fell idle is truncated, although it has few entries and the last one is the large one",
  run(function* () {
    const store = yield* startOneStore({ config: { logGcIntervalMs: 50 } })
    for (const size of [10, 10, 10, 100_000]) yield* store.write("a", "v".repeat(size))
    expect(logBytes(store)).toBeGreaterThan(100_000)
    yield* store.until("the log is small", () => logBytes(store) < 1_000)
    yield* store.forMs(500)
    const { lastIndex } = store.raftLog.group(store.region("a").id)!
    yield* store.forMs(500)
    expect(store.raftLog.group(store.region("a").id)!.lastIndex).toBe(lastIndex)
  })
)

test(
  "a store that never runs until a round of log GC truncates its log when it stops",
  run(function* () {
    const options = { disk: new MemoryDisk(), cluster: yield* localScheduler, config: { logGcIntervalMs: 3_600_000 } }
    for (let start = 0; start < 3; start++) {
      const store = yield* startOneStore({ ...options, seed: start })
      expect(logBytes(store)).toBeLessThan(1_000)
      if (start > 0)
        expect(store.engine.latest.get("default", bytes("a"))).toEqual(bytes(`${start - 1}`.repeat(50_000)))
      yield* store.write("a", `${start}`.repeat(50_000))
      yield* store.stop
    }
  })
)

test(
  "a store that was killed truncates its log when it starts",
  run(function* () {
    const options = { disk: new MemoryDisk(), cluster: yield* localScheduler, config: { logGcIntervalMs: 3_600_000 } }
    const killed = yield* startOneStore({ ...options, raftLog: (log) => ({ ...log, compact: () => Effect.void }) })
    yield* killed.write("a", "v".repeat(50_000))
    yield* killed.stop
    expect(logBytes(yield* startOneStore({ ...options, seed: 2 }))).toBeLessThan(1_000)
  })
)

test(
  "while space is short, a busy region's log stays within its share of the volume",
  run(function* () {
    const disk = { capacityBytes: 160_000, availableBytes: 1_500 }
    const store = yield* startOneStore({
      config: { diskReserveBytes: 1_000, logGcIntervalMs: 50 },
      engine: (engine) => ({ ...engine, stats: () => ({ ...engine.stats(), ...disk }) })
    })
    for (let writes = 0; writes < 30; writes++) {
      expect(yield* store.write("a", "v".repeat(2_000))).toBe("Written")
      yield* store.forMs(20)
    }
    expect(logBytes(store)).toBeLessThan(20_000)
  })
)
