import { expect, test } from "bun:test"
import { KvError } from "../../../src/contract/KvError.ts"
import { Contention } from "../../../src/txn/call/Contention.ts"

const contended = (fields = {}) => Object.assign(new Contention(), { key: Uint8Array.of(97), waitedMs: 9.6 }, fields)

test("an error without a key gets the contended key, and keeps its reason and cause", () => {
  const error = contended({ attempts: 1 }).named(new KvError({ reason: "deadline", message: "late", cause: "why" }))
  expect([error.reason, error.code, error.keyHex, error.cause]).toEqual(["deadline", "contention", "61", "why"])
  expect(error.message).toBe("late. The cause is contention at a: 1 attempt, 10 ms behind other transactions")
})

test("an error keeps its own key, and ends with the advice", () => {
  const contention = contended({ attempts: 2, advice: "Split it" })
  const { keyHex, message } = contention.named(new KvError({ reason: "conflict", message: "lost", keyHex: "62" }))
  expect(keyHex).toBe("62")
  expect(message).toBe("lost. The cause is contention: 2 attempts, 10 ms behind other transactions. Split it")
})

test("only a timeout is explained by contention", () => {
  const error = new KvError({ reason: "unavailable", message: "down" })
  expect(contended().explained(error, 10)).toBe(error)
})
