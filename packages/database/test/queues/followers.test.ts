/** After a send, a job with its id starts, and not beside another job with that id. */
import { expect, test } from "bun:test"
import { UnrecoverableError } from "../../../reefkv/src/index.ts"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { pause, rows, start, world } = jobWorld()

const lanes = [{}, { priority: 2 }, { group: "g" }]

/** Starts a consumer with spare capacity. `first` handles the message "first", and the log shows any overlap. */
const logged = (first, options = {}, { jobs } = start()) => {
  const log = []
  const handle = async (job) => {
    log.push(job.value)
    if (job.value === "first") await first(job).finally(() => log.push("end"))
  }
  return { log, consumer: jobs.consume(handle, { concurrency: 5, lease: "1s", ...options }) }
}

/** Sends "first", lets its job start, and sends "second" and "third" with the same id. */
const sendDuring = async (lane = {}, second = {}) => {
  const { jobs } = start()
  await jobs.send("first", { id: "x", ...lane })
  await pause(50)
  for (const value of ["second", "third"]) expect(await jobs.send(value, { id: "x", ...lane, ...second })).toBe("x")
  return jobs
}

const ends = {
  returns: () => pause(200),
  "outlasts several leases": () => pause(5_000),
  "calls done": (job) => pause(200).then(() => start().db.transaction(job.done)),
  "becomes a dead letter": () => pause(200).then(() => Promise.reject(new UnrecoverableError("no")))
}

test.each(Object.keys(ends).flatMap((end) => lanes.map((lane) => [end, lane])))(
  "the first send during a job that %s starts right after it: %j",
  async (end, lane) => {
    const { log } = logged(ends[end])
    const jobs = await sendDuring(lane)
    expect(await jobs.counts()).toEqual({ ...none, running: 1, delayed: 1 })
    expect(await Array.fromAsync(jobs.delayed())).toMatchObject([{ id: "x", value: "second", ...lane }])
    while (!log.includes("end")) await pause(10)
    await pause(20)
    expect(log).toEqual(["first", "end", "second"])
    await jobs.discardAll()
    await pause(61_000)
    expect([log.length, await rows()]).toEqual([3, []])
  }
)

const setbacks = {
  fails: () => Promise.reject(new Error("no")),
  "times out": ({ signal }) => new Promise((resolve) => signal.addEventListener("abort", resolve)),
  "is postponed": (job) => job.postpone("100s")
}

test.each(Object.keys(setbacks).flatMap((how) => lanes.map((lane) => [how, lane])))(
  "the kept message waits for the next attempt of a job that %s: %j",
  async (how, lane) => {
    let runs = 0
    const { log } = logged((job) => pause(200).then(() => runs++ === 0 && setbacks[how](job)), {
      retry: "100s",
      timeout: "500ms"
    })
    const jobs = await sendDuring(lane)
    await pause(90_000)
    await jobs.send("fourth", { id: "x", ...lane })
    expect([log, await jobs.counts()]).toEqual([["first", "end"], { ...none, delayed: 2 }])
    await pause(11_000)
    expect(log).toEqual(["first", "end", "first", "end", "second"])
  }
)

test.each(lanes)("the kept message waits for the rerun of a job whose process has died: %j", async (lane) => {
  const dying = start()
  dying.jobs.consume(never, { lease: "1s" })
  await sendDuring(lane)
  dying.kill()
  await pause(10_000)
  const { log } = logged(() => pause(200))
  await pause(1_000)
  expect(log).toEqual(["first", "end", "second"])
})

test("the kept message starts after a job that a stop has handed back", async () => {
  const stopping = start().jobs.consume(never, { stopTimeout: "0s" })
  await sendDuring()
  await stopping.stop()
  const { log } = logged(() => pause(200))
  await pause(1_000)
  expect(log).toEqual(["first", "end", "second"])
})

