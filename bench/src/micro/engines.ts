/** Benchmarks of one engine with the operations of a store: 256-byte values, keys of equal length, in random order. */
import assert from "node:assert/strict"
import { join } from "node:path"
import {
  Engine,
  type EngineFactory,
  type EngineService,
  type KeyRange,
  RaftLog,
  type RaftLogService,
  verifyRows,
  WriteBatch
} from "@reefkv/engine"
import { Clock, Context, Effect, Exit, Layer, Scope } from "effect"
import { splitCheck } from "../../../packages/core/src/raftstore/workers/splitCheck.ts"
import { keyOf, randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { sized } from "../tiny.ts"
import { drive } from "./run.ts"
import { keep, type Micro, type Suite } from "./Suite.ts"

const keys = sized(50_000, 1_000)
const valueBytes = 256
/** About 64 MiB, a typical amount for the split check of a large region. */
const regionKeys = sized(230_000, 900)
/** In a tiny run, limits shrink with the data. */
const mib = sized(1024 * 1024, 4096)
const everything: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) }

const filledValue = randomBytes(seededRandom(seedDefault + 1), valueBytes)

export const openStore = async (factory: EngineFactory, directory: string, cacheBytes?: number) => {
  const scope = Effect.runSync(Scope.make())
  const files = cacheBytes === undefined ? { directory } : { directory, cacheBytes }
  const store = await Effect.runPromise(Layer.buildWithScope(factory.layer(files), scope))
  const close = (): Promise<void> => Effect.runPromise(Scope.close(scope, Exit.void))
  return { engine: Context.get(store, Engine), raftLog: Context.get(store, RaftLog), close }
}

export const engineSuite = async (factory: EngineFactory, directory: string): Promise<Suite> => {
  const { close, engine, raftLog } = await openStore(factory, directory)
  return { benches: [...engineBenches(engine), ...logBenches(raftLog)], prepare: () => fill(engine, keys), close }
}

const fill = async (engine: EngineService, count: number): Promise<void> => {
  for (let start = 0; start < count; start += 1_000) {
    const batch = new WriteBatch()
    for (let i = start; i < Math.min(count, start + 1_000); i++) batch.put("default", keyOf(i), filledValue)
    await drive(engine.write(batch, { sync: false }))
  }
}

export const assertBytes = (found: unknown, expected: Uint8Array): void =>
  assert.ok(found instanceof Uint8Array && Buffer.compare(found, expected) === 0, "a value is not the written one")

const assertPositive = (count: unknown): void => assert.ok(Number(count) > 0, `expected more than 0, found ${count}`)

const engineBenches = (engine: EngineService): ReadonlyArray<Micro> => {
  const random = seededRandom(seedDefault)
  const names = Array.from({ length: keys }, (_, i) => keyOf(i))
  const stored = names.map(() => filledValue)
  /** The number of the key that was drawn last. */
  let last = 0
  const key = (below = keys): Uint8Array => {
    last = Math.floor(random() * below)
    return names[last]!
  }
  const range = (count: number): KeyRange => ({ start: key(keys - count), end: names[last + count]! })
  const checkRead = (found: unknown): void => assertBytes(found, stored[last]!)
  const checkWrite = (): void => checkRead(engine.latest.get("default", names[last]!))
  const put = (items: number): Micro => {
    const value = randomBytes(random, valueBytes)
    const run = () => {
      const batch = new WriteBatch()
      for (let i = 0; i < items; i++) {
        batch.put("default", key(), value)
        stored[last] = value
      }
      return drive(engine.write(batch, { sync: false }))
    }
    return {
      name: `engine put, batches of ${items}`,
      label: `put, batches of ${items}`,
      items,
      unit: "put",
      waitsForDisk: true,
      run,
      check: checkWrite
    }
  }
  return [
    put(1),
    put(64),
    {
      name: "engine get of the latest state",
      label: "get",
      items: 64,
      unit: "get",
      run: () => {
        for (let i = 0; i < 64; i++) keep(engine.latest.get("default", key()))
      },
      check: checkRead
    },
    {
      name: "engine getMany of 64",
      label: "getMany of 64",
      items: 64,
      unit: "get",
      run: () => {
        const wanted = Array.from({ length: 64 }, () => key())
        keep(engine.latest.getMany("default", wanted)[63])
      },
      check: checkRead
    },
    {
      name: "engine scan of 100",
      label: "scan of 100",
      items: 100,
      unit: "entry",
      run: () => {
        let bytes = 0
        engine.latest.scan("default", { ...range(100), limit: 100 }, (_, found) => {
          bytes += found.length
        })
        keep(bytes)
      },
      check: (bytes) => assert.equal(bytes, 100 * valueBytes)
    },
    {
      name: "engine snapshot, one get",
      label: "snapshot, one get",
      items: 1,
      unit: "snapshot",
      run: () => drive(Effect.scoped(Effect.map(engine.snapshot, (view) => keep(view.get("default", key()))))),
      check: checkRead
    },
    {
      name: "engine range delete of 100, put back",
      label: "delete range, put back",
      items: 100,
      unit: "entry",
      waitsForDisk: true,
      run: () => {
        const { end, start } = range(100)
        const batch = new WriteBatch()
        batch.deleteRange("default", start, end)
        for (let i = last; i < last + 100; i++) batch.put("default", names[i]!, stored[i]!)
        return drive(engine.write(batch, { sync: false }))
      },
      check: checkWrite
    },
    {
      name: "engine approximateSize of a tenth",
      label: "size estimate, per call",
      items: 1,
      unit: "call",
      run: () => keep(engine.approximateSize(range(keys / 10))),
      // An estimate from samples can miss a small range.
      check: () => assertPositive(engine.approximateSize(everything).bytes)
    }
  ]
}

