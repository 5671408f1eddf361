import { expect, test } from "bun:test"
import { seedRange } from "../../../scripts/testSeed.ts"
import { planFor, replyBytesOf, usualPlan } from "../src/memory.ts"
import { SMALL_REPLY_BYTES } from "../src/replies/Budget.ts"
import type { ReplyClient } from "../src/replies/ReplyAccount.ts"
import { ReplyMemory } from "../src/replies/ReplyMemory.ts"
import { STALLED_MS } from "../src/replies/StallDetector.ts"
import { CLIENT_WAITERS_MAX, type WaitEnd } from "../src/replies/WaitQueue.ts"

const mib = 1024 * 1024

/** A budget of 32 MiB on virtual time. */
const makeWorld = () => {
  let nowMs = 0
  let tasks: Array<{ readonly atMs: number; readonly task: () => void }> = []
  const memory = new ReplyMemory(32 * mib, (ms, task) => tasks.push({ atMs: nowMs + ms, task }))
  const lines: Array<string> = []
  const pass = (ms: number): void => {
    const endMs = nowMs + ms
    for (;;) {
      const next = tasks.toSorted((a, b) => a.atMs - b.atMs)[0]
      if (next === undefined || next.atMs > endMs) break
      tasks = tasks.filter((one) => one !== next)
      nowMs = next.atMs
      next.task()
    }
    nowMs = endMs
  }
  /** Builds a reply in pieces of 1 MiB, and holds it until `account.close()`. */
  const ask = (
    client: ReplyClient,
    bytes: number,
    { deadlineMs = Number.POSITIVE_INFINITY, isForwarded = false } = {}
  ) => {
    const account = client.account({
      progress: () => (call.state === "built" ? (call.isReading ? nowMs : 0) : undefined),
      kernelQueue: () => call.kernelQueue(),
      cutOff: () => {
        call.state = "cut off"
      }
    })
    const call = { account, state: "waiting" as string, isReading: false, kernelQueue: () => 0 }
    const reservation = isForwarded ? account.reserveForwarded() : account.reserve()
    const build = (end: WaitEnd): void => {
      call.state = end === "ready" ? "waiting" : end
      if (end !== "ready") return
      for (let left = bytes; left > 0; left -= mib) {
        if (!reservation.take(Math.min(left, mib))) return void reservation.wait(build, () => nowMs > deadlineMs)
      }
      reservation.release()
      account.hold(bytes)
      call.state = "built"
    }
    build("ready")
    return call
  }
  const client = (name = "a client") => memory.client(name, (line) => lines.push(line))
  return { ask, client, lines, memory, pass, nowMs: () => nowMs, isIdle: () => tasks.length === 0 }
}
const statesOf = (calls: ReadonlyArray<{ readonly state: string }>) => calls.map(({ state }) => state)

test("the budget follows the setting", () => {
  expect([planFor(256 * mib), usualPlan].map((plan) => replyBytesOf(plan) / mib)).toEqual([32, 120])
})

test("replies larger than the budget are served one at a time, and do not hold up smaller ones", () => {
  const { ask, client, pass } = makeWorld()
  const large = [ask(client(), 50 * mib), ask(client(), 50 * mib), ask(client(), 50 * mib)]
  pass(10)
  expect(statesOf([...large, ask(client(), 5 * mib)])).toEqual(["built", "waiting", "waiting", "built"])
  large[0]!.account.close()
  pass(10)
  expect(statesOf(large.slice(1))).toEqual(["built", "waiting"])
})

test("at most one large attempt is discarded in a turn", () => {
  const { ask, client, memory } = makeWorld()
  let collections = 0
  memory.onGarbage = () => collections++
  for (let i = 0; i < 10; i++) ask(client(), 50 * mib)
  expect(collections).toBe(1)
})

