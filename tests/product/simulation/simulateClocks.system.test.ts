/** Wrong clocks must not fail a correct test. tests/product/mistakes has the programs that they must fail. */
import { afterEach, beforeEach, expect, setDefaultTimeout, spyOn, test } from "bun:test"
import { collection, queue, unchecked } from "reefkv"
import { simulate } from "reefkv/testing"

setDefaultTimeout(120_000)

const rows = collection("rows", { key: [String], value: unchecked() })
const mails = queue("mails", { value: unchecked() })
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))
/** Two seeds in a row have opposite orders of the clocks. */
const onlyClocks = {
  firstSeed: 8,
  seeds: 2,
  faults: { lostAnswers: false, kills: false, pauses: false, partitions: false, cluster: false }
}

let warnings: ReturnType<typeof spyOn>
beforeEach(() => {
  warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
})
afterEach(() => warnings.mockRestore())
const oneWarning = [[expect.stringMatching(/seed [89] only with right clocks.*clocks: false/)]]

test("check finds no row from the future", async () => {
  const save = (db, { name }) => db.in(rows).put([name], Date.now())
  const { faults } = await simulate({
    ...onlyClocks,
    processes: { ada: save, bob: save },
    check: async (db) => {
      for await (const [, at] of db.in(rows).list()) expect(at).toBeLessThanOrEqual(Date.now())
    }
  })
  expect([faults.clocks, warnings.mock.calls]).toEqual([2, []])
})

test("a test that measures with the times of two processes gets a warning", async () => {
  await simulate({
    ...onlyClocks,
    state: () => [],
    processes: { shop: (db, { state }) => db.in(mails).send(state.push(Date.now()), { delay: "1s" }) },
    workers: { mailer: (db, { state }) => db.in(mails).consume(() => state.push(new Date())) },
    check: (_, { state: [sent, ran] }) => expect(ran - sent).toBeGreaterThan(900)
  })
  expect(warnings.mock.calls).toEqual(oneWarning)
})

test("a program that needs the time of the database gets a warning", async () => {
  const shop = async (db) => {
    const id = await db.in(mails).send("reminder", { at: new Date(Date.now() + 1_500) })
    await sleep(500)
    await db.in(mails).cancel(id)
  }
  await simulate({
    ...onlyClocks,
    state: () => [],
    processes: { shop },
    workers: { mailer: (db, { state }) => db.in(mails).consume(({ value }) => state.push(value)) },
    check: (_, { state }) => expect(state).toEqual([])
  })
  expect(warnings.mock.calls).toEqual(oneWarning)
})

const stamp = (db, { name }) => sleep(name === "ada" ? 0 : 500).then(() => db.in(rows).put([name], Date.now()))

test.each([
  [
    "in the database",
    {
      processes: { ada: stamp, bob: stamp },
      check: async (db) => expect(await db.in(rows).get("ada")).toBeLessThan(await db.in(rows).get("bob"))
    }
  ],
  [
    "in the state",
    {
      state: () => [],
      processes: { shop: (db) => db.in(mails).send(Date.now() + 1_000) },
      workers: { mailer: (db, { state }) => db.in(mails).consume(({ value }) => state.push(Date.now() < value)) },
      check: (_, { state }) => expect(state).toEqual([true])
    }
  ]
])("the same calls with another outcome %s fail, and the message blames the clocks", async (_, program) => {
  const error = await simulate({ ...onlyClocks, ...program }).catch((thrown) => thrown)
  expect(error.message).toContain("This seed passes if the clocks of the processes agree")
})

test("a failure that needs no wrong clock is told without one", async () => {
  const options = { ...onlyClocks, processes: { ada: stamp, bob: stamp }, check: () => expect(1).toBe(2) }
  const error = await simulate(options).catch((thrown) => thrown)
  expect([error.reason, error.seed, error.message.includes("clock")]).toEqual(["failed", 8, false])
})
