/** The lease of a lock or a message, while the answers of the store come late or not at all. */
import { expect, test } from "bun:test"
import { aborted, jobWorld, none, work } from "./jobWorld.ts"

const { pause, start, world } = jobWorld()

/** A process whose first transactions commit at once, but get their answers late. */
const withLateAnswers = (...delays: Array<number>) => {
  const transaction = async (body, options) => {
    const delayMs = delays.shift() ?? 0
    const result = await world().store.transaction(body, options)
    await pause(delayMs)
    return result
  }
  return world().process({}, { transaction })
}

/** After `cutOff`, each transaction fails shortly before its deadline, as one does that has no time for another retry. */
const withEarlyFailures = () => {
  let isCutOff = false
  const transaction = async (body, options) => {
    if (!isCutOff) return world().store.transaction(body, options)
    await pause((options?.timeoutMs ?? 100) - 50)
    throw new Error("the store is away")
  }
  const cutOffWhile = async (wait: () => Promise<unknown>) => {
    const startMs = world().clock.nowMs()
    isCutOff = true
    await wait()
    isCutOff = false
    return world().clock.nowMs() - startMs
  }
  const timeUntilAbort = (signal: AbortSignal) => cutOffWhile(() => aborted(signal))
  const failures: Array<string> = []
  const onEvent = (event) => event.type === "job-failed" && failures.push(event.error.message)
  return { db: world().process({ onEvent }, { transaction }), cutOffWhile, failures, timeUntilAbort }
}

test("a lock whose lease has ended before its answer arrives does not run beside the next holder", async () => {
  const steps: Array<string> = []
  const tokens: Array<bigint> = []
  const hold = (db, name: string) =>
    db.lock(["report"], { ttl: "3s" }, async ({ token }) => {
      steps.push(`${name} begins`)
      tokens.push(token)
      await pause(2_000)
      steps.push(`${name} ends`)
    })
  const late = hold(withLateAnswers(4_000), "late")
  await pause(100)
  await Promise.all([late, hold(start().db, "other")])
  expect(steps).toEqual(["other begins", "other ends", "late begins", "late ends"])
  expect(tokens[1]).toBeGreaterThan(tokens[0])
})

test("one late answer does not fail a call that does not wait for the lock", async () => {
  expect(await withLateAnswers(2_900).lock(["report"], { ttl: "3s", wait: "0s" }, () => "ran")).toBe("ran")
})

test("a lock whose answers always take longer than its ttl fails, and names the cause", async () => {
  const locking = withLateAnswers(4_000, 4_000).lock(["report"], { ttl: "3s", wait: "1s" }, () => "has run")
  expect(await locking.catch((error) => error)).toMatchObject({
    reason: "deadline",
    message: 'lock ["report"]: its ttl of 3000 ms had almost expired each time the store answered. Raise ttl'
  })
})

test.each([
  ["does not run after its cancel", true, []],
  ["runs once if it is still there", false, [1]]
])("a message whose lease has ended before its consumer got the answer %s", async (_, isCancelled, attempts) => {
  const { jobs } = start()
  await jobs.send("a", { id: "a" })
  const runs: Array<number> = []
  withLateAnswers(4_000)
    .in(work)
    .consume((job) => runs.push(job.attempt), { lease: "3s" })
  await pause(3_500)
  if (isCancelled) expect(await jobs.cancel("a")).toBe(true)
  await pause(10_000)
  expect(runs).toEqual(attempts)
})

test("the signal of a lock is aborted at the end of its lease, also if the last renewal fails just before", async () => {
  const { db, timeUntilAbort } = withEarlyFailures()
  expect(await db.lock(["report"], { ttl: "30s" }, ({ signal }) => timeUntilAbort(signal))).toBe(30_000)
})

test("the signal of a job is aborted at the end of its lease, also if the last renewal fails just before", async () => {
  const { db, timeUntilAbort } = withEarlyFailures()
  await db.in(work).send("a")
  const lostAfterMs = await new Promise((resolve) => {
    db.in(work).consume(({ signal }) => timeUntilAbort(signal).then(resolve), { lease: "30s" })
  })
  expect(lostAfterMs).toBe(30_000)
})

test.each([
  ["stops at its signal", (job) => aborted(job.signal), [1, 2]],
  ["polls a copy of its job", ({ ...job }) => pause(31_000).then(() => job.signal.aborted), [1, 2]],
  ["has never read its signal", () => pause(31_000), [1]]
])("after a lost lease, the attempts of a handler that %s and returns", async (_, handle, expected) => {
  const { cutOffWhile, db, failures } = withEarlyFailures()
  const attempts: Array<number> = []
  await db.in(work).send("a")
  db.in(work).consume((job) => attempts.push(job.attempt) === 1 && cutOffWhile(() => handle(job)), { lease: "30s" })
  await pause(100_000)
  expect(attempts).toEqual(expected)
  expect(failures).toEqual(
    expected.slice(1).map(() => "work: the handler has returned after its lease had ended, so it may not have finished")
  )
  expect(await db.in(work).counts()).toEqual(none)
})

test("a handler that postpones its message after a lost lease has not failed", async () => {
  const { db, failures, timeUntilAbort } = withEarlyFailures()
  await db.in(work).send("a")
  db.in(work).consume((job) => timeUntilAbort(job.signal).then(() => job.postpone("1h")), { lease: "30s" })
  await pause(100_000)
  expect([failures, await db.in(work).counts()]).toEqual([[], { ...none, delayed: 1 }])
})
