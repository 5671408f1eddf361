/** After `db.downgrade` of a queue has succeeded, no message has the newer format, and none gets it again. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { type Database, queue, UnrecoverableError, unchecked } from "../../../reefkv/src/index.ts"
import { decodeRow, rowsOf, tuplesWith } from "../../src/format/layout.ts"
import { decodeValue } from "../../src/format/values.ts"

const mails = queue("mails", { value: unchecked(), migrations: [{ rename: { mail: "email" } }] })
let world: VirtualStore
let db: Database
const start = (changes = {}) => world.process({ leaseMs: 100, onEvent: () => {} }, changes)
beforeEach(async () => {
  world = await virtualStore()
  db = start()
  await db.upgrade(mails)
})
afterEach(() => world.close())

const downgrade = (by = start()) => by.downgrade(mails, { migrations: 0 })
const stored = async () => {
  const rows = await world.store
    .snapshot()
    .scan(tuplesWith(rowsOf("mails")))
    .toArray()
  const all = rows.map(([, bytes]) => decodeValue(decodeRow(bytes).encoded))
  return all.filter((row) => row.value !== undefined).map(({ value, version }) => ({ value, version }))
}
const inOldForm = [{ value: { mail: "a" }, version: undefined }]

const stopped = async ({ signal }, consumer) => {
  void consumer.stop()
  while (!signal.aborted) await world.clock.pause(1_000)
  signal.throwIfAborted()
}

test.each([
  ["is renewed", () => world.clock.pause(60_000)],
  ["fails", () => Promise.reject(new Error("down"))],
  ["becomes a dead letter", () => Promise.reject(new UnrecoverableError("never"))],
  ["is postponed", (job) => job.postpone("1h")],
  ["is handed back", stopped]
])("a job that runs during the downgrade and then %s keeps the old form", async (_, end) => {
  await db.in(mails).send({ email: "a" })
  const [started, downgraded] = [Promise.withResolvers(), Promise.withResolvers()]
  const handler = async (job) => {
    started.resolve()
    await downgraded.promise
    await end(job, consumer)
  }
  const consumer = db.in(mails).consume(handler, { retry: "1h", stopTimeout: "1s" })
  await started.promise
  await downgrade()
  downgraded.resolve()
  await world.clock.pause(40_000)
  expect(await stored()).toEqual(inOldForm)
  await consumer.stop()
})

test.each([
  ["send", (access) => access.send({ email: "a" })],
  ["repeat", (access) => access.repeat("yearly", { email: "a" }, { cron: "0 0 1 6 *" })]
])("a %s that pauses during the downgrade stores the old form", async (_, call) => {
  let pause: Promise<void> | undefined
  const transaction = async (...args) => {
    await pause
    return world.store.transaction(...args)
  }
  const sender = start({ transaction }).in(mails)
  await sender.cancel(await sender.send({ email: "first" }))
  pause = downgrade()
  await call(sender)
  expect(await stored()).toEqual(inOldForm)
})

/** Returns a process in which `act` runs before each scan of a snapshot, and so between a rewrite and its check. */
const disturbedBy = (act: () => Promise<unknown>) => {
  const snapshot = (...args) => {
    const own = world.store.snapshot(...args)
    const scan = async function* (range) {
      await act()
      yield* world.store.snapshot().scan(range)
    }
    return new Proxy(own, { get: (_, name) => (name === "scan" ? scan : own[name]?.bind?.(own)) })
  }
  return start({ snapshot })
}
const lockedIn = queue("mails", { value: unchecked(), migrations: [({ mail }) => ({ email: mail })] })

test("a message that the rewrite has missed is converted by another pass", async () => {
  let sends = 1
  await downgrade(disturbedBy(async () => sends-- > 0 && db.in(lockedIn).send({ email: "a" })))
  expect(await stored()).toEqual(inOldForm)
})

test("the downgrade fails while messages in the newer format keep arriving", async () => {
  await expect(downgrade(disturbedBy(() => db.in(lockedIn).send({ email: "a" })))).rejects.toMatchObject({
    reason: "other-shape",
    message: expect.stringContaining("still in 1 of its messages")
  })
})
