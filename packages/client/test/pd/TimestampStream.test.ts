import { describe, expect, test } from "bun:test"
import type { GrpcChannel, StreamListener } from "@reefkv/rpc"
import { composeTimestamp, pdpb } from "@reefkv/wire"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { TimestampStream } from "../../src/pd/TimestampStream.ts"

/** A scheduler that answers when the test says so. `ends` has each caller's timestamp or error, in order. */
const withStream = (
  body: (scheduler: {
    readonly stream: TimestampStream
    readonly take: (callers: number, deadlineMs?: number) => void
    readonly requests: Array<number>
    readonly answer: (logical: number, count?: number) => void
    readonly ends: Array<string>
  }) => Effect.Effect<void>
): Promise<void> =>
  Effect.gen(function* () {
    const requests: Array<number> = []
    const ends: Array<string> = []
    /** For the end of the turn. */
    const tasks: Array<() => void> = []
    let listener: StreamListener<pdpb.TsoResponse> | undefined
    const channel = {
      bidi: (_: unknown, given: StreamListener<pdpb.TsoResponse>) => {
        listener = given
        return { write: ({ count }: pdpb.TsoRequest) => requests.push(count) > 0, cancel: () => ends.push("cancelled") }
      }
    } as unknown as GrpcChannel
    const stream = new TimestampStream(
      channel,
      pdpb.RequestHeader.create(),
      yield* FiberSet.makeRuntime<never, void, never>(),
      (task) => tasks.push(task)
    )
    const take = (callers: number, deadlineMs?: number): void => {
      for (let i = 0; i < callers; i++) {
        stream.take({
          deadlineMs,
          onTimestamp: (ts) => ends.push(`${ts - composeTimestamp(7, 0)}`),
          onFail: (error) => ends.push(error.message)
        })
      }
      for (const task of tasks.splice(0)) task()
    }
    const answer = (logical: number, count = requests.at(-1) ?? 0): void =>
      listener?.message(pdpb.TsoResponse.create({ count, timestamp: pdpb.Timestamp.create({ physical: 7, logical }) }))
    yield* body({ stream, take, requests, answer, ends })
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

describe("timestamps", () => {
  test("after a timestamp from a store, only the answer to a later request tells the clock offset", () =>
    withStream(({ answer, stream, take }) =>
      Effect.sync(() => {
        take(1)
        stream.onStoreTimestamp()
        answer(1)
        expect(stream.knowsLead).toBe(false)
        take(1)
        answer(2)
        expect(stream.knowsLead).toBe(true)
      })
    ))

  test("callers of one turn share a request", () =>
    withStream(({ answer, ends, requests, take }) =>
      Effect.sync(() => {
        take(3)
        expect(requests).toEqual([3])
        answer(10)
        expect(ends).toEqual(["8", "9", "10"])
      })
    ))

  test("callers that come while a request is open share the next one", () =>
    withStream(({ answer, ends, requests, take }) =>
      Effect.sync(() => {
        take(1)
        take(3)
        expect(requests).toEqual([1])
        answer(10)
        expect(requests).toEqual([1, 3])
        answer(20)
        expect(ends).toEqual(["10", "18", "19", "20"])
      })
    ))

  test("a reply with another count ends the stream, and no caller gets a timestamp of it", () =>
    withStream(({ answer, ends, take }) =>
      Effect.sync(() => {
        take(1)
        take(1)
        answer(10, 2)
        const why = "the scheduler gave 2 timestamps instead of 1"
        expect(ends).toEqual([why, why, "cancelled"])
        take(1)
        answer(11)
        expect(ends.at(-1)).toBe("11")
      })
    ))

  test("without an answer all callers fail; a slow scheduler that does answer is left alone", () =>
    withStream(({ answer, ends, take }) =>
      Effect.gen(function* () {
        take(1)
        yield* TestClock.adjust("2 seconds")
        answer(1)
        take(1)
        yield* TestClock.adjust("2 seconds")
        expect(ends).toEqual(["1"])
        yield* TestClock.adjust("4 seconds")
        expect(ends).toEqual(["1", "the timestamp request timed out after 3 s", "cancelled"])
      })
    ))
})

test("a caller fails alone at its deadline, and the others get their own timestamps", () =>
  withStream(({ answer, ends, requests, take }) =>
    Effect.gen(function* () {
      take(1, 500)
      take(1, 15_000)
      take(1, 200)
      yield* TestClock.adjust(199)
      expect(ends).toEqual([])
      yield* TestClock.adjust(1)
      expect(ends).toEqual(["timed out"])
      yield* TestClock.adjust(300)
      expect(ends).toEqual(["timed out", "timed out"])
      answer(1)
      answer(2)
      expect([ends, requests]).toEqual([
        ["timed out", "timed out", "2"],
        [1, 1]
      ])
    })
  ))
