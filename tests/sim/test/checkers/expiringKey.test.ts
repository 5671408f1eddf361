/** The results that are allowed for a key with a TTL. Times are seconds on the clock of the answering store. */
import { describe, expect, test } from "bun:test"
import { ExpiringKey } from "../../src/checkers/ExpiringKey.ts"

const at = (earliest: number, latest = earliest) => ({ earliest, latest })

/** A value that arrived at second 10 of its store's clock with a TTL of 3 s: it expires at second 13. */
const written = (): ExpiringKey => {
  const key = new ExpiringKey()
  key.arrived("a", 3, 10)
  key.wrote("a")
  return key
}

describe("a value that expires", () => {
  test("is returned until its expiry on the answering store's clock, and not afterwards", () => {
    expect(written().notFound(at(12))).toContain("found nothing")
    expect(written().found("a", at(12))).toBeUndefined()
    expect(written().notFound(at(13))).toBeUndefined()
    expect(written().found("a", at(13))).toContain("expired at 13 s")
  })
  test("may be returned or not if it expires during the read", () => {
    expect(written().found("a", at(12, 13))).toBeUndefined()
    expect(written().notFound(at(12, 13))).toBeUndefined()
  })
  test("must be returned again if the answering store's clock is behind", () => {
    const key = written()
    expect(key.notFound(at(20))).toBeUndefined()
    expect(key.found("a", at(12))).toBeUndefined()
    expect(key.notFound(at(20))).toBeUndefined()
    expect(key.notFound(at(12))).toContain("found nothing")
  })
  test("has the right remaining time", () => {
    expect(written().left(3, at(10))).toBeUndefined()
    expect(written().left(4, at(10))).toContain("the TTL is")
    expect(written().left(4, at(9))).toBeUndefined()
    expect(written().left(0, at(11))).toContain("the TTL is")
    const stays = new ExpiringKey()
    stays.arrived("a", 0, 0)
    stays.wrote("a")
    expect(stays.left(0, at(90))).toBeUndefined()
    expect(stays.left(1, at(90))).toContain("the TTL is")
    expect(stays.notFound(at(90))).toContain("found nothing")
  })
})

test("a write without an answer may be applied at any time after its arrival, once or never", () => {
  const key = written()
  key.mayHaveWritten("b")
  expect(key.found("a", at(11))).toBeUndefined()
  expect(key.found("b", at(11))).toContain("cannot be stored")
  key.arrived("b", 3, 11)
  expect(key.found("b", at(11))).toBeUndefined()
  expect(key.found("a", at(11))).toContain("cannot be stored")
  key.arrived("c", 0, 11)
  key.wrote("c")
  expect(key.found("b", at(11))).toContain("cannot be stored")
  expect(key.found("d", at(11))).toContain("cannot be stored")
})

test("a deleted value is not returned again", () => {
  const key = written()
  key.deleted()
  expect(key.notFound(at(10))).toBeUndefined()
  expect(key.found("a", at(10))).toContain("cannot be stored")
})
