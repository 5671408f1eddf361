/** A message that cannot be read does not stop its queue. */
import { expect, test } from "bun:test"
import { packKey } from "../../src/format/key.ts"
import { join, rowsOf } from "../../src/format/layout.ts"
import { encodeValue } from "../../src/format/values.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { events, failures, pause, rows, start, world } = jobWorld()
const cut = new Uint8Array(encodeValue({ value: "broken", attempts: 0 }).subarray(0, 12))

const overwrite = async (id: string, bytes: Uint8Array) => {
  const all = await world()
    .process()
    .in(work.messages)
    .list({ prefix: ["waiting"] })
    .toArray()
  const [key] = all.find(([, message]) => message.id === id)
  await world().store.transaction((txn) => txn.put(join(rowsOf("work"), packKey(key)), bytes))
}

test.each([
  ["is cut off", cut, {}],
  ["is null", new Uint8Array(encodeValue(null)), {}],
  ["is cut off in a group", cut, { group: "g" }],
  ["is cut off while it is delayed", cut, { group: "g", delay: "100ms" }]
])("a message that %s becomes a dead letter with its bytes, and reaches no handler", async (_, bytes, options) => {
  const { jobs } = start()
  for (const id of ["a", "b", "c"]) await jobs.send(id, { id, ...options })
  await overwrite("b", bytes)
  const got = []
  jobs.consume(({ value }) => got.push(value), { keepOrder: true })
  await pause(500)
  expect(failures()).toEqual(["failed", "job-failed b 1", "job-dead b 1"])
  events.length = 0
  expect(await jobs.resend("b")).toBe(true)
  await pause(500)
  expect([got, await jobs.counts()]).toEqual([["a", "c"], { ...none, dead: 1 }])
  const error = expect.stringContaining("the stored message is damaged")
  expect(await Array.fromAsync(jobs.dead())).toMatchObject([{ id: "b", value: bytes, error }])
  await jobs.discard("b")
  await pause(61_000)
  expect(await rows()).toEqual([])
})

test("a damaged retry stops holding its group back", async () => {
  const { jobs } = start()
  for (const id of ["a", "b"]) await jobs.send(id, { id, group: "g" })
  const got = []
  jobs.consume(({ id }) => (id === "a" ? Promise.reject(new Error("503")) : got.push(id)), { keepOrder: true })
  await pause(500)
  await overwrite("a", cut)
  await pause(1_000)
  expect([got, events.splice(0).at(-1)?.type]).toEqual([["b"], "job-dead"])
})