test("a slow client gets half of the budget, and is never cut off", () => {
  const { ask, client, memory, pass } = makeWorld()
  const slow = client()
  const calls = Array.from({ length: 20 }, () => Object.assign(ask(slow, 4 * mib), { isReading: true }))
  pass(10 * STALLED_MS)
  expect(memory.stats()).toMatchObject({ usedBytes: 16 * mib, waiting: 16, cutOff: 0 })
  expect(calls[0]!.account.isOverShare).toBe(true)
  expect(ask(client(), 8 * mib).state).toBe("built")
})

test.each([[[24, 24, 8.5]], [[15, 15, 15, 15]], [Array(30).fill(4)], [[12, 4, 16, 7, 5, 4, 60, 9]]])(
  "slow clients with replies of %j MiB leave room for a reply of 2 MiB",
  (sizes) => {
    const { ask, client, memory, pass } = makeWorld()
    for (const size of sizes) ask(client(), size * mib).isReading = true
    pass(10 * STALLED_MS)
    expect(ask(client(), 2 * mib).state).toBe("built")
    expect(memory.stats().cutOff).toBe(0)
  }
)

test("a frozen program with many connections delays another client only until the first of them is cut off", () => {
  const { ask, client, memory, pass } = makeWorld()
  for (let i = 0; i < 40; i++) ask(client(), 6 * mib)
  pass(500)
  const healthy = client()
  const first = Object.assign(ask(healthy, 6 * mib), { isReading: true })
  pass(STALLED_MS)
  expect(first.state).toBe("built")
  first.account.close()
  for (let seconds = 0; memory.stats().waiting > 0; seconds++) {
    expect(seconds).toBeLessThan(60)
    pass(1_000)
    const next = ask(healthy, 6 * mib)
    expect(next.state).toBe("built")
    next.account.close()
  }
})

test("a client that has been cut off goes last, even if it has the newest request", () => {
  const { ask, client, pass } = makeWorld()
  const frozen = client()
  ask(frozen, 50 * mib)
  const healthy = Object.assign(ask(client(), 50 * mib), { isReading: true })
  pass(100)
  const later = Array.from({ length: 5 }, () => ask(frozen, 50 * mib))
  pass(STALLED_MS + 1_000)
  expect(statesOf([healthy, ...later])).toEqual(["built", ...Array(5).fill("waiting")])
})

test("a client that has been cut off does not go last once it has begun another call", () => {
  const { ask, client, pass } = makeWorld()
  const thawed = client()
  const lost = ask(thawed, 50 * mib)
  const other = Object.assign(ask(client(), 50 * mib), { isReading: true })
  pass(STALLED_MS + 1_000)
  other.account.close()
  for (let i = 0; i < 20; i++) ask(client(), 50 * mib)
  pass(500)
  const next = Object.assign(ask(thawed, 50 * mib), { isReading: true })
  pass(STALLED_MS + 1_000)
  expect(statesOf([lost, next])).toEqual(["cut off", "built"])
})

test("of two clients that have been cut off, the one that was cut off earlier goes first", () => {
  const { ask, client, pass } = makeWorld()
  const [first, second] = [client(), client()]
  const lost = [ask(first, 50 * mib)]
  const ofFirst = ask(first, 50 * mib)
  lost.push(ask(second, 50 * mib))
  const ofSecond = ask(second, 50 * mib)
  pass(2 * STALLED_MS + 1_000)
  expect(statesOf([...lost, ofFirst, ofSecond])).toEqual(["cut off", "cut off", "built", "waiting"])
})

test("clients take turns, whatever the lengths of their queues", () => {
  const { ask, client, pass } = makeWorld()
  const greedy = client()
  const [first, second, third] = Array.from({ length: 3 }, () => ask(greedy, 50 * mib))
  const other = ask(client(), 50 * mib)
  pass(10)
  for (const done of [first!, second!]) {
    done.account.close()
    pass(10)
  }
  expect(statesOf([other, third!])).toEqual(["built", "waiting"])
})

