/** After `undetermined`, no timestamp that a later read gets may be below one at which a late prewrite can commit. */
import { describe, expect, test } from "bun:test"
import { composeTimestamp, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { conflictOn, failure, long, type Setting, scripted, writing } from "../scripted.ts"

const timeoutMs = 1_000
const unconfirmed = "only a read through this client is certain to be final"
const startMs = 1_000_000

/** A client whose prewrites get no answer. The scheduler's time is `timeAt` of the client's time, or it is silent. */
const setUp = (timeAt: (nowMs: number, count: number) => number | undefined, setting?: Setting) => {
  const t = scripted(setting)
  let count = 0
  const issued: Array<bigint> = []
  const issue = () => {
    const ms = timeAt(t.time.nowMs, count)
    return ms === undefined ? undefined : issued[issued.push(composeTimestamp(Math.floor(startMs + ms), ++count)) - 1]
  }
  t.pd.timestamp = () => Effect.suspend(() => [issue()].map((ts) => (ts ? Effect.succeed(ts) : Effect.never))[0])
  t.pd.timestampAtOnce = (onTimestamp) => onTimestamp(issue())
  t.on("prewrite", ...Array(9).fill("silence"))
  return {
    ...t,
    issued,
    /** The highest timestamp at which any request that was sent can commit. */
    latestCommitTs: () =>
      t
        .requests("prewrite")
        .map((one) => one.maxCommitTs || TIMESTAMP_MAX)
        .sort((a, b) => Number(b - a))[0],
    /** Returns the timestamp of a new transaction's read. */
    readTs: async (options = {}) => {
      const outcome = await t.run((txn) => txn.getAsync("b"), options)
      return outcome === "committed" ? t.requests("get").at(-1).version : outcome
    }
  }
}

const afterRead = (...keys: ReadonlyArray<string>) => {
  return async (txn) => {
    await txn.getAsync("b")
    writing(...keys)(txn)
  }
}

describe.each([
  ["one phase", writing("a"), {}, {}],
  ["one phase on TiKV", writing("a"), { isTikv: true }, {}],
  ["one phase with the store's timestamp", afterRead("a"), { takesTimestamps: true }, {}],
  ["one phase with checked reads", afterRead("a"), {}, { isolation: "serializable" }],
  ["one large phase", writing(...long("abcde")), {}, {}],
  ["async commit", writing("a", "x"), {}, {}]
])("%s", (_, body, setting, options) => {
  test.each([
    ["is right", (ms: number) => ms, timeoutMs],
    ["runs at 0.6 times the speed", (ms: number) => 0.6 * ms, 1_600],
    ["jumps after the first timestamp", (ms: number, count: number) => (count && 1_000) + 0.6 * ms, 1_600],
    ["stands still for 2 s", (ms: number) => Math.max(0, ms - 2_000), 3_000]
  ])("is reported as undetermined after its window, if the scheduler's clock %s", async (_, timeAt, endMsMax) => {
    const t = setUp(timeAt, setting)
    const error = await t.run(body, { timeoutMs, ...options })
    expect([error.reason, error.message.includes(unconfirmed)]).toEqual(["undetermined", false])
    expect(t.latestCommitTs()).toBeGreaterThan(t.issued[0])
    expect(t.issued.at(-1)).toBeGreaterThanOrEqual(t.latestCommitTs())
    expect(t.time.nowMs).toBeLessThanOrEqual(endMsMax)
    expect(t.parts.timestamps.needsScheduler).toBe(false)
  })
})

test("a commit that cannot be settled after a lost reply is reported after its window too", async () => {
  const t = setUp((ms) => 0.6 * ms)
  t.on("prewrite", "lost", conflictOn("a"))
  t.on("checkSecondaryLocks", "silence")
  expect((await t.run(writing("a"), { timeoutMs })).reason).toBe("undetermined")
  expect(t.requests("checkSecondaryLocks")).not.toBeEmpty()
  expect(t.issued.at(-1)).toBeGreaterThanOrEqual(t.latestCommitTs())
})

test("a commit that waits for most of its time still takes one phase", async () => {
  const t = scripted()
  t.on("prewrite", t.after(0.85 * timeoutMs))
  expect([await t.run(writing("a"), { timeoutMs }), t.storeLog()]).toEqual(["committed", ["prewrite:1pc a"]])
})

test.each([
  ["a very short timeout", 10, 60, {}],
  ["a very long timeout", 1e9, 29_000, {}],
  ["the store's timestamp, long after the start", 60_000, 10, { takesTimestamps: true }]
])("the window is open for a commit with %s", async (_, limitMs, laterMs, setting) => {
  const t = scripted(setting)
  const body = async (txn) => {
    await txn.getAsync("b")
    if (setting.takesTimestamps) await t.time.pause(50_000)
    txn.put("a", "new")
  }
  await t.run(body, { timeoutMs: limitMs })
  const [{ atMs, maxCommitTs }] = t.requests("prewrite")
  expect(maxCommitTs).toBeGreaterThan(composeTimestamp(1_000 + atMs + laterMs, 0))
  expect(maxCommitTs).toBeLessThan(composeTimestamp(1_000 + atMs + 30_001, 0))
})

describe("if the scheduler does not confirm the end of the window", () => {
  /** The scheduler's clock is stopped from the start until `backMs`. Until 1.5 s it does not answer either. */
  const suspendedUntil = (backMs: number) => (ms: number) =>
    ms > 0 && ms < 1_500 ? undefined : Math.max(0, ms - backMs)

  const undetermined = async (timeAt, setting?: Setting) => {
    const t = setUp(timeAt, setting)
    const error = await t.run(writing("a"), { timeoutMs })
    expect(error).toMatchObject({ reason: "undetermined", message: expect.stringContaining(unconfirmed) })
    return t
  }

  test("the call ends soon after its deadline", async () => {
    expect((await undetermined(suspendedUntil(1_500))).time.nowMs).toBeLessThanOrEqual(timeoutMs + 250)
  })

  test("the call does not wait without end for a clock that stands still", async () => {
    expect((await undetermined(() => 0)).time.nowMs).toBeLessThanOrEqual(timeoutMs + 2_500)
  })

  test("this client's next read waits until the window has ended, and later calls are not affected", async () => {
    const t = await undetermined(suspendedUntil(1_500))
    await t.wait(250)
    expect(t.parts.timestamps.needsScheduler).toBe(true)
    expect(await t.readTs()).toBeGreaterThanOrEqual(t.latestCommitTs())
    expect(t.parts.timestamps.needsScheduler).toBe(false)
  })

  test("this client's next commit takes its timestamp after the window too", async () => {
    const t = await undetermined(suspendedUntil(1_500), { takesTimestamps: true })
    const latestCommitTs = t.latestCommitTs()
    await t.wait(250)
    t.on("prewrite", { onePcCommitTs: 1n })
    expect(await t.run(writing("a"))).toBe("committed")
    expect(t.requests("prewrite").at(-1).startVersion).toBeGreaterThanOrEqual(latestCommitTs)
  })

  test("another commit's shorter window does not end the wait early", async () => {
    const t = await undetermined(suspendedUntil(1_500))
    t.parts.floor.raise(t.issued[0], t.issued[0] + 1n)
    await t.wait(250)
    expect(await t.readTs()).toBeGreaterThanOrEqual(t.latestCommitTs())
  })

  test("a read that cannot wait that long fails, and names the cause", async () => {
    const t = await undetermined(suspendedUntil(60_000))
    await t.wait(250)
    const message = expect.stringContaining("an undetermined transaction of this client can still commit")
    expect(await t.readTs({ timeoutMs })).toMatchObject({ reason: "deadline", message })
  })

  test("a scheduler that was restored from an older copy does not block this client", async () => {
    const t = await undetermined((ms) => (ms === 0 ? 0 : ms < 1_500 ? undefined : ms - startMs))
    await t.wait(250)
    expect([typeof (await t.readTs()), t.time.nowMs]).toEqual(["bigint", 1_500])
  })
})

test("a scheduler that fails does not replace the error", async () => {
  const t = setUp((ms) => ms)
  t.pd.timestamp = () => Effect.fail(failure("unavailable"))
  const error = await t.run(writing("a"), { timeoutMs })
  expect(error).toMatchObject({ reason: "undetermined", message: expect.stringContaining(unconfirmed) })
})

test("a close reports undetermined at once", async () => {
  const t = setUp((ms) => ms)
  const call = t.start(writing("a"), { timeoutMs })
  await t.wait(10)
  await t.close()
  expect([(await t.time.until(call)).reason, t.time.nowMs]).toEqual(["undetermined", 10])
})
