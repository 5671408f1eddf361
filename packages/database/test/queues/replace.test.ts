/** A send with `replace` always stores its message, and no message that it has deleted runs afterwards. */
import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt, sampleOf } from "../../../../scripts/sample.ts"
import { UnrecoverableError } from "../../../reefkv/src/index.ts"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { nowMs, pause, rows, start, world } = jobWorld()

const lanes = [{}, { priority: 2 }, { group: "g" }]
const timer = { id: "x", replace: true }
const result = (replaced, running) => ({ id: "x", replaced, running })
/** CI runs each case in one kind of lane. */
const withLanes = (cases) =>
  sampleOf(
    cases.flatMap((one) => lanes.map((lane) => [one, lane])),
    ([one, lane]) => lane === lanes.at(-(cases.indexOf(one) % lanes.length) - 1)
  )
const inLanes = (ways) => withLanes(Object.keys(ways))

/** Starts a consumer with spare capacity. `first` handles the message "old", and the log shows any overlap. */
const logged = (first = async (_job) => {}, options = {}) => {
  const log = []
  const handle = async (job) => {
    log.push(job.value)
    if (job.value === "old") await first(job).finally(() => log.push("end"))
  }
  start().jobs.consume(handle, { concurrency: 5, lease: "1s", ...options })
  return log
}

test.each(withLanes(lanes))("a timer moves later and earlier, from %j to %j", async (from, to) => {
  const [log, { jobs }] = [logged(), start()]
  expect(await jobs.send("old", { ...timer, delay: "1s", keepId: "1d", ...from })).toEqual(result(false, false))
  expect(await jobs.send("later", { ...timer, delay: "1h", ...to })).toEqual(result(true, false))
  await pause(3_000)
  const [delayed, ...others] = await Array.fromAsync(jobs.delayed())
  expect([delayed.value, delayed.group, delayed.priority, others]).toEqual(["later", to.group, to.priority ?? 0, []])
  await jobs.send("earlier", { ...timer, delay: "100ms", ...to })
  await pause(90)
  expect(log).toEqual([])
  await pause(40)
  expect([log, await rows()]).toEqual([["earlier"], []])
})

test.each(lanes)("a due message and one with a generated id are replaced: %j", async (lane) => {
  const { jobs } = start()
  const id = await jobs.send("old", lane)
  for (const value of ["second", "new"])
    expect(await jobs.send(value, { id, replace: true, ...lane })).toEqual({ id, replaced: true, running: false })
  const log = logged()
  await pause(100)
  expect([log, await rows()]).toEqual([["new"], []])
})

test("replace is refused without an id or a boolean, and a refused value keeps the old message", async () => {
  const { jobs } = start()
  await expect(jobs.send("a", { replace: true })).rejects.toThrow("replace needs an id")
  await expect(jobs.send("a", { id: "x", replace: 1 })).rejects.toThrow("replace must be true or false, got 1")
  for (const value of ["old", "dropped"]) expect(await jobs.send(value, { id: "x", replace: false })).toBe("x")
  await expect(jobs.send(() => {}, timer)).rejects.toMatchObject({ reason: "invalid-value" })
  expect(await Array.fromAsync(jobs.waiting())).toMatchObject([{ value: "old" }])
})

test("a transaction replaces in the order of its calls, and only if it commits", async () => {
  const { db, jobs } = start()
  await jobs.send("old", { id: "x" })
  const failing = db.transaction(async (tx) => {
    await tx.in(work).send("undone", timer)
    throw new Error("no")
  })
  await expect(failing).rejects.toThrow("no")
  expect(await Array.fromAsync(jobs.waiting())).toMatchObject([{ value: "old" }])
  const results = await db.transaction((tx) => {
    const { cancel, send } = tx.in(work)
    return Promise.all([send("a", timer), cancel("x"), send("b", timer), send("c", timer), send("d", { id: "x" })])
  })
  expect(results).toEqual([result(true, false), true, result(false, false), result(true, false), "x"])
  expect(await Array.fromAsync(jobs.waiting())).toMatchObject([{ value: "c" }])
})

const setbacks = { fails: () => Promise.reject(new Error("no")), postpones: (job) => job.postpone("5s") }

