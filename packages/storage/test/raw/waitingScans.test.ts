/** Long scans that find no free slot. The store has one slot, and reads two entries in each event-loop tick. */
import { afterEach, expect, test } from "bun:test"
import { kvrpcpb, ReplyMemory } from "@reefkv/wire"
import { Clock, Effect, Exit, Scope } from "effect"
import { TestClock } from "effect/testing"
import { rawScan } from "../../src/raw/scan.ts"
import { cancelScanWaits, scanCaller, scanWaitersMax, scanWaitMsMax } from "../../src/region/ScanSlots.ts"
import { bytes, makeWorld, putAll } from "../support/world.ts"

const closers: Array<() => Promise<void>> = []
afterEach(async () => {
  for (const close of closers.splice(0)) await close()
})

const ROWS = 50
const BUSY = "1 long scans are under way"
const tick = () => new Promise((resolve) => setImmediate(resolve))

const setUp = async () => {
  const scope = Scope.makeUnsafe()
  const timers = await Effect.runPromise(Scope.provide(TestClock.make(), scope))
  const w = await makeWorld({ scanSliceEntries: 2, slicedReadsMax: 1 }, { timers })
  closers.push(w.close, () => Effect.runPromise(Scope.close(scope, Exit.void)))
  await putAll(
    w,
    Array.from({ length: ROWS }, (_, i) => [`k${100 + i}`, "v"] as const)
  )
  const answered: Array<string> = []
  const scan = (name: string, { caller = scanCaller(1), deadlineMs = 0, limit = 100, reservation = undefined } = {}) =>
    new Promise<kvrpcpb.RawScanResponse>((resolve) => {
      const request = kvrpcpb.RawScanRequest.create({ context: w.context(), limit })
      const done = (response: kvrpcpb.RawScanResponse) => {
        answered.push(name)
        resolve(response)
      }
      w.storage.run(rawScan, request, deadlineMs, done, { reservation, caller })
    })
  /** Leaves the slot reserved for a scan whose read the router holds back. */
  const block = async () => {
    const [first, blocker] = [scan("first"), scan("blocker")]
    w.router.hold()
    await first
    await tick()
    await tick()
    return { blocker }
  }
  /** Starts a scan, and lets only its own read through the router. */
  const scanPastBlocker: typeof scan = (name, options) => {
    const reply = scan(name, options)
    w.router.release((held) => held.splice(-1))
    w.router.hold()
    return reply
  }
  const pass = (ms: number) => {
    w.clock.ms += ms
    return Effect.runPromise(Effect.provideService(timers.adjust(ms), Clock.Clock, timers))
  }
  return { w, answered, scan, block, scanPastBlocker, pass }
}

test("long scans wait in order and without a snapshot, and a short scan passes them", async () => {
  const { answered, scan, w } = await setUp()
  const long = ["a", "b", "c"].map((name) => scan(name))
  expect((await scan("short", { limit: 1 })).kvs).toHaveLength(1)
  expect(w.engine.stats().openSnapshots).toBe(1)
  // This scan arrives when the slot has just become free.
  long.push(long[0].then(() => scan("d")))
  expect((await Promise.all(long)).map(({ kvs }) => kvs.length)).toEqual([ROWS, ROWS, ROWS, ROWS])
  expect(answered).toEqual(["short", "a", "b", "c", "d"])
})

test("a cancelled scan leaves the queue at once, and does not run", async () => {
  const { answered, scan, w } = await setUp()
  const caller = scanCaller(1)
  const [, cancelled, last] = [scan("first"), scan("cancelled", { caller }), scan("last")]
  const reads = w.router.seen.read
  cancelScanWaits(caller)
  expect((await cancelled).regionError?.serverIsBusy?.reason).toBe(BUSY)
  expect((await last).kvs).toHaveLength(ROWS)
  expect(answered).toEqual(["cancelled", "first", "last"])
  expect(w.router.seen.read).toBe(reads + 1)
})

test.each([
  ["half of the time until its deadline", { deadlineMs: 600 }, 300],
  ["a fixed time without a deadline", {}, scanWaitMsMax],
  ["the longest wait of its caller", { caller: scanCaller(1, 200) }, 200]
])("a scan leaves the queue after %s", async (_, options, waitMs) => {
  const { answered, block, pass, scan, scanPastBlocker, w } = await setUp()
  const { blocker } = await block()
  // The reply lacks memory once, so the scan runs again. It must then keep its first limit, and not wait again.
  const account = new ReplyMemory(1 << 20, () => {}).client("late", () => {}).account({ cutOff: () => {} })
  const reservation = account.reserve()
  let retries = 0
  reservation.wait = (resume) => {
    retries++
    reservation.isShort = false
    resume("ready")
    w.router.release((held) => held.splice(-1))
    w.router.hold()
  }
  const late = scanPastBlocker("late", { ...options, reservation })
  await pass(waitMs - 1)
  await tick()
  expect(answered).toEqual(["first"])
  reservation.isShort = true
  await pass(1)
  expect((await late).regionError?.serverIsBusy?.reason).toBe(BUSY)
  expect([answered, retries]).toEqual([["first", "late"], 1])
  w.router.release()
  expect((await blocker).kvs).toHaveLength(ROWS)
  expect((await scan("next")).kvs).toHaveLength(ROWS)
})

test("a scan is checked again after its wait, and passes on a slot that it does not use", async () => {
  const { scan, w } = await setUp()
  const [, deposed, served] = [scan("first"), scan("deposed"), scan("served")]
  w.router.refuseNext("read", { _tag: "NotLeader", regionId: 1, leader: undefined })
  expect((await deposed).regionError?.notLeader).toBeDefined()
  expect((await served).kvs).toHaveLength(ROWS)
  const [, outdated] = [scan("first"), scan("outdated")]
  w.router.split(1, [bytes("k120")])
  expect((await outdated).regionError?.epochNotMatch).toBeDefined()
})

test("a woken scan holds no slot while it waits for reply memory", async () => {
  const { answered, scan } = await setUp()
  const memory = new ReplyMemory(1 << 20, (ms, task) => ms === 0 && queueMicrotask(task))
  const account = memory.client("stalled", () => {}).account({ cutOff: () => {} })
  const first = scan("first")
  const stalled = scan("stalled", { reservation: account.reserve() })
  scan("other")
  // The client stops reading its replies.
  account.hold(1 << 20)
  await first
  for (let i = 0; i < 10 * ROWS; i++) await tick()
  expect(memory.stats().waiting).toBe(1)
  expect(answered).toEqual(["first", "other"])
  // When the client reads again, its scan waits for a slot again.
  scan("last")
  account.hold(-(1 << 20))
  expect((await stalled).kvs).toHaveLength(ROWS)
})

test("the queue is bounded for each caller and for the store, and a stop answers every waiter", async () => {
  const { scan, w } = await setUp()
  const caller = scanCaller(1)
  scan("first")
  const waiting = [scan("waits", { caller })]
  expect((await scan("above the caller's bound", { caller })).regionError?.serverIsBusy?.reason).toBe(BUSY)
  while (waiting.length < scanWaitersMax) waiting.push(scan("waits"))
  expect((await scan("above the store's bound")).regionError?.serverIsBusy?.reason).toBe(BUSY)
  await w.close()
  const errors = (await Promise.all(waiting)).map(({ regionError }) => regionError?.message)
  expect(new Set(errors)).toEqual(new Set(["the store is stopping"]))
})
