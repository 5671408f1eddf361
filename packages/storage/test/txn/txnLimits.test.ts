/** The limits of transactional requests and of their replies. */
import { afterEach, expect, test } from "bun:test"
import { kvrpcpb, REPLY_TOO_LARGE, services } from "@reefkv/wire"
import { commandOf } from "../../src/runner/commands.ts"
import { bytes, makeWorld, type World } from "../support/world.ts"

let w: World
afterEach(() => w.close())

const config = { apiVersion: "V1", keyMaxBytes: 1_000, valueMaxBytes: 8_000, replyMaxBytes: 10_000 } as const
const call = (name: keyof typeof services.Tikv.methods, fields: object) => {
  const method = services.Tikv.methods[name]
  return w.call(commandOf(method), method.request.create({ context: w.context(), ...fields }))
}
const put = (key: Uint8Array, valueBytes = 1) => kvrpcpb.Mutation.create({ key, value: new Uint8Array(valueBytes) })
const [a, b] = [bytes("a"), bytes("b")]
const locks = async () => (await call("KvScanLock", { maxVersion: 99n })).locks

test("a value, a primary key, a secondary key or a bound that is too large is refused, and leaves no lock", async () => {
  w = await makeWorld(config)
  const long = new Uint8Array(1_002).fill(1)
  const txn = { startVersion: 1n, startTs: 1n, forUpdateTs: 1n, generation: 1n, primaryLock: a, primaryKey: a }
  for (const [name, fields, what] of [
    ["KvPrewrite", { mutations: [put(a), put(b, 8_001)] }, "value"],
    ["KvFlush", { mutations: [put(a), put(b, 8_001)] }, "value"],
    ["KvPrewrite", { mutations: [put(a)], primaryLock: long }, "key"],
    ["KvPrewrite", { mutations: [put(a)], useAsyncCommit: true, secondaries: [long] }, "key"],
    ["KvFlush", { mutations: [put(a)], primaryKey: long }, "key"],
    ["KvPessimisticLock", { mutations: [put(a)], primaryLock: long }, "key"],
    ["KvDeleteRange", { startKey: long }, "key"],
    ["UnsafeDestroyRange", { startKey: long, endKey: b }, "key"]
  ] as const) {
    const { error, errors } = await call(name, { ...txn, ...fields })
    expect([name, error ?? errors[0]?.abort]).toEqual([name, expect.stringContaining(`max ${what} size exceeded`)])
  }
  expect(await locks()).toEqual([])
})

test("the refusal of a long key keeps its text, and adds TiKV's word KeyTooLarge", async () => {
  w = await makeWorld(config)
  const long = new Uint8Array(1_001).fill(1)
  for (const [name, fields] of [
    ["KvPrewrite", { mutations: [put(long)], primaryLock: a }],
    ["KvPrewrite", { mutations: [put(a)], primaryLock: long }],
    ["KvPessimisticLock", { mutations: [put(long)], primaryLock: a }],
    ["KvGet", { key: long }]
  ] as const) {
    const { error, errors } = await call(name, { startVersion: 1n, forUpdateTs: 1n, version: 1n, ...fields })
    expect((error ?? errors[0]).abort).toBe("max key size exceeded, size: 1001, limit: 1000 (KeyTooLarge)")
  }
})

test("a pessimistic lock whose values do not fit into one reply locks nothing", async () => {
  w = await makeWorld(config)
  await call("KvPrewrite", { mutations: [put(a, 8_000), put(b, 8_000)], primaryLock: a, startVersion: 1n })
  await call("KvCommit", { keys: [a, b], startVersion: 1n, commitVersion: 2n })
  const mutations = [a, b].map((key) => kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key }))
  const lock = { mutations, primaryLock: a, startVersion: 3n, forUpdateTs: 3n, returnValues: true }
  expect((await call("KvPessimisticLock", lock)).regionError?.message).toContain(REPLY_TOO_LARGE)
  expect(await locks()).toEqual([])
})

test("locks count for the size of a reply, and are resolved in batches that fit into a Raft entry", async () => {
  w = await makeWorld(config, { raftEntryMaxBytes: 10_000 })
  const keys = Array.from({ length: 20 }, (_, i) => new Uint8Array(1_000).fill(i + 1))
  for (const key of keys) await call("KvPrewrite", { mutations: [put(key)], primaryLock: keys[0], startVersion: 1n })
  for (const name of ["KvScanLock", "KvScan", "KvBatchGet"] as const) {
    const { regionError } = await call(name, { keys, limit: 100, version: 9n, maxVersion: 9n })
    expect([name, regionError?.message]).toEqual([name, expect.stringContaining(REPLY_TOO_LARGE)])
  }
  expect((await call("KvResolveLock", { startVersion: 1n, commitVersion: 2n })).regionError).toBeUndefined()
  expect(await locks()).toEqual([])
})
