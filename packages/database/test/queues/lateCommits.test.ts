/** Rows that commit behind the place at which a consumer reads. */
import { expect, test } from "bun:test"
import { jobWorld, never, work } from "./jobWorld.ts"

const { pause, rows, start, world } = jobWorld()
const group = "a"

const sendSlowly = (ms: number, ...messages: Array<[string, object]>) =>
  start().db.transaction(async (tx) => {
    const ids = await Promise.all(messages.map((message) => tx.in(work).send(...message)))
    await pause(ms)
    return ids
  })
/** A process whose watches report nothing, as behind the lock of a dead writer. */
const deafProcess = () => {
  const watch = (options) => world().store.watch({ prefix: "unused", signal: options.signal })
  return world().process({}, { watch }).in(work)
}

test.each([
  [{ priority: 1 }, 9_000, 250],
  [{ group }, 9_000, 500],
  [{}, 500, 1_000],
  [{}, 9_000, 4_400],
  [{ priority: 1, delay: "1ms" }, 9_000, 4_400]
])("a busy consumer starts a message %j whose transaction took %d ms within %d ms", async (options, ms, lateMs) => {
  const { db, jobs } = start()
  const got = []
  await jobs.send("busy")
  jobs.consume(async ({ value }) => {
    got.push(value)
    await pause(got.length < 70 ? 0 : 200)
    if (value === "busy") await db.in(work).send("busy")
  })
  await pause(10)
  await sendSlowly(ms, ["slow", options])
  await pause(lateMs)
  expect(got).toContain("slow")
})

test("a message that commits during a take is not overtaken by its sender's next one", async () => {
  const got = []
  const sending = sendSlowly(8, ["1", {}]).then(() => start().jobs.send("2"))
  await pause(2)
  await start().jobs.send("other")
  deafProcess().consume(({ value }) => got.push(value) && sending)
  await pause(50)
  expect(got).toEqual(["other", "1", "2"])
})

test("a slow transaction's messages start by priority, although only the plain one is reported", async () => {
  let watches = 0
  // The first watch is that of the lanes.
  const watch = (options) =>
    world().store.watch(watches++ === 0 ? { prefix: "unused", signal: options.signal } : options)
  const got = []
  world()
    .process({}, { watch })
    .in(work)
    .consume(({ value }) => got.push(value))
  await pause(10)
  const sending = sendSlowly(300, ["plain", {}], ["urgent", { priority: 7 }])
  await pause(100)
  await start().jobs.send("other")
  await sending
  await pause(50)
  expect(got).toEqual(["other", "urgent", "plain"])
})

test.each(["", "cancel"])("delayed messages that commit after their time keep their place %s", async (cancel) => {
  const { jobs } = start()
  const got = []
  const gate = Promise.withResolvers<void>()
  const delayed = (ms: number): [string, object] => [`${ms}`, { group, delay: `${ms}ms` }]
  const sending = sendSlowly(1_000, delayed(20), delayed(10), delayed(2_000))
  await pause(995)
  await jobs.send("other")
  deafProcess().consume(({ value }) => got.push(value) && gate.promise, { groupConcurrency: 1 })
  const [, id] = await sending
  if (cancel) await jobs.cancel(id)
  await jobs.send("next", { group })
  gate.resolve()
  await pause(7_000)
  expect([got.join(" "), await rows()]).toEqual([cancel ? "other 20 next 2000" : "other 10 20 next 2000", []])
})

test("a delayed message does not overtake one that has committed before it", async () => {
  const sending = sendSlowly(100, ["delayed", { group, delay: "10ms" }])
  await pause(50)
  await start().jobs.send("quick", { group })
  await sending
  const got = []
  start().jobs.consume(({ value }) => got.push(value))
  await pause(10)
  expect([got, await rows()]).toEqual([["quick", "delayed"], []])
})

test("a message whose lease commits after its end stays the first of its group", async () => {
  await sendSlowly(0, ["0", { group }], ["1", { group }])
  let isDead = false
  const transaction = (body, options) =>
    world().store.transaction(async (txn) => {
      if (isDead) throw new Error("dead")
      const result = await body(txn)
      await pause(1_000)
      isDead = true
      return result
    }, options)
  world().process({}, { transaction }).in(work).consume(never, { groupConcurrency: 1, lease: "100ms" })
  await pause(995)
  await start().jobs.send("other", { priority: 1 })
  const got = []
  deafProcess().consume(({ attempt, value }) => got.push(`${value}/${attempt}`) && pause(10), { groupConcurrency: 1 })
  await pause(500)
  expect(got).toEqual(["other/1", "0/2", "1/1"])
})

test("the first message of a new queue wakes its consumer, also in a lane", async () => {
  const got = []
  start().jobs.consume(({ value }) => got.push(value))
  await pause(1_000)
  await start().jobs.send("first", { group })
  await pause(10)
  expect(got).toEqual(["first"])
})
