/** A write that starts after its transaction's function has returned sends the event `task-not-awaited`. */
import { afterAll, beforeAll, beforeEach, describe, expect, spyOn, test } from "bun:test"
import { callingTransaction } from "@reefkv/client/internal"
import { collection, type Database, queue, unchecked } from "../../../reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../../../reefkv/test/virtualStore.ts"
import { makeWarn } from "../../src/events/events.ts"

const options = { key: [Number], keyFields: ["id"], generate: "serial", value: unchecked() }
const [items, others] = [collection("items", options), collection("others", options)]
const mails = queue("mails", { value: unchecked() })

let world: VirtualStore
let db: Database
let events: Array<{ collection: string }>
beforeAll(async () => {
  world = await virtualStore()
})
beforeEach(async () => {
  events = []
  db = world.process({ onEvent: (event) => void (event.type === "task-not-awaited" && events.push(event)) })
  for (const rows of [items, others]) await db.in(rows).put(1, { id: 1 })
})
afterAll(() => world.close())

/** Runs `write` in a task that reads first, and that the function does not await. */
const afterRead = async (write) => {
  let task: Promise<unknown>
  await db.transaction(async (tx) => {
    await tx.in(others).put(2, { id: 2 })
    task = tx
      .in(others)
      .count()
      .then(() => write(tx))
  })
  await task
}

describe.each([
  ["put", "items", (tx) => tx.in(items).put(1, { id: 1 })],
  ["patch", "items", (tx) => tx.in(items).patch(1, { n: 1 })],
  ["expire", "items", (tx) => tx.in(items).expire(1, "1h")],
  ["createMany", "items", (tx) => tx.in(items).createMany([{}, {}])],
  ["clear", "items", (tx) => tx.in(items).clear()],
  ["copyFrom", "items", (tx) => tx.in(items).copyFrom(tx.in(others))],
  ["delete of a list", "items", (tx) => tx.in(items).list().delete()],
  ["add", "", (tx) => tx.add("visits", 1n)],
  ["send", "mails", (tx) => tx.in(mails).send(1, { id: "a" })],
  ["cancel", "mails", (tx) => tx.in(mails).cancel("a")]
])("%s", (_, name, write) => {
  test("is reported once, and only if it starts after the function", async () => {
    await db.transaction((tx) => void write(tx))
    expect(events).toEqual([])
    await afterRead(write)
    await afterRead(write)
    expect(events).toMatchObject([{ collection: name }])
  })

  test("says after the commit that the transaction went on without it", async () => {
    const { tx } = await db.transaction((tx) => ({ tx }))
    const error = await write(tx).catch((error) => error)
    expect([error.reason, events.length]).toEqual(["invalid-argument", 1])
    expect(error.message).toContain("went on without it")
  })
})

test.each([0, 1, 2, 3, 4])("the order of a write after %d microtasks and the return decides", async (microtasks) => {
  let hasReturned = false
  let isLate: boolean
  await db.transaction(async (tx) => {
    await tx.in(others).delete(1)
    const task = async () => {
      for (let i = 0; i < microtasks; i++) await undefined
      isLate = hasReturned
      await tx.in(items).delete(1)
    }
    void task()
    await undefined
    hasReturned = true
  })
  expect([isLate, events.length]).toEqual(microtasks > 1 ? [true, 1] : [false, 0])
})

test.each(["collection", "queue"])("a write by the schema of a %s is not reported", async (kind) => {
  await db.transaction((tx) => {
    const validate = async (value) => {
      await tx.in(items).count()
      await tx.in(items).put(1, { id: 1, kind })
      return { value }
    }
    const value = { "~standard": { version: 1, vendor: "test", validate } }
    if (kind === "queue") void tx.in(queue("checkedMails", { value })).send(1)
    else void tx.in(collection("checked", { key: [Number], value })).put(1, 1)
  })
  expect([events, await db.in(items).get(1)]).toEqual([[], { id: 1, kind }])
})

test("a late write of the program is reported while the schema of a queue is running", async () => {
  const { promise, resolve } = Promise.withResolvers<void>()
  const validate = (value) => promise.then(() => ({ value }))
  const slowMails = queue("slowMails", { value: { "~standard": { version: 1, vendor: "test", validate } } })
  await db.transaction((tx) => {
    const table = tx.in(items)
    void tx.in(slowMails).send(1)
    void table.count().then(() => table.delete(1).finally(resolve))
  })
  expect(events).toMatchObject([{ collection: "items" }])
})

test("the schema of a queue reads the earlier writes of its transaction", async () => {
  let seen: unknown
  await db.transaction((tx) => {
    const validate = async (value) => {
      seen = await tx.in(items).get(1)
      return { value }
    }
    void tx.in(items).patch(1, { n: 2 })
    void tx.in(queue("readingMails", { value: { "~standard": { version: 1, vendor: "test", validate } } })).send(1)
  })
  expect(seen).toEqual({ id: 1, n: 2 })
})

test("an awaited task that outlives a failed Promise.all is not reported", async () => {
  const { promise, resolve } = Promise.withResolvers<void>()
  let task: Promise<unknown>
  const failed = db.transaction((tx) => {
    task = promise.then(() => tx.in(items).delete(1)).catch(({ message }) => message)
    return Promise.all([task, Promise.reject(new Error("sold out"))])
  })
  expect(await failed.catch(({ message }) => message)).toBe("sold out")
  resolve()
  expect([await task, events]).toEqual([expect.stringContaining("or has failed"), []])
})

test("a late job.done is reported", async () => {
  const jobs = db.in(queue("jobs", { value: unchecked() }))
  const { promise, reject, resolve } = Promise.withResolvers<void>()
  await jobs.send(1)
  const consumer = jobs.consume((job) => afterRead((tx) => job.done(tx)).then(resolve, reject))
  await promise
  await consumer.stop()
  expect(events).toMatchObject([{ collection: "jobs" }])
})

test("the listener runs outside the transaction", async () => {
  const inside: Array<boolean> = []
  db = world.process({ onEvent: () => void inside.push(callingTransaction() !== undefined) })
  await afterRead((tx) => tx.in(items).delete(1))
  expect(inside).toEqual([false])
})

test("the default warning names the collection and Promise.all", async () => {
  await afterRead((tx) => tx.in(items).delete(1))
  using printed = spyOn(process, "emitWarning").mockImplementation(() => {})
  makeWarn()(events[0])
  expect(printed.mock.calls.join()).toMatch(/items: .*Promise\.all/)
})
