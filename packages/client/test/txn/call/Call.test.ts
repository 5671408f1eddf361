import { expect, test } from "bun:test"
import { answerDeadlineMs, isLastAttempt } from "../../../src/txn/call/Call.ts"
import { bytes, scriptedStores } from "../scriptedStores.ts"

test("the attempt with the number of the limit is the last", () => {
  const at = (attempts: number) => isLastAttempt({ attemptsMax: 2, contention: { attempts } })
  expect([at(1), at(2)]).toEqual([false, true])
})

test("a short call waits longer for an answer once it has met another transaction", () => {
  const call = scriptedStores().newCall({ timeoutMs: 100 })
  expect(answerDeadlineMs(call, 50)).toBe(150)
  call.contention.onWaited(bytes("a"), 0)
  expect(answerDeadlineMs(call, 50)).toBe(2_050)
})
