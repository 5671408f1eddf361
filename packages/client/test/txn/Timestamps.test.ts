import { expect, test } from "bun:test"
import { Effect } from "effect"
import { Timestamps } from "../../src/txn/requests/Timestamps.ts"

/** In `calls`, "m" is a moment and "r" a read. `order` has the first requests that are answered; the others follow in order. */
const play = (calls: string, order: ReadonlyArray<number>) => {
  const requests: Array<() => void> = []
  const timestamp = () =>
    Effect.callback((resume) => {
      const ts = BigInt(requests.length + 1)
      requests.push(() => resume(Effect.succeed(ts)))
    })
  const timestamps = new Timestamps({ timestamp })
  const fibers = [...calls].map((call) =>
    Effect.runFork(call === "m" ? timestamps.takeForMoment(0) : timestamps.take(0))
  )
  for (const at of order) requests[at]()
  for (let at = order.length; at < requests.length; at++) requests[at]()
  expect(timestamps.hasWaitingMoment).toBe(false)
  return fibers.map((fiber) => fiber.pollUnsafe().value)
}

const ordersOf = (items: Array<number>): Array<Array<number>> =>
  items.length === 0
    ? [[]]
    : items.flatMap((item, at) => ordersOf(items.toSpliced(at, 1)).map((rest) => [item, ...rest]))

test("with answers in order, each call keeps the timestamp of its only request", () => {
  expect(play("rmrmmr", [])).toEqual([1n, 2n, 3n, 4n, 5n, 6n])
})

test("with answers in any order, timestamps are new, distinct, and above those of earlier moments", () => {
  for (const calls of ["mrrmr", "rmmmr", "mmmmm"]) {
    for (const order of ordersOf([0, 1, 2, 3, 4])) {
      const taken = play(calls, order)
      expect(new Set(taken).size).toBe(calls.length)
      for (const [at, ts] of taken.entries()) {
        expect(ts).toBeGreaterThan(BigInt(at))
        if (calls[at] === "m") expect(taken.slice(at).filter((later) => later < ts)).toEqual([])
      }
    }
  }
})

/** The test answers each request by calling its entry of `requests`. */
const withManualAnswers = () => {
  const requests = []
  const timestamp = () => Effect.callback((resume) => void requests.push(resume))
  return { requests, timestamps: new Timestamps({ timestamp }) }
}

test("a moment accepts a lower timestamp from a scheduler that has started from an older copy", () => {
  const { requests, timestamps } = withManualAnswers()
  for (const ts of [100n, 5n]) {
    const moment = Effect.runFork(timestamps.takeForMoment(0))
    requests.pop()(Effect.succeed(ts))
    expect(moment.pollUnsafe()?.value).toBe(ts)
  }
})

test("a moment keeps the timestamp from a later request if its own request fails", () => {
  const { requests, timestamps } = withManualAnswers()
  const moment = Effect.runFork(timestamps.takeForMoment(0))
  Effect.runFork(timestamps.take(0))
  requests[1](Effect.succeed(7n))
  requests[0](Effect.fail("timed out"))
  expect(moment.pollUnsafe()?.value).toBe(7n)
})
