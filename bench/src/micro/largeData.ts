/**
 * Reads and writes on data that is five times as large as the engine's caches and memtables together. The files still fit into the
 * operating system's cache, so a read measures the engine's work for a cache miss, and not the latency of the disk.
 */
import assert from "node:assert/strict"
import { readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { setImmediate } from "node:timers/promises"
import { type EngineFactory, WriteBatch } from "@reefkv/engine"
import { countWrittenBytes } from "../process/procfs.ts"
import { keyOf, randomBytes, scattered, seedDefault, seededRandom } from "../process/seeded.ts"
import { sized } from "../tiny.ts"
import { assertBytes, openStore } from "./engines.ts"
import { drive } from "./run.ts"
import { type Footprint, keep, type Micro, type Suite } from "./Suite.ts"

const cacheBytes = 8 * 1024 * 1024
const keys = sized(160_000, 640)
const valueBytes = 256
const rowBytes = keyOf(0).length + valueBytes
const batchSize = 64
/** More than a memtable holds, so that each sample includes a flush. */
const putsPerSample = keys / 10
/** Enough that equal values seldom meet in a block that an engine compresses. */
const distinctValues = sized(8_192, 64)

export const largeDataSuite = async (factory: EngineFactory, directory: string): Promise<Suite> => {
  const random = seededRandom(seedDefault)
  const names: Array<Uint8Array> = []
  const values: Array<Uint8Array> = []
  const stored: Array<Uint8Array> = []
  let store: Awaited<ReturnType<typeof openStore>> | undefined
  /** The number of the key that was used last. */
  let last = 0
  let puts = 0
  let putsBefore = 0
  let writtenBytes = countWrittenBytes()

  const draw = (below = keys): number => {
    last = Math.floor(random() * below)
    return last
  }
  const write = async (count: number, next: () => number): Promise<void> => {
    const { engine } = store!
    for (let done = 0; done < count; done += batchSize) {
      const batch = new WriteBatch()
      for (let i = 0; i < batchSize; i++) {
        const index = next()
        stored[index] = values[scattered(puts++) % distinctValues]!
        batch.put("default", names[index]!, stored[index])
      }
      await drive(engine.write(batch, { sync: false }))
      // As in a store, the engine can receive the results of its threads between two batches.
      await setImmediate()
    }
    await drive(engine.sync)
  }
  const close = async (): Promise<void> => {
    await store?.close()
    store = undefined
  }
  const prepare = async (): Promise<void> => {
    for (let i = 0; i < distinctValues; i++) {
      // The second half is zeros, so that an engine which compresses can save half of the space.
      const value = new Uint8Array(valueBytes)
      value.set(randomBytes(random, valueBytes / 2))
      values.push(value)
    }
    for (let i = 0; i < keys; i++) {
      names.push(keyOf(i))
      stored.push(values[0]!)
    }
    store = await openStore(factory, directory, cacheBytes)
    // A prime factor makes this a permutation.
    await write(keys, () => (puts * 7_919) % keys)
    if (!factory.durable) return
    // The reads start with empty caches and memtables.
    await close()
    store = await openStore(factory, directory, cacheBytes)
  }
  const footprint = async (): Promise<Footprint> => {
    // The close writes what the engine has put off.
    await close()
    return {
      cacheBytes,
      dataBytes: keys * rowBytes,
      diskBytes: allocatedBytes(directory),
      putBytes: (puts - putsBefore) * rowBytes,
      writtenBytes: factory.durable ? writtenBytes() : 0
    }
  }

  const benches: ReadonlyArray<Micro> = [
    {
      name: "large data: get",
      items: 64,
      unit: "get",
      run: () => {
        for (let i = 0; i < 64; i++) keep(store!.engine.latest.get("default", names[draw()]!))
      },
      check: (found) => assertBytes(found, stored[last]!)
    },
    {
      name: "large data: scan of 100",
      items: 100,
      unit: "entry",
      run: () => {
        const range = { start: names[draw(keys - 100)]!, end: names[last + 100]!, limit: 100 }
        let bytes = 0
        store!.engine.latest.scan("default", range, (_, found) => {
          bytes += found.length
        })
        keep(bytes)
      },
      check: (bytes) => assert.equal(bytes, 100 * valueBytes)
    },
    // This row is the last one, because `footprint` closes the store.
    {
      name: "large data: sustained writes",
      items: putsPerSample,
      unit: "put",
      waitsForDisk: true,
      prepare: async () => {
        putsBefore = puts
        writtenBytes = countWrittenBytes()
      },
      run: () => write(putsPerSample, draw),
      check: () => assertBytes(store!.engine.latest.get("default", names[last]!), stored[last]!),
      footprint
    }
  ]
  return { benches, prepare, close }
}

/** Counts blocks instead of lengths, because some engines create large sparse files. Windows reports no blocks. */
const allocatedBytes = (directory: string): number =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => statSync(join(entry.parentPath, entry.name)))
    .reduce((sum, { blocks, size }) => sum + (process.platform === "win32" ? size : blocks * 512), 0)
