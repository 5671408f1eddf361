import { expect, spyOn, test } from "bun:test"
import { errorIn, hostOf } from "@reefkv/database"
import { interruptFeeds } from "../../../tests/product/interruptFeeds.ts"
import { SpanFinder } from "../../client/src/watch/SpanFinder.ts"
import { Watcher } from "../../client/src/watch/Watcher.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { advanceClock } from "../../reefkv/src/testing.ts"
import { Mirror } from "../src/Mirror.ts"
import { compare, databases, failureOf, items, many } from "./setUp.ts"

const start = databases()

/** Resolves when a build begins or continues its wait for the feed. */
const nextWait = () =>
  new Promise<void>((resolve) => {
    const spy = spyOn(Watcher.prototype, "demand").mockImplementation(function (...args) {
      spy.mockRestore()
      this.demand(...args)
      resolve()
    })
  })

test("a build waits for a store whose first scan takes longer than several timeouts", async () => {
  const { builds, db } = await start({ timeoutMs: 100_000 })
  await db.in(items).putMany(many(3))
  const registered = Promise.withResolvers<() => void>()
  const send = spyOn(Watcher.prototype, "send").mockImplementation(function (registration) {
    registered.resolve(() => this.send(registration))
  })
  const sql = openSql(db, [items])
  const ready = failureOf(sql.ready())
  const [endScan] = await Promise.all([registered.promise, nextWait()])
  for (let timeouts = 0; timeouts < 5; timeouts++) {
    const waiting = nextWait()
    advanceClock(db, "101s")
    expect(await Promise.race([waiting, ready])).toBeUndefined()
  }
  expect(send).toHaveBeenCalledTimes(1)
  send.mockRestore()
  endScan()
  expect(await ready).toBe("no error")
  expect(await compare(db, sql, items)).toHaveLength(3)
  expect(builds).toEqual(["items first-use"])
})

test("a build still times out if its feed finds no store", async () => {
  const { db } = await start()
  spyOn(SpanFinder.prototype, "find").mockImplementation(() => {})
  const failure = failureOf(openSql(db, [items], { timeoutMs: 3_600_000 })`select * from items`)
  await nextWait()
  advanceClock(db, "601s")
  expect(await failure).toMatch(/^deadline.*timed out while waiting for the changes of items/)
})

test.each(["new", "built"])("ready fails with the first unanswered read while a %s copy waits", async (state) => {
  const { db } = await start()
  const sql = openSql(db, [items])
  const interrupt = interruptFeeds()
  if (state === "built") await sql.ready()
  spyOn(Watcher.prototype, "send").mockImplementation(() => {})
  interrupt("kept")
  const failure = failureOf(sql.ready())
  await nextWait()
  const get = () => Promise.reject(errorIn("get", "no answer", "unavailable"))
  spyOn(hostOf(db).store, "snapshot").mockReturnValueOnce({ get })
  advanceClock(db, "1s")
  expect(await failure).toBe("unavailable: get: no answer")
})

test.each([
  ["ready", "deadline", 3, "no error"],
  ["ready", "unavailable", 3, "no error"],
  ["ready", "unavailable", 4, "unavailable: get: failed"],
  ["ready", "denied", 1, "denied: get: failed"],
  ["a query", "unavailable", 1, "unavailable: get: failed"]
])("%s, after the reason %s in %d builds: %s", async (call, reason, failures, outcome) => {
  const { db } = await start()
  await db.in(items).putMany(many(3))
  const sql = openSql(db, [items])
  const check = spyOn(hostOf(db).shapes, "check")
  for (let i = 0; i < failures; i++)
    check.mockImplementationOnce(() => Promise.reject(errorIn("get", "failed", reason)))
  expect(await failureOf(call === "ready" ? sql.ready() : sql`select * from items`)).toBe(outcome)
  expect(await compare(db, sql, items)).toHaveLength(3)
})