test("a send after a lost lease is kept, because the handler's late success deletes its message", async () => {
  let isCutOff = false
  const transaction = (body, options) =>
    isCutOff ? Promise.reject(new Error("cut off")) : world().store.transaction(body, options)
  const { jobs } = start()
  await jobs.send("first", { id: "x" })
  const { log } = logged(
    () => pause(5_000),
    { concurrency: 1 },
    { jobs: world().process({}, { transaction }).in(work) }
  )
  await pause(50)
  isCutOff = true
  await pause(3_000)
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1 })
  await jobs.send("second", { id: "x" })
  isCutOff = false
  await pause(3_000)
  expect(log).toEqual(["first", "end", "second"])
})

test("a send after a lost lease is kept even if a later attempt has postponed the message", async () => {
  let isCutOff = false
  const transaction = (body, options) =>
    isCutOff ? Promise.reject(new Error("cut off")) : world().store.transaction(body, options)
  const { jobs } = start()
  await jobs.send("first", { id: "x" })
  logged(() => pause(10_000), { concurrency: 1 }, { jobs: world().process({}, { transaction }).in(work) })
  await pause(50)
  isCutOff = true
  const { log } = logged((job) => job.postpone("10s"))
  await pause(5_000)
  expect(log).toEqual(["first", "end"])
  await jobs.send("second", { id: "x" })
  expect(await jobs.counts()).toEqual({ ...none, delayed: 2 })
})

test("the kept message has its own delay, which runNow ends without an overlap", async () => {
  const { log } = logged(() => pause(5_000))
  const jobs = await sendDuring({}, { delay: "1h" })
  expect(await jobs.runNow("x")).toBe(true)
  await pause(5_100)
  expect(log).toEqual(["first", "end", "second"])
  await sendDuring({}, { delay: "1m" })
  await pause(59_000)
  expect(log.slice(3)).toEqual(["first", "end"])
  await pause(2_000)
  expect(log.slice(5)).toEqual(["second"])
})

test("keepId on the first send drops the later ones", async () => {
  const { log } = logged(() => pause(200))
  await sendDuring({ keepId: "1h" })
  await pause(60_000)
  expect(log).toEqual(["first", "end"])
})

test("the kept message's own keepId counts once it has the id", async () => {
  const { log } = logged(() => pause(200))
  const jobs = await sendDuring({}, { keepId: "1h" })
  await pause(1_000)
  await jobs.send("fourth", { id: "x" })
  await pause(60_000)
  expect(log).toEqual(["first", "end", "second"])
})

const agains = {
  alone: (job) => job.again("next"),
  "before done": (job, db) => db.transaction((tx) => job.again("next", {}, tx).then(() => job.done(tx))),
  "after done": (job, db) => db.transaction((tx) => job.done(tx).then(() => job.again("next", {}, tx))),
  twice: (job, db) =>
    db.transaction((tx) => Promise.all([job.done(tx), job.again("next", {}, tx), job.again("fork", {}, tx)]))
}

test.each(Object.keys(agains).flatMap((how) => lanes.map((lane) => [how, lane])))(
  "again takes the place of the kept message, %s: %j",
  async (how, lane) => {
    const { log } = logged((job) => pause(200).then(() => agains[how](job, start().db)))
    await sendDuring(lane)
    await pause(65_000)
    expect([log.filter((one) => one !== "end"), await rows()]).toEqual([["first", "next"], []])
  }
)

test.each([{}, { keepId: "1d" }])("again after done follows a kept message that has started: %j", async (second) => {
  const { db, jobs } = start()
  const log = []
  const handle = async (job) => {
    log.push(job.value)
    await pause(200)
    if (job.value === "second") log.push("end")
    if (job.value !== "first") return
    await db.transaction(job.done)
    await pause(50)
    await job.again("next")
    await job.again("fork")
  }
  jobs.consume(handle, { concurrency: 5 })
  await sendDuring({}, second)
  await pause(2_000)
  expect(log).toEqual(["first", "second", "end", "next"])
})

