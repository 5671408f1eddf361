/** When a ResolveLock that has found only a foreign lock gets its reply. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { keyFilterOf } from "../../src/command/keyFilter.ts"
import { endingForeignLocks } from "../../src/locks/endingForeignLocks.ts"
import { kvResolveLock } from "../../src/txn/resolveLock.ts"

const key = Uint8Array.of(1)
const findForeignLock = (request, done) => {
  keyFilterOf(request)(key, { primary: key })
  done("success")
}

/** `ending`: the store's attempt to end the lock. */
const open = (ending, fork) => {
  const onReplyTo = endingForeignLocks({ resolveAt: () => ending }, Effect.succeed(1n), fork)
  const replies = []
  const send = () => {
    const request = {}
    findForeignLock(
      request,
      onReplyTo(
        { command: kvResolveLock, request },
        () => false,
        (reply) => replies.push(reply)
      )
    )
  }
  return { replies, send }
}

for (const [name, ending, ms] of [
  ["the transaction is running", Effect.succeed(false), 100],
  ["the store of the primary key does not answer", Effect.never, 1_100]
]) {
  test(`the reply takes ${ms} ms if ${name}`, () =>
    Effect.gen(function* () {
      const { replies, send } = open(ending, Effect.runForkWith(yield* Effect.context()))
      send()
      yield* TestClock.adjust(ms - 1)
      expect(replies).toEqual([])
      yield* TestClock.adjust(1)
      expect(replies).toEqual(["success"])
    }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise))
}

test("4,096 replies can wait, and each reply makes room for another", async () => {
  const waiting = []
  const { replies, send } = open(Effect.succeed(true), (work) => waiting.push(work))
  for (let i = 0; i <= 4_096; i++) send()
  expect(replies.splice(0)).toMatchObject([{ regionError: { serverIsBusy: {} } }])
  await Effect.runPromise(waiting.pop())
  send()
  expect([replies, waiting.length]).toEqual([["success"], 4_096])
})
