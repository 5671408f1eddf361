/** A consumer of 0.3 moved and deleted a message, copied its fields, and knew no other rows. These tests write as it did. */
import { expect, test } from "bun:test"
import { withRead } from "@reefkv/client"
import { readShape, updateShape } from "../../src/collections/shapes/storedShape.ts"
import { queueKeys, serialOf } from "../../src/format/messages.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { failures, nowMs, pause, rows, start, world } = jobWorld()

const isMarked = async () => (await readShape(world().store.snapshot(), "work")).isRepaired === true

/** Makes the queue one that an earlier release has created. */
const unmark = async () => {
  await updateShape(world().store, "work", () => ({ isRepaired: undefined }))
  await pause(100)
}

/** Takes the first message. `to` makes its next key from the time; without it, the message is done. */
const older = (to?: (nowMs: number) => [string, number], fields = {}) =>
  start().db.transaction(async (tx) => {
    const table = tx.in(work.messages)
    const [[key, message]] = await table.list({ from: ["waiting", 0] }).toArray()
    await table.delete(...key)
    if (to === undefined) return
    await table.put([...to(await nowMs()), key[2], key[3]], { ...message, attempts: message.attempts + 1, ...fields })
  })
const leased = (ms: number) => ["waiting", ms + 1_000]

test("only messages lie where an older consumer looks for them", async () => {
  const { jobs } = start()
  await jobs.send("a", { id: "zzz", delay: "1h" })
  await jobs.repeat("zzz", "b", { cron: "@daily" })
  expect((await rows()).filter((kind) => kind >= "waiting")).toEqual(["waiting"])
})

test("an id is in use while an older consumer has its message, and free when that has ended it", async () => {
  const { jobs } = start()
  await jobs.send("a", { id: "x", keepId: "1ms" })
  await older(leased)
  await jobs.send("duplicate", { id: "x" })
  expect([await jobs.counts(), await jobs.cancel("x")]).toEqual([{ ...none, running: 1 }, false])
  await older()
  await pause(1_100)
  await jobs.send("b", { id: "x", keepId: "10s" })
  await older()
  await jobs.send("duplicate", { id: "x" })
  expect(await jobs.counts()).toEqual(none)
  await pause(10_001)
  await jobs.send("c", { id: "x", keepId: "10s" })
  await older(() => ["dead", 0], { error: "no" })
  await jobs.send("d", { id: "x" })
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1, dead: 1 })
  // The "kept" row of the message "b" waits for a consumer's sweep.
  expect([await jobs.discard("x"), await jobs.cancel("x"), await rows()]).toEqual([true, true, ["kept"]])
})

test.each([{}, { attempts: 2, error: "an earlier attempt" }])(
  "a last attempt that an older consumer has lost makes no dead letter: %j",
  async (fields) => {
    const { jobs } = start()
    await jobs.send("a")
    await older(leased, fields)
    const got = []
    jobs.consume(({ attempt }) => got.push(attempt), { attempts: fields.attempts ?? 1 })
    await pause(1_100)
    expect([got, failures(), await rows()]).toEqual([[(fields.attempts ?? 1) + 1], [], []])
  }
)

test("a delayed message of an older sender can be cancelled behind many others", async () => {
  const { db, jobs } = start()
  const sent = await db.snapshot().timestamp()
  await db.in(work.messages).put(["waiting", (await nowMs()) + 9e9, sent, 0], { value: "a", attempts: 0 })
  await db.transaction((tx) => Promise.all(Array.from({ length: 100 }, () => tx.in(work).send("other"))))
  expect([await jobs.cancel(`${sent}-0`), await jobs.counts()]).toEqual([true, { ...none, waiting: 100 }])
})

test("a message keeps the fields of a newer package through a retry, its death and a resend", async () => {
  const { db, jobs } = start()
  const id = await jobs.send("a")
  await older((ms) => ["waiting", ms], { attempts: 0, colour: 3 })
  const consumer = jobs.consume(() => Promise.reject("no"), { attempts: 2 })
  await pause(1_100)
  await consumer.stop()
  expect(await jobs.resend(id)).toBe(true)
  const [[, message]] = await db
    .in(work.messages)
    .list({ prefix: ["waiting"] })
    .toArray()
  expect(message).toEqual({ value: "a", attempts: 0, colour: 3, hasPlace: true })
})

test("what an older consumer leaves of its messages is deleted, but not the id of one that it still has or that is kept", async () => {
  const { jobs } = start()
  await jobs.send("a", { id: "done" })
  await jobs.send("b", { id: "kept", keepId: "1h" })
  await jobs.send("c", { id: "retried" })
  await older()
  await older()
  await older((ms) => ["waiting", ms + 3_600_000], { error: "no" })
  await unmark()
  jobs.consume(() => {})
  await pause(100)
  expect([await rows(), await isMarked()]).toEqual([["id:kept", "id:retried", "kept", "place", "waiting"], true])
})

