/** Ranges, chains and departures. ../KeyQueue.test.ts compares the order of turns with a model. */
import { describe, expect, test } from "bun:test"
import { KeyQueue } from "../../../src/txn/locks/KeyQueue.ts"

const key = (letter: string) => new TextEncoder().encode(letter)
const keys = (letters: string) => () => [...letters].map(key)
const range = ([start, end]: string, holdsNoKeys = false) => ({ start: key(start), end: key(end), holdsNoKeys })

test.each([
  ["a key before a range", key("a"), range("bd"), false],
  ["the first key of a range", key("b"), range("bd"), true],
  ["the end of a range", key("d"), range("bd"), false],
  ["keys on both sides of a range", keys("ad"), range("bd"), false],
  ["adjacent ranges", range("ab"), range("bd"), false],
  ["overlapping ranges", range("ac"), range("bd"), true],
  ["a key and its string", key("a"), "a", true]
])("only overlapping claims wait for each other, in either order: %s", (_, one, other, waits) => {
  for (const claims of [
    [one, other],
    [other, one]
  ]) {
    const queue = new KeyQueue()
    expect(claims.map((claim) => queue.enter(claim).isWaiting)).toEqual([false, waits])
  }
})

test.each([
  ["key", key("b")],
  ["range", range("bc")]
])("a range that holds no keys waits for an earlier %s, and later positions wait only for that", (_, claim) => {
  const queue = new KeyQueue()
  const [earlier, reader, later, beside] = [claim, range("ad", true), key("b"), key("c")].map((one) => queue.enter(one))
  expect([reader, later, beside].map(({ isWaiting }) => isWaiting)).toEqual([true, true, false])
  queue.leave(earlier)
  expect([reader.isWaiting, later.isWaiting]).toEqual([false, false])
})

test.each([
  ["be", "a"],
  ["ad", "d"]
])("the range %s within an earlier one does not free the key %s", (inner, outside) => {
  const queue = new KeyQueue()
  for (const claim of [range("ae"), range(inner)]) queue.enter(claim)
  expect(queue.enter(key(outside)).isWaiting).toBe(true)
})

test("a position waits directly only for the last one on its keys, so a long queue takes linear time", () => {
  const queue = new KeyQueue()
  const claims = [keys("ab"), keys("ab"), range("ac"), range("ac"), range("ac"), key("a")]
  expect(claims.map((claim) => queue.enter(claim).ahead)).toEqual([0, 1, 1, 1, 1, 1])
})

test("a position that leaves twice counts once, and one that left while waiting is not notified", () => {
  const queue = new KeyQueue()
  const [first, second, third] = ["a", "a", "a"].map((claim) => queue.enter(claim))
  const notified = []
  for (const position of [second, third]) position.onReady = (previous) => notified.push([position, previous])
  for (const position of [second, first, first]) queue.leave(position)
  expect([notified, queue.size]).toEqual([[[third, second]], 1])
})

test("a long chain of positions that leave as soon as they are ready does not overflow the stack", () => {
  const queue = new KeyQueue()
  const positions = Array.from({ length: 50_000 }, () => queue.enter("a"))
  for (const position of positions) position.onReady = () => queue.leave(position)
  queue.leave(positions[0])
  expect(queue.size).toBe(0)
})

test("a position that has left is not kept in memory, and does not keep its followers there", () => {
  const queue = new KeyQueue()
  queue.leave(queue.enter("a"))
  expect(queue).toEqual(new KeyQueue())
  const [first] = ["a", "a"].map((claim) => queue.enter(claim))
  queue.leave(first)
  expect(first.followers).toBeUndefined()
})

test("a position names the first of its keys at which it waits", () => {
  const queue = new KeyQueue()
  expect([keys("bc"), keys("abc")].map((claim) => queue.enter(claim).awaitedIndex)).toEqual([undefined, 1])
})

describe("the work that waits in line behind a position", () => {
  /** The work of each claim is its index. The position on "z" is not in the line. */
  const lineOf = (claims: Array<unknown>, { fits = (_: number) => true, max = 9, without = -1 } = {}) => {
    const queue = new KeyQueue()
    const withWork = claims.map((claim, work) =>
      typeof claim === "string" || work === without
        ? claim
        : Object.assign(typeof claim === "function" ? claim : { key: claim }, { work })
    )
    const [, first] = [key("z"), keys("ab"), ...withWork].map((claim) => queue.enter(claim))
    return first.nextInLine(({ work }) => work !== undefined && fits(work), max).map(([, { work }]) => work)
  }
  const three = () => [key("a"), key("a"), key("a")]

  test("is returned in order, up to the limit", () => {
    expect([lineOf([]), lineOf(three()), lineOf(three(), { max: 2 })]).toEqual([[], [0, 1, 2], [0, 1]])
  })

  test("ends before a position without work, or whose work does not fit", () => {
    expect(lineOf(three(), { without: 1 })).toEqual([0])
    expect(lineOf([key("a"), "a", key("a")])).toEqual([0])
    expect(lineOf(three(), { fits: (work) => work !== 1 })).toEqual([0])
  })

  test("ends where the line forks or joins another", () => {
    expect([lineOf([key("a"), key("b")]), lineOf([key("a"), keys("az")])]).toEqual([[], [0]])
  })
})
