import { expect, test } from "bun:test"
import { Effect, Schema } from "effect"
import { TestClock } from "effect/testing"
import type { AskPort } from "../../src/node/askPort.ts"
import { askEveryMs, pollReplication, repeatAfterAnswers } from "../../src/node/watchReplication.ts"

const regions = { count: 4, replicas_wanted: 3 }
const status = (complete: number, more: object = {}) => ({
  regions,
  replication: {
    replicas: 3,
    complete_regions: complete,
    regions_lacking_voters: 4 - complete,
    single_copy_regions: 0,
    remaining_bytes: 100 * (4 - complete),
    text: `${complete} of 4`,
    ...more
  }
})
const noAnswer = undefined

/** Gives one answer in each interval. Returns the reports as `interval type: message`. */
const reportsAfter = (answers: ReadonlyArray<object | undefined>) =>
  Effect.gen(function* () {
    const reports: Array<string> = []
    let at = -1
    const ask: AskPort = (_address, _path, schema) =>
      Effect.mapError(Schema.decodeUnknownEffect(schema)(answers[++at]), () => ({ message: "", isClosed: true }))
    yield* Effect.forkScoped(
      pollReplication(ask, "a", ({ message, type }) => reports.push(`${at} ${type}: ${message}`))
    )
    yield* TestClock.adjust(answers.length * askEveryMs - 1)
    expect(at).toBe(answers.length - 1)
    return reports
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

test.each([
  ["a healthy cluster", [status(4), status(4), status(4)]],
  ["voters that are lacking for a moment", [status(0), status(4), status(3), status(4)]],
  ["a learner that catches up", Array(3).fill(status(3, { regions_lacking_voters: 0 }))],
  ["a rolling restart", [noAnswer, status(4), noAnswer, status(4)]]
])("nothing is reported for %s", async (_, answers) => {
  expect(await reportsAfter(answers)).toEqual([])
})

test("each step of a growth is reported, then its end once, and then a later repair", async () => {
  const answers = [0, 0, 0, 2, 4, 4, 1, 1, 4].map((complete) => status(complete))
  answers[2] = status(0, { remaining_bytes: 350 })
  expect(await reportsAfter(answers)).toEqual([
    "1 replication-progress: 0 of 4",
    "2 replication-progress: 0 of 4",
    "3 replication-progress: 2 of 4",
    "4 replication-complete: 4 of 4",
    "7 replication-progress: 1 of 4",
    "8 replication-complete: 4 of 4"
  ])
})

test("a stalled growth is reported every ten minutes, although writes change its size", async () => {
  const answers = Array.from({ length: repeatAfterAnswers + 5 }, (_, at) => status(1, { remaining_bytes: 300 + at }))
  expect(await reportsAfter(answers)).toEqual(["1 replication-progress: 1 of 4", "61 replication-progress: 1 of 4"])
})

test("neither a missing answer nor the loss of stores ends a growth", async () => {
  const answers = [status(1), status(1), noAnswer, noAnswer, status(4, { replicas: 1 }), status(4)]
  expect(await reportsAfter(answers)).toEqual(["1 replication-progress: 1 of 4", "5 replication-complete: 4 of 4"])
})