test("due messages of a group run although they were left without a promotion", async () => {
  const { db, jobs } = start()
  for (const value of ["a", "b"]) await jobs.send(value, { group: "g", delay: "1s" })
  await jobs.send("c", { group: "g", delay: "1h" })
  const table = db.in(work.messages)
  await table.deleteMany(await table.list({ from: queueKeys.promote(1, [0n, 0]), to: ["placf"] }).keys())
  await pause(100_000)
  await unmark()
  const got = []
  jobs.consume(({ value }) => got.push(value))
  await pause(1_200)
  expect(got).toEqual(["a", "b"])
  world().block(3_440_000)
  await pause(60_000)
  expect([got, await jobs.counts()]).toEqual([["a", "b", "c"], none])
})

test("a new queue is marked from the start, and no call scans it", async () => {
  const { db, jobs } = start()
  await jobs.send("a", { delay: "1h" })
  expect(await isMarked()).toBe(true)
  // A repair would delete this row.
  await db.in(work.messages).put(queueKeys.deadId("x", [1n, 0]), true)
  jobs.consume(() => {})
  await pause(1_000)
  expect([await jobs.resend("y"), (await rows())[0]]).toEqual([false, "dead:x"])
})

test("the jobs and the calls of a healthy queue do not wait for its repair", async () => {
  await start().jobs.send("a", { id: "a" })
  await unmark()
  const snapshot = (options) => {
    const real = world().store.snapshot(options)
    const late = (request, done) => {
      if (request.page === undefined) return real.reader.read(request, done)
      void pause(60_000).then(() => real.reader.read(request, done))
      return () => {}
    }
    return options?.timestamp === undefined ? real : withRead({ ...real, hold: undefined }, late)
  }
  const jobs = world().process({}, { snapshot }).in(work)
  const got = []
  jobs.consume(({ value }) => got.push(value))
  await jobs.send("b", { id: "b", delay: "1h" })
  await pause(100)
  expect([got, await jobs.cancel("b"), await isMarked()]).toEqual([["a"], true, false])
  await pause(240_000)
  expect(await isMarked()).toBe(true)
})

test("the repair lets other work run between its pages, even if the store answers at once", async () => {
  const { db } = start()
  await db.transaction((tx) => Promise.all(Array.from({ length: 1_000 }, () => tx.in(work).send("a", { priority: 1 }))))
  await unmark()
  const all = await world().store.snapshot().scan().toArray()
  const values = new Map(all.map(([key, value]) => [key.toHex(), value]))
  let [sinceTurn, most] = [0, 0]
  const atOnce = {
    scan: ({ end, start }) => ({
      pages: () => [all.filter(([key]) => Buffer.compare(start, key) <= 0 && Buffer.compare(key, end) < 0)]
    }),
    getMany: async (keys) => {
      sinceTurn += keys.length
      most = Math.max(most, sinceTurn)
      setImmediate(() => {
        sinceTurn = 0
      })
      return keys.map((key) => values.get(key.toHex()))
    }
  }
  const snapshot = (options) => (options?.timestamp === undefined ? world().store.snapshot(options) : atOnce)
  await world().process({}, { snapshot }).in(work).discard("unknown")
  expect([most, await isMarked()]).toEqual([256, true])
})

test("a transaction that meets a stale locator gets the right answers in each run, and commits once", async () => {
  const { db, jobs } = start()
  for (const id of ["done", "moved"]) await jobs.send(id, { id })
  await older()
  await older((ms) => ["waiting", ms + 3_600_000], { error: "no" })
  await unmark()
  const answers = []
  await db.transaction(async (tx) => {
    answers.push(await tx.in(work).cancel("moved"))
    await tx.in(work).send("again", { id: "done" })
  })
  expect([answers, await jobs.counts()]).toEqual([[true, true], { ...none, waiting: 1 }])
})

test("a dead letter without its id row is found", async () => {
  const { db, jobs } = start()
  await jobs.send("a", { id: "x" })
  await older(() => ["dead", 0], { error: "no" })
  // Releases up to 0.13 deleted these rows in the background, so no stale locator shows the fault.
  const table = db.in(work.messages)
  await table.deleteMany(await table.list({ from: ["id:"], to: ["waiting"] }).keys())
  await unmark()
  expect([await jobs.resend("x"), await jobs.counts()]).toEqual([true, { ...none, waiting: 1 }])
})

/** More faults of each kind than one transaction corrects. */
const count = 40
const breakMany = async () => {
  const { db } = start()
  const table = db.in(work.messages)
  for (const end of ["done", "dead", "moved"]) {
    await db.transaction(async (tx) => {
      for (let i = 0; i < count; i++) await tx.in(work).send(`${end} ${i}`, { id: `${end} ${i}`, group: `g${i % 3}` })
    })
    const all = await table.list({ prefix: ["waiting"] }).toArray()
    await table.deleteMany(all.map(([key]) => key))
    const to = end === "dead" ? ["dead", 0] : ["waiting", (await nowMs()) + 60_000]
    const failed = all.map(([key, message]) => [[...to, key[2], key[3]], { ...message, attempts: 1, error: "no" }])
    if (end !== "done") await table.putMany(failed)
  }
  await unmark()
}