test.each(inLanes(setbacks))("a message whose job %s is replaced with its follower: %j", async (way, lane) => {
  const [log, { jobs }] = [logged(setbacks[way], { retry: "5s", keepOrder: true }), start()]
  await jobs.send("old", { id: "x", ...lane })
  await jobs.send("follower", { id: "x", ...lane })
  await pause(100)
  expect(await jobs.send("new", { ...timer, ...lane })).toEqual(result(true, false))
  await pause(100)
  expect([log, await rows()]).toEqual([["old", "end", "new"], []])
})

test("a dead letter stays, and keepId does not drop a replacement", async () => {
  const [log, { jobs }] = [logged(() => Promise.reject(new UnrecoverableError("no"))), start()]
  for (const value of ["old", "second", "third"]) {
    expect(await jobs.send(value, { ...timer, keepId: "1d" })).toEqual(result(false, false))
    await pause(100)
  }
  await jobs.send("duplicate", { id: "x" })
  await pause(100)
  expect([log, await jobs.counts()]).toEqual([["old", "end", "second", "third"], { ...none, dead: 1 }])
})

test("the message of a process that has died is replaced", async () => {
  const [dying, { jobs }] = [start(), start()]
  dying.jobs.consume(never, { lease: "1s" })
  await jobs.send("old", { id: "x" })
  await pause(100)
  dying.kill()
  await pause(2_000)
  expect(await jobs.send("new", timer)).toEqual(result(true, false))
  const log = logged()
  await pause(100)
  expect([log, await rows()]).toEqual([["new"], []])
})

const ends = {
  returns: async () => {},
  ...setbacks,
  "calls again": (job) => job.again("successor"),
  "calls done and again": (job) => start().db.transaction((tx) => Promise.all([job.done(tx), job.again("s", {}, tx)])),
  "sends its id": () => start().jobs.send("successor", { id: "x" })
}

test.each(inLanes(ends))("a replacement during a job that %s is the next to start, after it: %j", async (way, lane) => {
  const [log, { jobs }] = [logged((job) => pause(2_500).then(() => ends[way](job)), { retry: "5s" }), start()]
  await jobs.send("old", { id: "x", ...lane })
  await pause(50)
  await jobs.send("follower", { id: "x", ...lane })
  expect(await jobs.send("second", { ...timer, ...lane })).toEqual(result(true, true))
  expect(await jobs.send("new", { ...timer, ...lane })).toEqual(result(true, true))
  await pause(3_500)
  expect([log, await rows()]).toEqual([["old", "end", "new"], []])
})

test("a job that fails is retried until its replacement is due", async () => {
  const [log, { jobs }] = [logged(() => pause(100).then(setbacks.fails), { retry: "4s" }), start()]
  await jobs.send("old", { id: "x" })
  await pause(50)
  expect(await jobs.send("new", { ...timer, delay: "6s" })).toEqual(result(false, true))
  await pause(6_100)
  expect([log, await rows()]).toEqual([["old", "end", "old", "end", "new"], []])
})

test("a retry that is due together with its replacement does not run beside it", async () => {
  const [log, { jobs }] = [logged(() => pause(100).then(setbacks.fails), { retry: "500ms" }), start()]
  await jobs.send("old", { id: "x" })
  await pause(50)
  await jobs.send("new", { ...timer, delay: "1s" })
  await jobs.pause()
  await pause(1_100)
  await jobs.resume()
  await pause(2_500)
  expect([log, await rows()]).toEqual([["old", "end", "old", "end", "new"], []])
})

const loops = {
  "fails and holds its group": [setbacks.fails, { retry: "1h", keepOrder: true }],
  "fails and is retried soon": [setbacks.fails, { retry: "1ms", attempts: 100 }],
  "polls by postponing": [(job) => job.postpone("300ms"), {}]
}

test.each(inLanes(loops))("a job that %s does not run again when its replacement is due: %j", async (way, lane) => {
  const [end, options] = loops[way]
  const [log, { jobs }] = [logged((job) => pause(100).then(() => end(job)), options), start()]
  await jobs.send("old", { id: "x", ...lane })
  await pause(50)
  await jobs.send("new", { ...timer, ...lane })
  await pause(1_200)
  expect([log, await rows()]).toEqual([["old", "end", "new"], []])
})

test("an ordinary successor does not take the retry of its job", async () => {
  const sendAndFail = (job) => job.attempt === 1 && job.again("successor", { delay: "1s" }).then(setbacks.fails)
  const [log, { jobs }] = [logged(async (job) => sendAndFail(job), { retry: "2s" }), start()]
  await jobs.send("old", { id: "x" })
  await pause(2_200)
  expect([log, await rows()]).toEqual([["old", "end", "successor", "old", "end"], []])
})