/** A group's log is compacted at this many entries, so that a long run does not use more and more memory. */
const compactEvery = 4_096

const logBenches = (raftLog: RaftLogService): ReadonlyArray<Micro> => {
  const data = randomBytes(seededRandom(seedDefault), valueBytes)
  const last = new Map<number, number>()
  const append = (firstGroup: number, groups: number, entriesEach: number) => async () => {
    const appends = []
    const marks = []
    for (let g = 0; g < groups; g++) {
      const groupId = firstGroup + g
      const from = (last.get(groupId) ?? 0) + 1
      const entries = Array.from({ length: entriesEach }, (_, i) => ({ index: from + i, term: 1, kind: 0, data }))
      appends.push({ groupId, entries })
      const to = from + entriesEach - 1
      last.set(groupId, to)
      if (Math.floor(to / compactEvery) !== Math.floor((from - 1) / compactEvery)) {
        marks.push({ groupId, mark: { index: from - 1, term: 1 } })
      }
    }
    await drive(raftLog.append(appends))
    if (marks.length > 0) await drive(raftLog.compact(marks.filter(({ mark }) => mark.index > 0)))
  }
  const check = (): void => {
    for (const [groupId, index] of last) assertBytes(raftLog.entries(groupId, index, index + 1, mib)[0]?.data, data)
  }
  const common = { unit: "entry", waitsForDisk: true, check }
  return [
    { name: "raft log append, 1 entry", label: "log append of 1", items: 1, ...common, run: append(1, 1, 1) },
    {
      name: "raft log append, 64 entries of a group",
      label: "log append of 64",
      items: 64,
      ...common,
      run: append(2, 1, 64)
    },
    {
      name: "raft log append, an entry of 64 groups",
      label: "log append, 64 groups",
      items: 64,
      ...common,
      run: append(1_000, 64, 1)
    }
  ]
}

/** A store sleeps between the slices of a long scan, to leave time for requests. Here the scan only yields. */
const withoutPauses = <A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Clock.clockWith((clock) => {
    const sleepless: Clock.Clock = Object.create(clock, { sleep: { value: () => Effect.yieldNow } })
    return Effect.provideService(effect, Clock.Clock, sleepless)
  })

/** The split check and the check of the digests, each on a separate store because they need much data. */
export const splitCheckSuite = async (factory: EngineFactory, directory: string): Promise<Suite> => {
  const { close, engine } = await openStore(factory, directory)
  const task = { regionId: 1, range: everything, epoch: { confVer: 1, version: 1 }, policy: "size" } as const
  const limits = {
    regionMaxBytes: 48 * mib,
    regionSplitBytes: 32 * mib,
    regionMaxKeys: 1_440_000,
    regionSplitKeys: 960_000,
    batchSplitLimit: 10,
    scanSliceEntries: 512
  }
  const bench: Micro = {
    name: "split check of a region of 64 MiB",
    label: "split check of 64 MiB",
    items: regionKeys,
    unit: "entry",
    // Revision 1 includes the pauses.
    revision: 2,
    run: async () => keep((await Effect.runPromise(withoutPauses(splitCheck(engine, task, limits)))).splitKeys.length),
    check: assertPositive
  }
  const digests = engine.digests === undefined ? undefined : digestCheck(factory, join(directory, "digests"))
  return {
    benches: [bench, ...(digests?.benches ?? [])],
    prepare: () => fill(engine, regionKeys),
    close: async () => {
      await digests?.close()
      await close()
    }
  }
}

/**
 * The comparison of all rows with their digests. The data is like that of a collection with three indexes:
 * each value has four short rows beside it, and the keys are written in scattered order. The item is a megabyte of keys and values.
 */
const digestCheck = (factory: EngineFactory, directory: string): Suite => {
  let store: Awaited<ReturnType<typeof openStore>> | undefined
  const [values, shortRows, shortValue] = [sized(150_000, 1_000), 4, filledValue.subarray(0, 48)]
  const bytesPerValue = keyOf(0).length * (1 + shortRows) + valueBytes + shortRows * shortValue.length
  const bench: Micro = {
    name: "check of the digests",
    label: "check digests, per MB",
    items: (values * bytesPerValue) / 1e6,
    unit: "MB",
    run: async () => keep(await Effect.runPromise(verifyRows(store!.engine))),
    check: (found) => assert.deepEqual(found, [])
  }
  const prepare = async (): Promise<void> => {
    store = await openStore(factory, directory)
    for (let start = 0; start < values; start += 1_000) {
      const batch = new WriteBatch()
      for (let i = start; i < start + 1_000; i++) {
        // A prime factor makes this a permutation.
        const scattered = (i * 7_919) % values
        batch.put("default", keyOf(scattered), filledValue)
        for (let row = 0; row < shortRows; row++) batch.put("write", keyOf(row * values + scattered), shortValue)
      }
      await drive(store.engine.write(batch, { sync: false }))
    }
    // The check reads only the files, and the close writes the memtables to them.
    await store.close()
    store = await openStore(factory, directory)
  }
  return { benches: [{ ...bench, prepare }], close: async () => store?.close() }
}
