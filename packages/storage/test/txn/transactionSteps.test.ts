import { describe, expect, test } from "bun:test"
import type { TransactionStep } from "../../src/command/TransactionSteps.ts"
import { type StepShape, stepsPerSecondMax, TransactionSteps } from "../../src/command/TransactionSteps.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { text } from "../support/world.ts"

const recorder = () => {
  const steps: Array<TransactionStep> = []
  const sink = { isOn: true, listening: () => sink.isOn, emit: (step: TransactionStep) => void steps.push(step) }
  return { steps, sink }
}

describe("steps of transactions", () => {
  test("each request of a transaction is one event with its keys and its result", async () => {
    const { sink, steps } = recorder()
    const world = await makeTxnWorld({}, { steps: sink })
    await world.prewrite(100, { a: "1", b: "2" })
    await world.prewrite(200, { b: "3" })
    await world.commit(100, 110, ["a", "b"])
    await world.lock(300, "a")
    await world.rollback(300, ["a"])
    expect(
      steps.map(({ error, keys, startTs, step }) => [step, Number(startTs), keys.map(text).join(), error])
    ).toEqual([
      ["prewrite", 100, "a,b", ""],
      ["prewrite", 200, "b", "locked by transaction 100"],
      ["commit", 100, "a,b", ""],
      ["lock", 300, "a", ""],
      ["rollback", 300, "a", ""]
    ])
    expect(steps[0]).toMatchObject({ type: "TransactionStep", regionId: 1 })
    expect(text(steps[0]!.primary)).toBe("a")
    await world.close()
  })

  test("a prewrite that has committed too says so, because no commit follows", async () => {
    const { sink, steps } = recorder()
    const world = await makeTxnWorld({}, { steps: sink })
    await world.prewrite(100, { a: "1", b: "2" }, { tryOnePc: true })
    await world.prewrite(200, { c: "3" })
    expect(steps.map(({ isOnePhase }) => isOnePhase)).toEqual([true, false])
    await world.close()
  })

  test("nothing is described while nothing listens", async () => {
    const { sink, steps } = recorder()
    sink.isOn = false
    const world = await makeTxnWorld({}, { steps: sink })
    await world.prewrite(100, { a: "1" })
    expect(steps).toEqual([])
    await world.close()
  })
})

describe("a busy store", () => {
  const shape: StepShape<bigint, void> = {
    step: "prewrite",
    startTsOf: (startTs) => startTs,
    keysOf: () => [],
    errorOf: () => ""
  }
  /** Two steps of each transaction, in one second. */
  const second = (watch: TransactionSteps, transactions: number) => {
    for (let ts = 1; ts <= transactions; ts++) {
      for (let step = 0; step < 2; step++) watch.begin(shape, BigInt(ts) << 18n, 1)?.()
    }
  }

  test("sends a bounded number of events a second, and soon all steps of the transactions that it shows", () => {
    const { sink, steps } = recorder()
    let nowMs = 0
    const watch = new TransactionSteps(sink, () => nowMs)
    for (let i = 0; i < 12; i++) {
      nowMs += 1_000
      steps.length = 0
      second(watch, 10_000)
      expect(steps.length).toBeLessThanOrEqual(stepsPerSecondMax)
    }
    expect(steps.length).toBeGreaterThan(stepsPerSecondMax / 8)
    const ofEach = Map.groupBy(steps, ({ startTs }) => startTs)
    expect([...ofEach.values()].every((own) => own.length === 2)).toBe(true)
  })

  test("shows every transaction again when it has few", () => {
    const { sink, steps } = recorder()
    let nowMs = 0
    const watch = new TransactionSteps(sink, () => nowMs)
    for (let i = 0; i < 12; i++) {
      nowMs += 1_000
      second(watch, 10_000)
    }
    for (let i = 0; i < 12; i++) {
      nowMs += 1_000
      steps.length = 0
      second(watch, 10)
    }
    expect(steps).toHaveLength(20)
  })
})
