/** The lock that the reruns of one client share after they have lost twice on the key "c", which they only read. */
import { expect, test } from "bun:test"
import { outsideTransaction } from "../../../packages/client/src/txn/attempt/runBody.ts"
import { failure, type Setting, start } from "./setting.ts"

const runMs = 50

/** Changes "c" during the first two runs of all readers that start now. */
const changeTwice = async (t: Setting) => {
  for (const value of ["1", "2"]) {
    await t.pause(value === "1" ? runMs / 2 : runMs)
    await t.rivalPut("c", value)
  }
}
const reading = (t: Setting, written: string, inThirdRun = (_txn): unknown => undefined, options?) => {
  let runs = 0
  return t.client.transactionAsync(async (txn) => {
    await txn.getAsync("c")
    await t.pause(runMs)
    txn.put(written, "new")
    if (++runs === 3) await inThirdRun(txn)
    return runs
  }, options)
}
/** Lets the rival lock "c" just before the first lock request of the readers arrives. */
const lockFirst = (t: Setting, ms: number) => {
  t.network = async (request) => {
    if (request.case === "pessimisticLock") {
      t.network = t.deliver
      await t.rivalLock("c", ms)
    }
    return t.deliver(request)
  }
}

test("the readers take one lock, and the last of them releases it", async () => {
  await using t = await start()
  let writerMs = 0
  const slowly = async () => {
    void t.msOf(() => outsideTransaction(() => t.rivalPut("c", "3"))).then((ms) => (writerMs = ms))
    await t.pause(100)
  }
  const [runs] = await Promise.all([Promise.all([reading(t, "a"), reading(t, "b", slowly)]), changeTwice(t)])
  await t.pause(10)
  expect([runs, t.locked(), t.unlocked()]).toEqual([[3, 3], [["c"]], ["c"]])
  expect(writerMs).toBeWithin(100, 110)
})

test("a reader that takes much longer than before lets the writers in", async () => {
  await using t = await start()
  const write = () => outsideTransaction(() => t.rivalPut("c", "3"))
  const [runs] = await Promise.all([Promise.all([reading(t, "a"), reading(t, "b", write)]), changeTwice(t)])
  expect(runs).toEqual([3, 4])
})

test("a reader that writes the key in its last attempt does not wait for its own share", async () => {
  await using t = await start()
  const call = reading(t, "a", (txn) => txn.put("c", "own"), { attempts: 3 })
  expect(await t.msOf(() => Promise.all([call, changeTwice(t)]))).toBeLessThan(4 * runMs)
  expect(await t.stored("c")).toBe("own")
})

test("the last attempt is protected after a single conflict", async () => {
  await using t = await start()
  const [runs] = await Promise.all([reading(t, "a", undefined, { attempts: 2 }), changeTwice(t)])
  expect([runs, t.locked()]).toEqual([2, [["c"]]])
})

test("a reader runs without the lock rather than wait long for another client that writes nothing", async () => {
  await using t = await start()
  lockFirst(t, 3_000)
  expect(await t.msOf(() => Promise.all([reading(t, "a"), reading(t, "b"), changeTwice(t)]))).toBeLessThan(400)
})

test.each([
  ["takes the lock", 0],
  ["waits for it", 1]
])("the abort of the reader that %s fails only that reader", async (_, aborted) => {
  await using t = await start()
  lockFirst(t, 150)
  const stop = new AbortController()
  void t.pause(2.5 * runMs).then(() => stop.abort())
  const calls = ["a", "b"].map((key, i) =>
    failure(reading(t, key, undefined, i === aborted ? { signal: stop.signal } : {}))
  )
  const [ends] = await Promise.all([Promise.all(calls), changeTwice(t)])
  expect([ends[aborted].reason, ends[1 - aborted]]).toEqual(["closed", 3])
  expect(await t.msOf(() => t.rivalPut("c"))).toBeLessThan(10)
})

test.each(["times out", "is aborted"])("last attempts get the lock if the reader that takes it %s", async (how) => {
  await using t = await start()
  const stop = new AbortController()
  void t.pause(2 * runMs).then(() => stop.abort())
  const limit = how === "times out" ? { timeoutMs: 5 * runMs } : { signal: stop.signal }
  const first = failure(reading(t, "a", undefined, { attempts: 2, ...limit }))
  const others = ["b", "d"].map((key) => failure(reading(t, key, undefined, { attempts: 2 })))
  await t.pause(runMs / 2)
  await t.rivalPut("c", "1")
  await t.rival.transactionAsync(async (txn) => {
    await t.run(txn.lock(["c"]))
    await first
    await t.pause(runMs / 2)
    txn.put("c", "2")
  })
  expect(await Promise.all(others)).toEqual([2, 2])
  expect(await t.msOf(() => t.rivalPut("c"))).toBeLessThan(10)
})

test("a reader that comes late takes a lock of its own, so that the writers get their turn", async () => {
  await using t = await start()
  t.network = async (request) => {
    if (request.case === "prewrite" && t.locked().length === 1) await t.pause(500)
    return t.deliver(request)
  }
  const late = async (txn) => {
    await txn.getAsync("c")
    await t.pause(8 * runMs)
    await t.run(txn.lock(["b"]))
  }
  await Promise.all([reading(t, "a"), t.client.transactionAsync(late, { attempts: 2 }), changeTwice(t)])
  const ofRead = t.requests("pessimisticLock").filter(({ mutations }) => t.decoded(mutations[0].key) === "c")
  expect(new Set(ofRead.map(({ startVersion }) => startVersion)).size).toBe(2)
})
