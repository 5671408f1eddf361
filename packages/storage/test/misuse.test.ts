/**
 * Requests that no correct client sends. A client with rights for one key can send them, so they must not end the process, and must not
 * leave a version without its value: the store would take that for damage, and halt the replica.
 */
import { expect, test } from "bun:test"
import type { ReadView } from "@reefkv/engine"
import { kvrpcpb } from "@reefkv/wire"
import { Effect, Logger } from "effect"
import type { Plan } from "../src/command/Command.ts"
import { rawBatchGet } from "../src/raw/batchGet.ts"
import { rawScan } from "../src/raw/scan.ts"
import { kvResolveLock } from "../src/txn/resolveLock.ts"
import { garbageOf } from "./support/garbage.ts"
import { makeTxnWorld } from "./support/txns.ts"
import { bytes, makeWorld, putAll } from "./support/world.ts"

/** Such values are stored apart from their versions. */
const long = "long ".repeat(100)

test("the rollback of a lock that was written again after its commit is refused", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(5, { a: "1" })
  await w.commit(5, 6, ["a"])
  await w.prewrite(5, { a: "1" }, { skipConstraintCheck: true })
  expect((await w.rollback(5, ["a"])).error?.abort).toBe("transaction 5 has committed at 6")
  await w.commit(5, 6, ["a"])
  expect(await w.get("a", 9)).toBe("1")
  await w.close()
})

test("a lock with a long value cannot be resolved as committed before its start", async () => {
  const w = await makeTxnWorld()
  await w.prewrite(5, { a: long })
  const request = { context: w.context(), keys: [bytes("a")], startVersion: 5n, commitVersion: 2n }
  const { error } = await w.call(kvResolveLock, kvrpcpb.ResolveLockRequest.create(request))
  // The rollback would not find such a commit, and would delete its value.
  await w.prewrite(5, { a: long })
  await w.rollback(5, ["a"])
  expect(error?.abort).toBe("transaction 5 cannot have committed at 2, before its start")
  expect(await w.get("a", 9)).toBeUndefined()
  await w.close()
})

test("a transaction cannot commit a long value twice, because GC of the first version would delete the value of the second", async () => {
  const repetitions = [{ skipConstraintCheck: true }, { forUpdateTs: 7n }]
  for (const repetition of repetitions) {
    const w = await makeTxnWorld()
    await w.prewrite(5, { a: long })
    await w.commit(5, 6, ["a"])
    expect((await w.prewrite(5, { a: long }, repetition)).errors).toEqual([])
    await w.commit(5, 8, ["a"])
    expect(garbageOf(w.engine.latest, 9n).writes.length).toBe(0)
    expect(await w.get("a", 9)).toBe(long)
    await w.close()
  }
})

test("a bug in a later slice of a read, or in work of the store, is named in the reply and logged", async () => {
  const logged: Array<string> = []
  const logger = Logger.make(({ message }) => void logged.push(String(message)))
  const world = await makeWorld({ scanSliceEntries: 1 }, { logger })
  let slices = 0
  const step = (): number => {
    if (++slices > 1) throw new Error("planted")
    return 1
  }
  const reply = () => kvrpcpb.RawScanResponse.create()
  const walk = () => ({ over: false, refusal: undefined, step })
  const plans: ReadonlyArray<Plan<kvrpcpb.RawScanResponse>> = [
    { type: "walk", ranges: [{ start: bytes("a"), end: bytes("b") }], reverse: false, walk, reply },
    { type: "store", run: () => Effect.die(new Error("planted")) }
  ]
  for (const plan of plans) {
    const request = kvrpcpb.RawScanRequest.create({ context: world.context() })
    const { regionError } = await world.call({ ...rawScan, plan: () => plan }, request)
    expect(regionError?.message).toBe("internal error of the store: Error: planted")
  }
  await world.close()
  expect(logged).toEqual(["internal error in a request", "internal error in a request"])
})

test("a raw batch get stops reading values when its reply is full", async () => {
  const world = await makeWorld({ replyMaxBytes: 1_000 })
  await putAll(world, [["a", long]])
  let valuesRead = 0
  const plan: typeof rawBatchGet.plan = (request, env) => {
    const planned = rawBatchGet.plan(request, env)
    if (planned.type !== "read") return planned
    const counting = (view: ReadView): ReadView => ({
      get: (cf, key) => view.get(cf, key),
      scan: (cf, options, visit) => view.scan(cf, options, visit),
      getMany: (cf, keys) => {
        valuesRead += keys.length
        return view.getMany(cf, keys)
      }
    })
    return { ...planned, reply: (view: ReadView) => planned.reply(counting(view)) }
  }
  const keys = Array.from({ length: 5_000 }, () => bytes("a"))
  const request = kvrpcpb.RawBatchGetRequest.create({ context: world.context(), keys })
  const { regionError } = await world.call({ ...rawBatchGet, plan }, request)
  expect(regionError?.message).toContain("ask for fewer pairs at once")
  expect(valuesRead).toBeLessThan(100)
  await world.close()
})
