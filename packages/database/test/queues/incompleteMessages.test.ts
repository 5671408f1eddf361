/** A handler gets no message that lacks a required field, or that has an invented random value. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { queue } from "../../../reefkv/src/index.ts"
import { jobWorld } from "./jobWorld.ts"

const { pause, start } = jobWorld()
const sent = { to: "ada" }
const mail = z.object({ to: z.string() })
const randomId = () => crypto.randomUUID()

const consumed = async (options) => {
  const { db, jobs } = start()
  await jobs.send(sent)
  const newer = db.in(queue("work", options))
  const handled = []
  newer.consume(({ value }) => void handled.push(value), { attempts: 1 })
  await pause(1_000)
  return { handled, dead: await Array.fromAsync(newer.dead()) }
}

test.each([
  ["a required field", z.string(), [], "id is required"],
  ["a random default", z.string().default(randomId), [], "id is not stored"],
  ["a random migration", z.string(), [(value) => ({ ...value, id: randomId() })], "id is not stored"]
])("an older message fails with %s, and stays as it was sent", async (_, id, migrations, problem) => {
  const { dead, handled } = await consumed({ value: mail.extend({ id }), migrations })
  expect(handled).toEqual([])
  expect(dead).toMatchObject([{ error: expect.stringContaining(problem) }])
  expect(dead[0].value).toEqual(sent)
})

test("constant defaults, the clock and migrations pass", async () => {
  const value = mail.extend({ id: z.string(), size: z.number().default(1), at: z.number().default(() => Date.now()) })
  const { handled } = await consumed({ value, migrations: [(old) => ({ ...old, id: old.to })] })
  expect(handled).toEqual([{ ...sent, id: "ada", size: 1, at: expect.any(Number) }])
})
