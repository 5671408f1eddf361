import { expect, test } from "bun:test"
import { Effect } from "effect"
import { GrpcCode, GrpcError } from "../../../src/grpc/GrpcStatus.ts"
import { TokenRetries } from "../../../src/grpc/tls/TokenRetries.ts"

const renew = Effect.sync(() => {})

/** Each refusal is the number of the token that was sent, and of the newest one. */
const stepsAfter = (...refusals) => {
  const retries = new TokenRetries()
  return refusals.map(([sent, latest]) => {
    const error = new GrpcError({ code: GrpcCode.unauthenticated, message: "", tokenNumbers: { sent, latest } })
    const step = retries.after(error, renew)
    return step === undefined ? "fail" : step === renew ? "renew" : "resend"
  })
}

test("old tokens of any number of streams cause one renewal and no failure", () => {
  expect(stepsAfter([5, 5], [5, 6], [2, 6], [0, 6], [5, 6])).toEqual(["renew", "resend", "resend", "resend", "resend"])
})

test("the second new token that is refused ends the call, also if other calls have renewed it", () => {
  expect(stepsAfter([0, 0], [1, 1], [1, 2], [2, 2])).toEqual(["renew", "renew", "resend", "fail"])
  expect(stepsAfter([0, 1], [2, 3], [4, 5])).toEqual(["resend", "resend", "fail"])
})
