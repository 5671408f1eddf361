/** Tokens of a resource group: clients never get more than its rate allows, and get all of it if they want it. */
import { describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import { TokenBucket } from "../../src/keyspaces/TokenBucket.ts"

const request = (tokens: number, clientId = 1n, periodMs = 5_000) => ({ tokens, clientId, periodMs })

describe("one client", () => {
  const settings = { fillRate: 100, burstLimit: 1_000 }

  test("saved tokens are granted at once, and the rest is spread over the period", () => {
    const bucket = new TokenBucket()
    expect(bucket.request(settings, request(600), 0)).toEqual({ tokens: 600, trickleMs: 0, burstLimit: 1_000 })
    // 400 are left, and 200 of the next 500 are enough.
    expect(bucket.request(settings, request(600), 0)).toEqual({ tokens: 600, trickleMs: 2_000, burstLimit: 1_000 })
    expect(bucket.request(settings, request(600), 0)).toEqual({ tokens: 300, trickleMs: 5_000, burstLimit: 1_000 })
    expect(bucket.request(settings, request(600), 0)).toEqual({ tokens: 0, trickleMs: 5_000, burstLimit: 1_000 })
    expect(bucket.request(settings, request(600), 1_000)).toEqual({ tokens: 100, trickleMs: 5_000, burstLimit: 1_000 })
  })

  test("without a limit every request is granted; a moderate burst raises the rate; a rate of 0 is the default one", () => {
    const granted = (burstLimit: number, fillRate: number) =>
      new TokenBucket().request({ fillRate, burstLimit }, request(1e9), 0)
    expect(granted(-1, 1)).toEqual({ tokens: 1e9, trickleMs: 0, burstLimit: -1 })
    expect(granted(-2, 100).burstLimit).toBe(10_100)
    expect(granted(0, 100).burstLimit).toBe(100)
    expect(granted(0, 0).burstLimit).toBe(10_000)
  })
})

test("two clients that always want more get equal shares after the first period", () => {
  const bucket = new TokenBucket()
  const settings = { fillRate: 100, burstLimit: 100 }
  const granted = [0, 0]
  for (let ms = 0; ms <= 50_000; ms += 5_000) {
    for (const client of [0, 1]) {
      const { tokens } = bucket.request(settings, request(10_000, BigInt(client)), ms)
      if (ms > 5_000) granted[client] = (granted[client] ?? 0) + tokens
    }
  }
  expect(granted).toEqual([2_250, 2_250])
})

test("property: grants stay within the burst, the refill and one borrowed period, and greedy clients get the rate", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 100_000 }),
      fc.integer({ min: 0, max: 1_000_000 }),
      fc.array(fc.record({ client: fc.bigInt(0n, 5n), waitMs: fc.integer({ min: 0, max: 5_000 }) }), {
        minLength: 1,
        maxLength: 100
      }),
      (fillRate, burstLimit, requests) => {
        const bucket = new TokenBucket()
        let nowMs = 0
        let granted = 0
        for (const { client, waitMs } of requests) {
          nowMs += waitMs
          const { tokens, trickleMs } = bucket.request({ fillRate, burstLimit }, request(1e12, client), nowMs)
          expect(tokens).toBeGreaterThanOrEqual(0)
          expect(trickleMs).toBeGreaterThan(0)
          granted += tokens
        }
        const burst = burstLimit || fillRate
        const comesIn = (fillRate * nowMs) / 1_000
        expect(granted).toBeLessThanOrEqual((burst + comesIn + fillRate * 5) * (1 + 1e-9))
        // The last requests may have had only a share.
        expect(granted).toBeGreaterThanOrEqual(Math.min(burst, comesIn) * (1 - 1e-9))
      }
    )
  )
})
