/** ChangeOrder alone: changes of many spans, with restarts, splits and little memory, against the sorted list of all commits. */
import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { ChangeOrder, type ChangeRow, type Span } from "../../src/watch/ChangeOrder.ts"
import { bytes } from "../FakeCluster.ts"

const whole = { start: new Uint8Array(), end: new Uint8Array() }
const letters = "abcdefgh"
/** All letters at one timestamp, each with the longest value. */
const transactionBytesMax = letters.length * (400 + 129)

const row = (key: string, commitTs: number, size = 1): ChangeRow => ({
  type: "put",
  key: bytes(key),
  value: new Uint8Array(size),
  startTs: BigInt(commitTs - 1),
  commitTs: BigInt(commitTs)
})
const shown = ({ commitTs, key }: ChangeRow): string => `${String.fromCharCode(key[0] ?? 0)}@${commitTs}`

test("a change waits until every span is resolved up to its timestamp", () => {
  const order = new ChangeOrder(whole, 0n, 1_000_000)
  const [left, right] = order.split(order.spans[0] as Span, bytes("m"))
  order.add(right, row("z", 20))
  order.add(left, row("a", 10))
  order.resolve(right, 30n)
  expect(order.advance()).toBe(false)
  expect(order.awaitedTs).toBe(20n)
  order.resolve(left, 15n)
  expect(order.advance()).toBe(true)
  expect(order.take().map(shown)).toEqual(["a@10"])
  order.resolve(left, 25n)
  expect(order.advance()).toBe(true)
  expect(order.take().map(shown)).toEqual(["z@20"])
  expect(order.awaitedTs).toBeUndefined()
  expect(order.size).toBe(0)
})

test("only the last change of a timestamp has it as its revision", () => {
  const order = new ChangeOrder(whole, 0n, 1_000_000)
  const span = order.spans[0] as Span
  for (const key of ["c", "a", "b"]) order.add(span, row(key, 10))
  order.resolve(span, 10n)
  order.advance()
  expect(order.take().map(({ revision }) => revision)).toEqual([9n, 9n, 10n])
})

/** A region of the fake store: what it has sent to a span of the watch. */
interface Sent {
  next: number
}

test("every change once and in order, in bounded memory, whatever is resolved, restarted, split or dropped", async () => {
  const commits = fc
    .array(fc.record({ key: fc.constantFrom(...letters), gap: fc.nat(2), size: fc.constantFrom(1, 400) }), {
      minLength: 1,
      maxLength: 60,
      size: "max"
    })
    .map((list) => {
      let ts = 1
      const seen = new Set<string>()
      return list.flatMap(({ gap, key, size }) => {
        ts += gap
        const made = row(key, ts, size)
        const isNew = !seen.has(shown(made))
        seen.add(shown(made))
        return isNew ? [made] : []
      })
    })
  const steps = fc.array(
    fc.record({ what: fc.constantFrom("send", "send", "resolve", "restart", "split", "take"), at: fc.nat(100) }),
    { maxLength: 200, size: "max" }
  )
  const property = fc.property(commits, steps, fc.constantFrom(500, 2_000, 100_000), (all, script, bytesMax) => {
    const order = new ChangeOrder(whole, 0n, bytesMax)
    const sent = new Map<Span, Sent>()
    const taken: Array<ChangeRow> = []
    const inSpan = (span: Span): Array<ChangeRow> => {
      const [start, end] = [span.range.start[0] ?? 0, span.range.end[0] ?? 256]
      return all.filter(({ key }) => (key[0] ?? 0) >= start && (key[0] ?? 0) < end)
    }
    /** The position of the store in the rows of the span; after a restart, those since its resolved timestamp. */
    const sentTo = (span: Span): Sent => {
      const found = sent.get(span) ?? { next: inSpan(span).findIndex(({ commitTs }) => commitTs > span.resolvedTs) }
      if (found.next < 0) found.next = inSpan(span).length
      sent.set(span, found)
      return found
    }
    const send = (span: Span): void => {
      const state = sentTo(span)
      const next = inSpan(span)[state.next]
      if (next === undefined) return
      state.next++
      order.add(span, next)
      expect(order.size).toBeLessThanOrEqual(bytesMax + 2 * transactionBytesMax)
    }
    const resolve = (span: Span): void => {
      const next = inSpan(span)[sentTo(span).next]
      order.resolve(span, next === undefined ? 1_000n : next.commitTs - 1n)
    }
    const take = (): void => {
      if (order.advance()) taken.push(...order.take())
      if (!order.resume()) return
      for (const span of order.spans) {
        order.restart(span)
        sent.delete(span)
      }
    }
    for (const { at, what } of script) {
      const span = order.spans[at % order.spans.length] as Span
      if (what === "send") send(span)
      else if (what === "resolve") resolve(span)
      else if (what === "take") take()
      else if (what === "restart") {
        order.restart(span)
        sent.delete(span)
      } else {
        const key = bytes(letters[at % letters.length] ?? "a")
        const [start, end] = [span.range.start[0] ?? 0, span.range.end[0] ?? 256]
        if ((key[0] ?? 0) > start && (key[0] ?? 0) < end) order.split(span, key)
      }
    }
    for (let round = 0; taken.length < all.length && round < 3 * all.length; round++) {
      for (const span of order.spans) {
        for (let i = 0; i < all.length; i++) send(span)
        resolve(span)
      }
      take()
    }
    const sorted = all.toSorted((a, b) => Number(a.commitTs - b.commitTs) || (a.key[0] ?? 0) - (b.key[0] ?? 0))
    expect(taken.map(shown)).toEqual(sorted.map(shown))
    expect(order.size).toBe(0)
  })
  await fc.assert(property, { numRuns: ciOrHunt(125, 500) })
})
