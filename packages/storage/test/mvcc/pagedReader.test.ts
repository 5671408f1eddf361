/** Reads of many keys from pages: the same versions as by seeks, with few calls of the engine. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { appendTimestamp, kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { mvccKey } from "../../src/mvcc/MvccKey.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { readerOfKeys } from "../../src/mvcc/PagedReader.ts"
import { TxnMemory } from "../../src/mvcc/TxnMemory.ts"
import { encodeWrite } from "../../src/mvcc/WriteRecord.ts"
import { kvBatchGet } from "../../src/txn/batchGet.ts"
import { bytes } from "../support/world.ts"

const keyOf = (i) => mvccKey(bytes(`k${String(i).padStart(5, "0")}`))
const numbers = (length) => Array.from({ length }, (_, i) => i)

/** `versions[i]`: the types of the records of key i, committed at 2, 4, 6 and so on. */
const viewOf = (versions) => {
  const engine = makeMemoryEngine({ disk: new MemoryDisk() })
  const batch = new WriteBatch()
  for (const [i, types] of versions.entries()) {
    for (const [n, type] of types.entries()) {
      const record = { type, startTs: BigInt(2 * n + 1), shortValue: type === "put" ? bytes(`${i}/${n}`) : undefined }
      batch.put("write", appendTimestamp(keyOf(i).stored, BigInt(2 * n + 2)), encodeWrite(record))
    }
  }
  Effect.runSync(engine.write(batch, { sync: false }))
  const view = {
    calls: 0,
    rows: 0,
    get: (cf, key) => engine.latest.get(cf, key),
    scan: (cf, options, visit) => {
      view.calls++
      engine.latest.scan(cf, options, (key, value) => {
        view.rows++
        return visit(key, value)
      })
    }
  }
  return view
}

const readAll = (reader, keys, ts) => keys.map((key) => reader.newestChange(key, ts))

test("pages give the versions that seeks give, for keys in any order, absent and repeated ones", async () => {
  const type = fc.constantFrom("put", "put", "delete", "lock", "rollback")
  const types = fc.oneof(
    { weight: 20, arbitrary: fc.array(type, { maxLength: 3 }) },
    { weight: 1, arbitrary: fc.array(type, { minLength: 20, maxLength: 40 }) }
  )
  const property = fc.property(
    fc.array(types, { minLength: 100, maxLength: 150 }),
    fc.array(fc.nat(160), { minLength: 64, maxLength: 200, size: "max" }),
    fc.nat(3),
    fc.bigInt(0n, 9n),
    (versions, asked, order, ts) => {
      const view = viewOf(versions)
      const keys = (order === 0 ? asked : asked.toSorted((a, b) => a - b)).map(keyOf)
      expect(readAll(readerOfKeys(view, keys), keys, ts)).toEqual(readAll(new MvccReader(view), keys, ts))
    }
  )
  await fc.assert(property, { numRuns: ciOrHunt(25, 100) })
})

const costOf = (step) => {
  const view = viewOf(numbers(1_000 * step).map(() => ["put"]))
  const keys = numbers(1_000).map((i) => keyOf(i * step))
  expect(readAll(readerOfKeys(view, keys), keys, 2n)).not.toContain(undefined)
  return view
}

test("a thousand neighbours take a few calls", () => {
  expect(costOf(1).calls).toBeLessThan(10)
})

test("KvBatchGet reads a thousand neighbours in a few calls", () => {
  const view = viewOf(numbers(1_000).map(() => ["put"]))
  const request = kvrpcpb.BatchGetRequest.create({ keys: numbers(1_000).map((i) => keyOf(i).user), version: 2n })
  const env = { config: { ...defaultStorageConfig, apiVersion: "V1" }, txnMemory: new TxnMemory(false) }
  expect(kvBatchGet.plan(request, env).reply(view).pairs).toHaveLength(1_000)
  expect(view.calls).toBeLessThan(10)
})

test("a thousand keys that lie far apart take few more rows than that", () => {
  expect(costOf(20).rows).toBeLessThan(1_200)
})
