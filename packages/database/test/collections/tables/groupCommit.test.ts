/** The option `groupCommit`. The simulator's workload `hot-rows` covers faults. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { AsyncLocalStorage } from "node:async_hooks"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, type Database, KvError } from "../../../../reefkv/src/index.ts"
import { followersMax, followersMsMax } from "../../../src/collections/writes/groupCommit.ts"

const value = z.object({ n: z.number().min(0), name: z.string().optional() })
const itemsWith = (options = {}) =>
  collection("items", { key: [Number], value, unique: ["name"], index: ["n"], groupCommit: true, ...options })
const items = itemsWith()
const plus = (amount: number) => (row) => ({ ...row, n: row.n + amount })
const outcomes = (calls: ReadonlyArray<Promise<unknown>>) =>
  Promise.all(calls.map((call) => call.then((row) => row?.n ?? row).catch((error) => error.reason ?? error.message)))
const adding = (count: number, table = db.in(items)) => Array.from({ length: count }, () => table.update(1, plus(1)))
const fail = (reason: KvError["reason"]) => Promise.reject(new KvError({ reason, message: "planted" }))

let world: VirtualStore
let db: Database
let commits: number
/** Each runs once, between the function of a transaction and its commit. */
let beforeCommit: Array<() => Promise<unknown>>
beforeEach(async () => {
  world = await virtualStore()
  beforeCommit = []
  const transaction = async (body, options) => {
    const result = await world.store.transaction(async (txn) => {
      const returned = await body(txn)
      await beforeCommit.shift()?.()
      return returned
    }, options)
    commits++
    return result
  }
  db = world.process({ leaseMs: 60_000 }, { transaction })
  await db.in(items).put(1, { n: 0 })
  await db.in(items).put(2, { n: 0, name: "used" })
  await world.clock.pause(10)
  commits = 0
})
afterEach(() => world.close())

test("waiting updates share a commit in their order, up to a bound", async () => {
  const count = followersMax + 10
  expect(await outcomes(adding(count))).toEqual(Array.from({ length: count }, (_, i) => i + 1))
  expect(commits).toBe(2)
})

test("without the option each update has its own commit", async () => {
  expect(await outcomes(adding(3, db.in(itemsWith({ groupCommit: undefined }))))).toEqual([1, 2, 3])
  expect(commits).toBe(3)
  expect(() => itemsWith({ groupCommit: "yes" })).toThrow("groupCommit must be true or false")
})

test("each call has its own checks and error, and a failed one leaves no trace", async () => {
  const table = db.in(items)
  const calls = [
    table.update(1, plus(1)),
    table.update(1, plus(-2)),
    table.patch(1, { n: 50, name: "used" }),
    table.update(1, (row) => {
      row.n = 70
      throw new Error("own")
    }),
    table.patch(1, { name: "first" }),
    table.upsert(1, (row) => ({ n: row.n + 1, name: "last" }))
  ]
  expect(await outcomes(calls)).toEqual([1, "invalid-value", "taken", "own", 1, 2])
  expect(commits).toBe(1)
  expect(await table.listBy("n").keys()).toEqual([[2], [1]])
  expect(await table.getBy("name", "first")).toBeUndefined()
  expect(await table.getBy("name", "last")).toEqual([[1], { n: 2, name: "last" }])
})

test("onWrite runs for each call, in the context of its caller, also after a conflict", async () => {
  const user = new AsyncLocalStorage<string>()
  const table = db.in(itemsWith({ onWrite: (row, stored) => ({ ...row, name: `${stored.name}${user.getStore()}` }) }))
  const other = world.process().in(items)
  beforeCommit.push(() => other.put(1, { n: 10, name: "-" }))
  expect(await outcomes([..."abc"].map((name) => user.run(name, () => table.update(1, plus(1)))))).toEqual([11, 12, 13])
  expect(await table.get(1)).toEqual({ n: 13, name: "-abc" })
})

test("no update overtakes another kind of write", async () => {
  const table = db.in(items)
  const calls = [
    ...adding(2),
    table.put(1, { n: 10 }),
    ...adding(2),
    table.list().update(plus(100)),
    ...adding(2),
    table.clear(),
    ...adding(1)
  ]
  expect(await outcomes(calls)).toEqual([1, 2, undefined, 11, 12, 2, 113, 114, 2, undefined])
})

test("no call ends before the commit, not even with an error", async () => {
  beforeCommit.push(() => world.clock.pause(500))
  const startMs = world.clock.nowMs()
  const calls = [...adding(2), db.in(items).update(1, plus(-9))]
  await Promise.race(calls.map((call) => Promise.allSettled([call])))
  expect(world.clock.nowMs() - startMs).toBeGreaterThanOrEqual(500)
})

test.each([
  ["undetermined", ["undetermined", "undetermined", "undetermined"]],
  ["deadline", ["deadline", 1, 2]],
  ["refused", [1, 2, 3]]
])("a shared commit that fails as %s gives %j", async (reason, expected) => {
  beforeCommit.push(() => fail(reason))
  expect(await outcomes(adding(3))).toEqual(expected)
})

test("a schema that does not answer costs only its own call the timeout", async () => {
  const table = db.in(itemsWith({ value: value.refine(async ({ n }) => n !== 3 || new Promise(() => {})) }))
  const startMs = world.clock.nowMs()
  const calls = adding(3, table)
  expect(await outcomes(calls.slice(0, 2))).toEqual([1, 2])
  expect(world.clock.nowMs() - startMs).toBeLessThan(2 * followersMsMax)
  await world.clock.pause(1_000)
  expect(await outcomes([...calls, table.update(1, plus(5))])).toEqual([1, 2, "deadline", 7])
})

test("a slow call that was left out of a commit writes nothing into it", async () => {
  const slow = value.refine(async ({ n }) => n !== 2 || world.clock.pause(2 * followersMsMax).then(() => true))
  beforeCommit.push(() => world.clock.pause(500))
  expect(await outcomes(adding(3, db.in(itemsWith({ value: slow }))))).toEqual([1, 2, 3])
})

test("a snapshot sees no later update, and close waits for all of them", async () => {
  const [earlier, snapshot, later] = [adding(1), db.snapshot(), adding(2)]
  const seen = snapshot.in(items).get(1)
  await db.close()
  expect(await world.process().in(items).get(1)).toEqual({ n: 3 })
  expect(await outcomes([...earlier, ...later])).toEqual([1, 2, 3])
  expect((await seen).n).toBeLessThanOrEqual(1)
})

test("a call that is left out after a conflict does not keep the result of the first run", async () => {
  const slow = value.refine(async ({ n }) => n !== 12 || world.clock.pause(2 * followersMsMax).then(() => true))
  const other = world.process().in(items)
  beforeCommit.push(() => other.put(1, { n: 10 }))
  expect(await outcomes(adding(3, db.in(itemsWith({ value: slow }))))).toEqual([11, 12, 13])
})

test("calls with another definition, which can have other indexes, have a commit of their own", async () => {
  expect(await outcomes([...adding(2), ...adding(2, db.in(itemsWith()))])).toEqual([1, 2, 3, 4])
  expect(commits).toBe(2)
})
