/** A scan over regions with few entries reads several at once, and returns what it would return one by one. */
import { expect, test } from "bun:test"
import { compareBytes, nextKey } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { nonEmpty } from "../../src/contract/arguments.ts"
import { KvError } from "../../src/contract/KvError.ts"
import type { Range } from "../../src/contract/keys.ts"
import { ReadAhead } from "../../src/scan/ReadAhead.ts"

const keyOf = (i: number) => Uint8Array.of(i >> 8, i & 255)
const numberOf = (key: Uint8Array) => key[0]! * 256 + key[1]!
const whole = { start: keyOf(0), end: keyOf(3_000) }

/** Regions of 10 numbers each. The hints name every `hintEvery`th bound. */
const scan = (
  keys: Array<number>,
  reverse: boolean,
  { hintEvery = 1, broken = -1, stuck = -1, wanted = Infinity } = {}
) =>
  Effect.gen(function* () {
    const boundsIn = (range: Range, count: number) => {
      const all = Array.from({ length: 300 / hintEvery }, (_, i) => keyOf(i * 10 * hintEvery))
      const inside = all.filter((key) => compareBytes(key, range.start) > 0 && compareBytes(key, range.end) < 0)
      return Effect.succeed((reverse ? inside.reverse() : inside).slice(0, count))
    }
    const ahead = new ReadAhead({ boundsIn }, reverse, ({ end, start }, limit) => {
      const region = Math.floor((reverse ? numberOf(end) - 1 : numberOf(start)) / 10)
      if (region === broken) return Effect.fail(new KvError({ reason: "unavailable", message: "broken" }))
      if (region === stuck) return Effect.never
      const inside = keys
        .filter((i) => Math.floor(i / 10) === region)
        .map(keyOf)
        .filter((key) => compareBytes(key, start) >= 0 && compareBytes(key, end) < 0)
      const found = (reverse ? inside.reverse() : inside).slice(0, limit)
      const last = found.length === limit ? found.at(-1) : undefined
      const rest = reverse
        ? nonEmpty(start, last ?? keyOf(region * 10))
        : nonEmpty(last ? nextKey(last) : keyOf(region * 10 + 10), end)
      return Effect.succeed({ entries: found.map((key) => [key, key] as const), rest })
    })
    const found: Array<number> = []
    let pages = 0
    for (let range: Range | undefined = whole; range !== undefined && found.length < wanted; pages++) {
      const { entries, rest } = yield* ahead.page(range, 128)
      expect(entries.length).toBeLessThanOrEqual(128)
      found.push(...entries.map(([key]) => numberOf(key)))
      range = rest
    }
    return { found, pages }
  })

const numbers = (keep: (i: number) => boolean) => Array.from({ length: 3_000 }, (_, i) => i).filter(keep)

for (const reverse of [false, true]) {
  const ordered = (keys: Array<number>) => (reverse ? keys.toReversed() : keys)

  test(`300 regions of one entry take a few rounds${reverse ? ", in reverse" : ""}`, async () => {
    const keys = numbers((i) => i % 10 === 3)
    const { found, pages } = await Effect.runPromise(scan(keys, reverse))
    expect(found).toEqual(ordered(keys))
    expect(pages).toBeLessThan(20)
  })

  test(`fuller regions and outdated bounds lose no entry${reverse ? ", in reverse" : ""}`, async () => {
    const keys = numbers((i) => i % 70 === 0 || (i > 1_500 && i < 1_800))
    for (const hintEvery of [1, 3])
      expect((await Effect.runPromise(scan(keys, reverse, { hintEvery }))).found).toEqual(ordered(keys))
  })
}

test("a region that fails or does not answer concerns only a scan that reaches it", () =>
  Effect.gen(function* () {
    const keys = numbers((i) => i % 10 === 3)
    expect((yield* scan(keys, false, { broken: 100, wanted: 100 })).found).toHaveLength(100)
    expect((yield* Effect.flip(scan(keys, false, { broken: 100 }))).message).toBe("broken")
    const waiting = yield* Effect.forkChild(scan(keys, false, { stuck: 100, wanted: 100 }))
    while (waiting.pollUnsafe() === undefined) yield* TestClock.adjust(100)
    expect((yield* Fiber.join(waiting)).found).toHaveLength(100)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise))