const expectRepaired = async () => {
  const kinds = Object.groupBy(await rows(), (kind) => kind.split(" ")[0])
  const counts = Object.fromEntries(Object.entries(kinds).map(([kind, all]) => [kind, all.length]))
  expect(counts).toEqual({ dead: count, "dead:dead": count, "id:moved": count, place: 2 * count, waiting: count })
  expect(await isMarked()).toBe(true)
}

test("several repairs can run at once", async () => {
  await breakMany()
  expect(await Promise.all([1, 2, 3].map(() => start().jobs.discard("unknown")))).toEqual([false, false, false])
  await expectRepaired()
})

test("a repair whose process dies after each commit is finished by later ones", async () => {
  await breakMany()
  let deaths = 0
  while (!(await isMarked())) {
    let isDead = false
    const transaction = async (body, options) => {
      if (isDead) throw new Error("dead")
      const before = String(await rows())
      const result = await world().store.transaction(body, options)
      isDead = before !== String(await rows())
      return result
    }
    const outcome = await world().process({}, { transaction }).in(work).discard("unknown").catch(String)
    if (outcome !== false) deaths += 1
    expect(outcome === false || outcome.includes("dead")).toBe(true)
  }
  expect(deaths).toBeGreaterThanOrEqual(7)
  await expectRepaired()
})

test("a repair beside senders and consumers loses and repeats no message", async () => {
  await breakMany()
  await pause(60_000)
  const got = []
  for (const { jobs } of [start(), start()]) jobs.consume(({ value }) => got.push(value), { concurrency: 4 })
  const { jobs } = start()
  const names = (prefix: string) => Array.from({ length: count }, (_, i) => `${prefix} ${i}`)
  await Promise.all(names("done").map((id) => jobs.send(id, { id, group: "g0" })))
  await pause(125_000)
  expect(got.toSorted()).toEqual([...names("done"), ...names("moved")].toSorted())
  expect([await jobs.discardAll(), await rows()]).toEqual([count, []])
})

test("a damaged message does not stop the repair", async () => {
  const { db, jobs } = start()
  await jobs.send("a", { id: "x", delay: "1h" })
  const [key] = await db
    .in(work.messages)
    .list({ prefix: ["waiting"] })
    .keys()
  await db.in(work.messages).put(key, "no message")
  await unmark()
  expect([await jobs.discard("y"), await isMarked(), await rows()]).toEqual([false, true, ["id:x", "place", "waiting"]])
})

const firstRow = async (kind: string) => {
  const table = start().db.in(work.messages)
  const [row] = await table.list({ prefix: [kind] }).toArray()
  return row
}

test("a message that an older release has resent does not take the id of a later message", async () => {
  const { db, jobs } = start()
  await jobs.send("resent", { id: "x" })
  const resent = await firstRow("waiting")
  await jobs.cancel("x")
  await jobs.send("later", { id: "x", delay: "1h" })
  await db.in(work.messages).put(...resent)
  await unmark()
  await jobs.discard("unknown")
  expect([await jobs.cancel("x"), await jobs.counts()]).toEqual([true, { ...none, waiting: 1 }])
})

test("an ended message does not keep an id that an unfinished message shares", async () => {
  const { db, jobs } = start()
  const table = db.in(work.messages)
  await jobs.send("unfinished", { id: "x", delay: "1h" })
  const serial = serialOf((await firstRow("waiting"))[0])
  await table.delete(...queueKeys.id("x"))
  await jobs.send("successor", { id: "x", keepId: "1h" })
  await table.put(queueKeys.id("x"), { ...(await table.get(...queueKeys.id("x"))), earlier: [serial] })
  await older()
  await unmark()
  await jobs.discard("unknown")
  expect([await jobs.cancel("x"), await jobs.counts()]).toEqual([true, none])
})

test("a row that has become right since the scan is not corrected", async () => {
  const { db, jobs } = start()
  await jobs.send("a", { id: "x" })
  await older(() => ["dead", 0], { error: "no" })
  await jobs.cancel("x")
  const letter = await firstRow("dead")
  await db.in(work.messages).delete(...letter[0])
  await unmark()
  const snapshot = (options) => {
    const real = world().store.snapshot(options)
    const getMany = (keys) => real.getMany(keys).finally(() => db.in(work.messages).put(...letter))
    return options?.timestamp === undefined ? real : { scan: (range) => real.scan(range), getMany }
  }
  await world().process({}, { snapshot }).in(work).discard("unknown")
  expect(await rows()).toEqual(["dead", "dead:x"])
})

test("a consumer retries a repair that has failed", async () => {
  await start().jobs.send("a", { delay: "1h" })
  await unmark()
  let isBroken = true
  const snapshot = (options) => {
    if (isBroken && options?.timestamp !== undefined) throw new Error("no")
    return world().store.snapshot(options)
  }
  const db = world().process({ onEvent: () => {} }, { snapshot })
  const consumer = db.in(work).consume(() => {})
  await pause(1_000)
  expect(await isMarked()).toBe(false)
  isBroken = false
  await pause(11_000)
  expect(await isMarked()).toBe(true)
  await consumer.stop()
})
