import { expect, test } from "bun:test"
import type { Entry } from "@reefkv/client"
import { compareBytes } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { batchBytesMax } from "../../src/common/Batch.ts"
import { pageBytesMax, pagesOf, writeAll } from "../../src/endpoint/clusterData.ts"

test("large values make small pages, and no key is left out", async () => {
  const value = new Uint8Array(pageBytesMax / 3)
  const all = Array.from({ length: 10 }, (_, i): Entry => [new Uint8Array([i]), value])
  const pages = pagesOf(
    { start: new Uint8Array(), end: new Uint8Array() },
    ({ limit, start }) => Stream.fromIterable(all.filter(([key]) => compareBytes(key, start) >= 0).slice(0, limit)),
    (entries) => Effect.succeed(entries.map(([key, found]) => ({ key, value: found, expiresAt: 0 })))
  )
  const sizes: Array<number> = []
  const keys: Array<number | undefined> = []
  for (let page = await Effect.runPromise(pages); page !== undefined; page = await Effect.runPromise(pages)) {
    sizes.push(page.length)
    keys.push(...page.map(({ key }) => key[0]))
  }
  expect(keys).toEqual(all.map(([key]) => key[0]))
  expect(Math.max(...sizes)).toBeLessThanOrEqual(4)
})

test("a page is written in batches that are bounded by count and by bytes", async () => {
  const items = (count: number, bytes: number) =>
    Array.from({ length: count }, () => ({ key: Uint8Array.of(1), value: new Uint8Array(bytes), expiresAt: 0 }))
  const pages = [items(2_500, 1), [], [...items(5, batchBytesMax / 2 - 1), ...items(1, 2 * batchBytesMax)]]
  const counts: Array<number> = []
  const data = { write: (batch: ReadonlyArray<unknown>) => Effect.succeed(batch.length) }
  await Effect.runPromise(
    writeAll(
      data as never,
      Effect.sync(() => pages.shift()),
      (count) => counts.push(count)
    )
  )
  expect(counts).toEqual([1_000, 1_000, 500, 2, 2, 1, 1])
})