test("cancel deletes the kept message, and a later send is kept again", async () => {
  const { log } = logged(() => pause(500))
  const jobs = await sendDuring()
  expect([await jobs.cancel("x"), await jobs.cancel("x")]).toEqual([true, false])
  await jobs.send("fourth", { id: "x" })
  await pause(60_000)
  expect([log, await rows()]).toEqual([["first", "end", "fourth"], []])
})

const deletions = {
  cancel: (jobs) => jobs.cancel("x"),
  purge: (jobs) => jobs.purge({ state: "delayed" }),
  purgeGroup: (jobs) => jobs.purgeGroup("g"),
  deleteGroup: (jobs) => jobs.deleteGroup("g")
}

test.each(Object.keys(deletions))("%s deletes a retry together with its kept message", async (how) => {
  const { log } = logged(() => pause(200).then(setbacks.fails), { retry: "1h" })
  const jobs = await sendDuring({ group: "g" })
  await pause(500)
  await deletions[how](jobs)
  await pause(61_000)
  expect([log, await rows()]).toEqual([["first", "end"], []])
})

test("a kept message of another group starts when the job's group is deleted", async () => {
  const { log } = logged(never)
  const jobs = await sendDuring({ group: "g" }, { group: "h" })
  expect(await jobs.deleteGroup("g")).toBe(1)
  await pause(100)
  expect(log).toEqual(["first", "second"])
})

test("the kept message joins the end of its group, and does not hold the group back", async () => {
  const { log } = logged(() => pause(200), { keepOrder: true })
  const jobs = await sendDuring({ group: "g" })
  await jobs.send("other", { group: "g" })
  await pause(1_000)
  expect(log).toEqual(["first", "end", "other", "second"])
})

test("a send in a transaction is kept only if that commits, and once", async () => {
  const { db, jobs } = start()
  const { log } = logged(() => pause(500))
  await jobs.send("first", { id: "x" })
  await pause(50)
  const sendTwice = (tx) => Promise.all(["a", "b"].map((value) => tx.in(work).send(value, { id: "x" })))
  await db.transaction((tx) => sendTwice(tx).then(() => Promise.reject())).catch(() => {})
  expect(await jobs.counts()).toEqual({ ...none, running: 1 })
  await Promise.all([1, 2, 3].map(() => start().db.transaction(sendTwice)))
  await pause(60_000)
  expect([log, await rows()]).toEqual([["first", "end", "a"], []])
})

test.each(["waiting", "running"])(
  "a job sees the change of a transaction that found its id %s, however late it commits",
  async (state) => {
    const { db, jobs } = start()
    const seen = []
    const consume = () => jobs.consume(async () => seen.push(await db.total("changes")) && pause(100))
    await jobs.send("first", { id: "x" })
    if (state === "running") consume()
    await pause(10)
    const change = async (tx) => {
      await tx.in(work).send("second", { id: "x" })
      await tx.add("changes", 1n)
      await pause(500)
    }
    const changing = db.transaction(change, { isolation: "snapshot" })
    await pause(10)
    if (state === "waiting") consume()
    await changing
    await pause(1_000)
    expect(seen).toEqual([0n, 1n])
  }
)

test("a send with the id of a schedule's delayed successor follows that job, and the schedule goes on", async () => {
  const { jobs } = start()
  const log = []
  await jobs.repeat("tick", "tick", { cron: "*/10 * * * * *", overlap: "skip" })
  jobs.consume(async (job) => {
    if (log.push(job.value) === 1) await job.again("step", { delay: "1s" })
    if (job.value === "step") await jobs.send("kept", { id: job.id })
  })
  await pause(21_000)
  expect(log).toEqual(["tick", "step", "kept", "tick"])
})

test("a handler's send with its own id takes the place of a kept message", async () => {
  const { log } = logged(async ({ id }) => {
    await pause(200)
    await start().jobs.send("successor", { id, delay: "1s" })
  })
  await sendDuring()
  await pause(60_000)
  expect(log).toEqual(["first", "end", "successor"])
})