const rearms = {
  again: (job) => job.again("own", { replace: true, delay: "1s" }),
  send: (_, { jobs }) => jobs.send("own", { ...timer, delay: "1s" }),
  "send and done": (job, { db }) =>
    db.transaction((tx) =>
      tx
        .in(work)
        .send("own", { ...timer, delay: "1s" })
        .finally(() => job.done(tx))
    )
}

test.each(inLanes(rearms))("a handler re-arms its timer with %s, in place of a replacement: %j", async (way, lane) => {
  const [own, seen] = [start(), []]
  own.jobs.consume(async (job) => {
    seen.push(job.value)
    if (job.value === "old") seen.push(await pause(100).then(() => rearms[way](job, own)))
  })
  await own.jobs.send("old", { id: "x", ...lane })
  await pause(50)
  await own.jobs.send("outside", { ...timer, ...lane })
  await pause(1_200)
  expect([seen, await rows()]).toEqual([["old", result(true, false), "own"], []])
})

test("a handler that re-arms its timer after its lease keeps its message, and passes on keepId", async () => {
  const [{ db, jobs }, seen] = [start(), []]
  let isCutOff = false
  const transaction = (...args) =>
    isCutOff ? Promise.reject(new Error("cut off")) : world().store.transaction(...args)
  const handle = async (job) => {
    seen.push(job.value)
    if (job.value !== "old") return
    isCutOff = true
    await pause(1_500)
    seen.push(await db.transaction((tx) => job.again("own", { replace: true }, tx).finally(() => job.done(tx))))
    isCutOff = false
  }
  const worker = world().process({ onEvent: () => {} }, { transaction })
  worker.in(work).consume(handle, { lease: "1s" })
  await jobs.send("old", { id: "x", keepId: "1d" })
  await pause(4_000)
  await jobs.send("duplicate", { id: "x" })
  await pause(200)
  expect(seen).toEqual(["old", result(false, false), "own"])
})

const step = fc.record({
  call: fc.constantFrom("replace", "replace", "replace in a transaction", "send"),
  afterMs: fc.constantFrom(0, 0, 1, 20, 21, 300),
  delayMs: fc.constantFrom(0, 1, 20, 300),
  workMs: fc.constantFrom(0, 20, 600),
  lane: fc.constantFrom(...lanes),
  fails: fc.boolean()
})

test("among competing takers, a message runs unless a replace has deleted it, and jobs never overlap", async () => {
  const [sender, handlers] = [start(), new Map()]
  const options = { concurrency: 3, lease: "1s", retry: "20ms" }
  for (let i = 0; i < 3; i++) start().jobs.consume((job) => handlers.get(job.id)(job), options)
  const property = fc.asyncProperty(fc.array(step, { minLength: 2, maxLength: 8 }), async (steps) => {
    const id = `timer ${handlers.size}`
    const [dueMs, faults, finished, superseded] = [[], [], new Set(), new Set()]
    let running = 0
    handlers.set(id, async ({ attempt, value }) => {
      const at = Number(value)
      if (running++ > 0) faults.push(`${at} overlaps`)
      if (superseded.has(at)) faults.push(`${at} was replaced`)
      if ((await nowMs()) < dueMs[at]) faults.push(`${at} is early`)
      await pause(steps[at].workMs)
      running -= 1
      if (steps[at].fails && attempt === 1) throw new Error("no")
      finished.add(at)
    })
    let last = 0
    for (const [at, { afterMs, call, delayMs, lane }] of steps.entries()) {
      await pause(afterMs)
      dueMs[at] = (await nowMs()) + delayMs
      const send = (to) => to.in(work).send(`${at}`, { id, replace: call !== "send", delay: `${delayMs}ms`, ...lane })
      const answer = await (call === "replace in a transaction" ? sender.db.transaction(send) : send(sender.db))
      if (call === "send") continue
      last = at
      if (!answer.running) for (let earlier = 0; earlier < at; earlier++) superseded.add(earlier)
    }
    for (let i = 0; i < 20 && (await rows()).length > 0; i++) await pause(500)
    expect([faults, finished.has(last), await sender.jobs.counts()]).toEqual([[], true, none])
  })
  await fc.assert(property, { numRuns: ciOrHunt(5, 60) })
}, 120_000)