test("a stalled client is cut off only when another call needs its memory", () => {
  const { ask, client, lines, pass } = makeWorld()
  const stalled = ask(client("10.0.0.1:5"), 50 * mib)
  const bystander = ask(client(), mib)
  pass(10 * STALLED_MS)
  expect(stalled.state).toBe("built")
  const other = ask(client(), 50 * mib)
  pass(260)
  expect(statesOf([stalled, bystander, other])).toEqual(["cut off", "built", "built"])
  expect(lines).toEqual([expect.stringContaining("ended 1 call of 10.0.0.1:5 with 52428800 unread bytes")])
})

test("progress that only the kernel shows keeps a client connected", () => {
  const { ask, client, nowMs, pass } = makeWorld()
  const slow = Object.assign(ask(client(), 50 * mib), { kernelQueue: nowMs })
  const other = ask(client(), 50 * mib)
  pass(10 * STALLED_MS)
  expect(statesOf([slow, other])).toEqual(["built", "waiting"])
  slow.kernelQueue = () => 1
  pass(3 * STALLED_MS)
  expect(statesOf([slow, other])).toEqual(["cut off", "built"])
})

test("a wait ends at its deadline, with its call, and at once if the queue is full", () => {
  const { ask, client, memory, pass } = makeWorld()
  ask(client(), 50 * mib).isReading = true
  const one = client()
  const [late, closed] = [ask(one, 50 * mib, { deadlineMs: 400 }), ask(one, 50 * mib)]
  closed.account.close()
  pass(500)
  expect(statesOf([late, closed])).toEqual(["late", "closed"])
  const many = Array.from({ length: CLIENT_WAITERS_MAX + 1 }, () => ask(one, 50 * mib))
  expect(statesOf(many.slice(-2))).toEqual(["waiting", "full"])
  expect(memory.stats().waiting).toBe(CLIENT_WAITERS_MAX)
})

test("a forwarded reply leaves the overflow to the replies of this server", () => {
  const { client } = makeWorld()
  const reader = { progress: () => undefined, cutOff() {} }
  expect(
    client()
      .account(reader)
      .reserveForwarded()
      .take(50 * mib)
  ).toBe(true)
  expect(
    client()
      .account(reader)
      .reserveForwarded()
      .take(50 * mib)
  ).toBe(false)
  expect(
    client()
      .account(reader)
      .reserve()
      .take(50 * mib)
  ).toBe(true)
})

test.each(seedRange(5))(
  "with random clients the budget holds, readers are served, and nothing is left (seed %d)",
  (seed) => {
    const { ask, client, isIdle, memory, pass } = makeWorld()
    let state = seed
    const below = (n: number): number => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
      return (state >>> 8) % n
    }
    const clients = Array.from({ length: 6 }, () => client())
    const calls: Array<ReturnType<typeof ask>> = []
    const isOpen = ({ account }: (typeof calls)[number]) => !account.isClosed
    for (let step = 0; step < 200 || calls.some((call) => call.isReading && isOpen(call)); step++) {
      expect(step).toBeLessThan(20_000)
      if (step < 200) {
        const at = below(clients.length)
        const bytes = [1_000, 200_000, 3 * mib, 20 * mib, 60 * mib][below(5)]!
        calls.push(Object.assign(ask(clients[at]!, bytes), { isReading: at >= 2 }))
        if (below(10) === 0) calls[below(calls.length)]!.account.close()
      }
      pass(below(300))
      for (const call of calls) if (call.isReading && call.state === "built" && below(4) === 0) call.account.close()
      const { limitBytes, overflowBytes, usedBytes } = memory.stats()
      expect(usedBytes - overflowBytes).toBeLessThanOrEqual(limitBytes + 2 * SMALL_REPLY_BYTES * clients.length)
      expect(overflowBytes).toBeLessThanOrEqual(60 * mib)
    }
    expect(calls.filter((call) => call.isReading && call.state === "cut off")).toEqual([])
    for (const call of calls) call.account.close()
    pass(1_000)
    expect(memory.stats()).toMatchObject({ usedBytes: 0, waiting: 0 })
    expect(isIdle()).toBe(true)
  }
)