test("a handler's send with the id of another running job is an ordinary send", async () => {
  const { jobs } = start()
  const log = []
  const handle = async ({ value }) => {
    log.push(value)
    if (value === "first") await pause(500)
    if (value === "other") await jobs.send("from other", { id: "x" })
  }
  jobs.consume(handle, { concurrency: 5 })
  await sendDuring()
  await jobs.send("other", { id: "y" })
  await pause(60_000)
  expect(log).toEqual(["first", "other", "second"])
})

test("a handler's send with its own id also takes that place after done", async () => {
  const worker = start()
  const finish = (job) => async (tx) => {
    await job.done(tx)
    await tx.in(work).send("successor", { id: job.id })
  }
  const { log } = logged((job) => pause(200).then(() => worker.db.transaction(finish(job))), {}, worker)
  await sendDuring()
  await pause(60_000)
  expect(log.filter((line) => line !== "end")).toEqual(["first", "successor"])
})

const successors = {
  again: (job) => job.again("successor"),
  send: ({ id }, jobs) => jobs.send("successor", { id })
}

test.each(Object.keys(successors))(
  "a successor by %s follows a waiting message with keepId that was sent after done, and the id stays reserved",
  async (how) => {
    const worker = start()
    const log = []
    const handle = async (job) => {
      log.push(job.value)
      if (job.value !== "first") return
      await worker.db.transaction(job.done)
      await pause(1_000)
      await successors[how](job, worker.jobs)
    }
    worker.jobs.consume(handle, { concurrency: 5 })
    const { jobs } = start()
    await jobs.send("first", { id: "x" })
    await pause(200)
    await jobs.send("reserved", { id: "x", keepId: "1d", delay: "5s" })
    await pause(20_000)
    await jobs.send("duplicate", { id: "x", keepId: "1d" })
    await pause(60_000)
    expect(log).toEqual(["first", "reserved", "successor"])
  }
)

test("again after done follows a kept message with keepId that has started and postponed itself", async () => {
  const { db, jobs } = start()
  const log = []
  const handle = async (job) => {
    log.push(job.value)
    if (job.value === "second" && log.length === 2) return job.postpone("10s")
    if (job.value !== "first") return
    await pause(200)
    await db.transaction(job.done)
    await pause(2_000)
    await job.again("next")
  }
  jobs.consume(handle, { concurrency: 5 })
  await sendDuring({}, { keepId: "1d" })
  await pause(60_000)
  expect(log).toEqual(["first", "second", "second", "next"])
})

test.each(Object.keys(agains))("a successor replaces a kept message with keepId: %s", async (how) => {
  const worker = start()
  const { log } = logged((job) => pause(200).then(() => agains[how](job, worker.db)), {}, worker)
  await sendDuring({}, { keepId: "1d" })
  await pause(60_000)
  expect(log.filter((line) => line !== "end")).toEqual(["first", "next"])
})

test("a handler that runs again sends no second successor while the first one runs", async () => {
  const { jobs } = start()
  const log = []
  const handle = async ({ id, postpone, value }) => {
    log.push(value)
    if (value === "successor") return pause(5_000)
    await jobs.send("successor", { id })
    if (log.length < 3) await postpone("1s")
  }
  jobs.consume(handle, { concurrency: 5 })
  await jobs.send("first", { id: "x" })
  await pause(60_000)
  expect(log).toEqual(["first", "successor", "first"])
})

test.each(Object.keys(successors))(
  "a successor by %s runs although a kept message with keepId has finished after done, and the id stays reserved",
  async (how) => {
    const worker = start()
    const finish = async (job) => {
      await pause(200)
      await worker.db.transaction(job.done)
      await pause(2_000)
      await successors[how](job, worker.jobs)
    }
    const { log } = logged(finish, {}, worker)
    const jobs = await sendDuring({}, { keepId: "1d" })
    await pause(60_000)
    await jobs.send("duplicate", { id: "x" })
    await pause(60_000)
    expect(log.filter((line) => line !== "end")).toEqual(["first", "second", "successor"])
  }
)
