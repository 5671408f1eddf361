/** Groups beside slow senders, newer programs, purges and lost slots. */
import { expect, test } from "bun:test"
import { queue, unchecked } from "../../../reefkv/src/index.ts"
import { queueKeys } from "../../src/format/messages.ts"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { events, pause, start, world } = jobWorld()
const ada = { group: "ada" }

test("a message that became due during a sender's transaction runs before that sender's", async () => {
  const { db, jobs } = start()
  await jobs.send("first", ada)
  await jobs.send("delayed", { ...ada, delay: "200ms" })
  const got = []
  start().jobs.consume(({ value }) => got.push(value) === 1 && pause(2_000), { concurrency: 2, keepOrder: true })
  await db.transaction((tx) => Promise.all([tx.in(work).send("slow", ada), pause(500)]))
  await pause(3_000)
  expect(got).toEqual(["first", "delayed", "slow"])
})

test("with keepOrder, a message for a newer program holds its group back", async () => {
  const { db, jobs } = start()
  await db.in(queue("work", { value: unchecked(), migrations: [(value) => value] })).send("newer", ada)
  await jobs.send("behind", ada)
  await jobs.send("other", { group: "bob" })
  const got = []
  jobs.consume(({ value }) => got.push(value), { keepOrder: true })
  await pause(500)
  expect([got, events.splice(0).map(({ type }) => type)]).toEqual([["other"], ["failed"]])
})

test("a purge leaves what is sent to a group while it works", async () => {
  const { jobs } = start()
  await jobs.send("old", ada)
  const transaction = (body, options) =>
    world()
      .store.transaction(body, options)
      .finally(() => pause(100))
  const purging = world().process({}, { transaction }).in(work).purge()
  await pause(50)
  await jobs.send("new", ada)
  expect([await purging, await jobs.counts()]).toEqual([1, { ...none, waiting: 1 }])
})

test("the status names a handler without a timeout that hangs after done", async () => {
  const { db, jobs, kill } = start()
  await jobs.send("hangs", { ...ada, id: "7" })
  jobs.consume((job) => db.transaction((tx) => job.done(tx)).then(never), { keepOrder: true })
  await pause(59_000)
  expect((await jobs.status()).longRunning).toBeUndefined()
  await pause(2_000)
  expect(await jobs.status()).toMatchObject({ ...none, longRunning: [{ id: "7", group: "ada" }] })
  kill()
})

test("the status forgets a hung handler whose process has died", async () => {
  const { jobs, kill } = start()
  await jobs.send("hangs", ada)
  jobs.consume(never, { keepOrder: true, lease: "1s", timeout: "10ms" })
  await pause(100)
  expect((await jobs.status()).hung).toHaveLength(1)
  kill()
  await pause(2_000)
  expect((await start().jobs.status()).hung).toBeUndefined()
})

test("the signal tells a handler that has called done when another one has its slot", async () => {
  const { db, jobs } = start()
  await jobs.send("first", ada)
  const signals = []
  jobs.consume((job) => signals.push(job.signal) && db.transaction(job.done).then(never), {
    keepOrder: true,
    lease: "1s"
  })
  await pause(500)
  expect(signals[0].aborted).toBe(false)
  await db.in(work.messages).patch(queueKeys.slot("ada", 0), { taken: 1n })
  await pause(500)
  expect(signals[0].aborted).toBe(true)
})
