/** The first scan of a change feed finds each later commit once, although it skips blocks of the SQLite engine. */
import { afterEach, expect, test } from "bun:test"
import { LayeredView, MemTable, type ReadView, type WriteOp } from "@reefkv/engine"
import { encodeMemcomparable, encodeVersionedKey, timestampOf } from "@reefkv/wire"
import { blockLimits } from "../../packages/engine-sqlite/src/blocks/Block.ts"
import { bytes, none, randomOf, readerOf, Trees, text, times } from "../../packages/engine-sqlite/test/blocks/trees.ts"
import { ChangeScan } from "../../packages/storage/src/feed/ChangeScan.ts"
import { encodeLock } from "../../packages/storage/src/mvcc/LockRecord.ts"
import { encodeWrite } from "../../packages/storage/src/mvcc/WriteRecord.ts"
import { seedRange } from "../../scripts/testSeed.ts"

const usualLimits = { ...blockLimits }
afterEach(() => Object.assign(blockLimits, usualLimits))

const keys = 600
const keyOf = (i: number) => bytes(`k${1_000 + i}`)
const types = ["put", "put", "delete", "lock", "rollback"] as const
const lock = {
  type: "put",
  primary: keyOf(0),
  startTs: 1n,
  ttlMs: 1,
  shortValue: none,
  forUpdateTs: 0n,
  txnSize: 0n,
  minCommitTs: 0n
}

test.each(seedRange(12, { fixed: 3 }))("a scan finds the locks, and the commits of a model (seed %d)", (seed) => {
  const random = randomOf(seed)
  Object.assign(blockLimits, { bytes: 300, valueBytes: 40 })
  const trees = new Trees("write")
  // Like real timestamps, these are too large for a double. Each version has its own, which identifies it.
  const firstTs = 1n << 59n
  let ts = firstTs
  const version = (i: number) => {
    const record = { type: types[random(types.length)], startTs: ts++, shortValue: new Uint8Array(random(50)) }
    return trees.put(text(encodeVersionedKey(keyOf(i), ts)), text(encodeWrite(record)))
  }
  const scattered = (size: number) => times(size, () => version(random(3) === 0 ? 300 : random(keys)))
  trees.write(times(keys, version))
  ts += 1_000n
  trees.write(scattered(60))
  const stored = [...trees.model.keys()]
  const ops = [...scattered(20), ...times(40, () => trees.delete(stored[random(stored.length)]))]
  trees.note(ops)
  const memtable = new MemTable()
  memtable.write(ops as Array<WriteOp>)
  memtable.write([{ type: "put", cf: "lock", key: encodeMemcomparable(keyOf(200)), value: encodeLock(lock) }])
  const view = new LayeredView(() => [memtable.families], readerOf(trees.table))
  const ignoringOption: ReadView = Object.assign(Object.create(view), {
    countLive: (options) => view.countLive({ ...options, stopsAtNewer: false })
  })

  for (let i = 0; i < 40; i++) {
    const sinceTs = i === 0 ? firstTs : ts - BigInt(random(90))
    const start = encodeMemcomparable(keyOf(random(200)))
    const end = random(3) === 0 ? none : encodeMemcomparable(keyOf(201 + random(keys)))
    const scan = new ChangeScan({ start, end }, sinceTs, { commitsOnly: false, oldValues: false })
    const entries = [1, 5, 60][random(3)]
    const rows = []
    for (let steps = 0; !scan.over && steps < 2_000; steps++)
      rows.push(...scan.step(i % 4 === 3 ? ignoringOption : view, entries))
    const commits = trees
      .between(text(start), text(end))
      .filter(([, record]) => /^[PD]/.test(record))
      .map(([key]) => timestampOf(bytes(key)))
      .filter((commitTs) => commitTs > sinceTs)
    expect(scan.over).toBe(true)
    // The lock comes first, and has no commit timestamp.
    expect(rows.map(({ commitTs }) => commitTs)).toEqual([0n, ...commits])
  }
})