/** Lets seconds pass until the call ends. Returns its outcome, and the seconds. */
const passSeconds = async (db, call: Promise<string>, onSecond = (_second: number) => {}) => {
  let outcome: string | undefined
  void call.then((ended) => {
    outcome = ended
  })
  const { clock } = hostOf(db).background
  const startMs = clock.nowMs()
  for (let second = 0; outcome === undefined && second < 100; second++) {
    onSecond(second)
    await db.in(items).get(0)
    await new Promise(setImmediate)
    advanceClock(db, "1s")
  }
  return { outcome: await call, seconds: (clock.nowMs() - startMs) / 1_000 }
}

const unanswered = () => Promise.reject(errorIn("get", "no answer", "unavailable"))

test("ready with retryForMs outlasts an outage of many builds and probes", async () => {
  const { db } = await start()
  await db.in(items).putMany(many(3))
  const sql = openSql(db, [items])
  const spies = [spyOn(Mirror.prototype, "checkDefinition"), spyOn(Mirror.prototype, "probe")]
  for (const spy of spies) spy.mockImplementation(unanswered)
  let builds = 0
  const { outcome } = await passSeconds(db, failureOf(sql.ready({ retryForMs: 600_000 })), (second) => {
    if (second !== 20) return
    builds = spies[0].mock.calls.length
    for (const spy of spies) spy.mockRestore()
  })
  expect(outcome).toBe("no error")
  expect(builds).toBeWithin(5, 25)
  expect(await compare(db, sql, items)).toHaveLength(3)
})

test.each([
  ["builds", Mirror.prototype, "checkDefinition", unanswered],
  ["probes", Watcher.prototype, "send", () => {}]
])("ready fails after retryForMs if its %s get no answer", async (_, prototype, method, replacement) => {
  const { db } = await start()
  spyOn(prototype, method).mockImplementation(replacement)
  spyOn(Mirror.prototype, "probe").mockImplementation(unanswered)
  const { outcome, seconds } = await passSeconds(db, failureOf(openSql(db, [items]).ready({ retryForMs: 10_000 })))
  expect(outcome).toBe("unavailable: get: no answer")
  expect(seconds).toBeGreaterThanOrEqual(10)
})

test("retryForMs hides no other error, and must be a duration", async () => {
  const { db } = await start()
  const sql = openSql(db, [items])
  spyOn(Mirror.prototype, "checkDefinition").mockImplementation(() => Promise.reject(errorIn("get", "no", "denied")))
  expect(await failureOf(sql.ready({ retryForMs: 600_000 }))).toBe("denied: get: no")
  expect(await failureOf(sql.ready({ retryForMs: "1m" }))).toMatch(/retryForMs must be between 1 and \d+, got "1m"/)
})

test("ready with retryForMs waits a second between builds that fail at once", async () => {
  const { db } = await start()
  const { mock } = spyOn(Mirror.prototype, "checkDefinition").mockImplementation(unanswered)
  const sql = openSql(db, [items])
  const ready = failureOf(sql.ready({ retryForMs: 600_000 }))
  const { clock } = hostOf(db).background
  const startMs = clock.nowMs()
  while (mock.calls.length < 3) {
    await new Promise(setImmediate)
    advanceClock(db, "100ms")
  }
  expect(clock.nowMs() - startMs).toBeGreaterThanOrEqual(2_000)
  await sql.close()
  expect(await ready).toStartWith("closed")
})

test("ready reads an inherited signal", async () => {
  const { db } = await start()
  const options = Object.create({ signal: AbortSignal.abort() })
  expect(await failureOf(openSql(db, [items]).ready(options))).toMatch(/^closed.*aborted by its signal/)
})

test.each(["timeoutMs", "retryForMs"])("ready reads an inherited %s", async (name) => {
  const { db } = await start()
  expect(await failureOf(openSql(db, [items]).ready(Object.create({ [name]: -1 })))).toContain(name)
})
