import { expect, test } from "bun:test"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { prometheusText } from "../../src/monitoring/prometheus.ts"
import { makeQueueMetrics } from "../../src/pd/http/queueMetrics.ts"

const row = (name, count, oldestWaitingMs = 0) => ({ name, dead: { count }, oldestWaitingMs, paused: false })

const withScrape = (read, use) =>
  Effect.flatMap(makeQueueMetrics(Effect.suspend(read)), (metrics) =>
    Effect.gen(() => use(Effect.map(metrics, prometheusText)))
  ).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

test("names stay text, and only the most urgent queues are named", () =>
  withScrape(
    () => Effect.succeed([...Array.from({ length: 500 }, (_, at) => row(`q${at}`, at)), row('z"} 1\n\\', 0, 90_000)]),
    function* (scrape) {
      const text = yield* scrape
      expect(text).toContain('reefkv_queue_oldest_waiting_seconds{queue="z\\"} 1\\n\\\\"} 90\n')
      expect(text.match(/^reefkv_queue_dead_letters/gm)).toHaveLength(101)
      expect(text).toContain('reefkv_queue_dead_letters{queue=""} 400\n')
    }
  ))

test("a failing queue is named among many others, and its groups are only counted", () => {
  const failures = { isFailing: true, retrying: { count: 10 }, retriesDue: { count: 4 } }
  const held = { heldGroups: [{ group: "acme" }], heldGroupCount: { count: 12 } }
  const queues = [...Array.from({ length: 200 }, (_, at) => row(`q${at}`, 1)), { ...row("z", 0), ...failures, ...held }]
  return withScrape(
    () => Effect.succeed(queues),
    function* (scrape) {
      const text = yield* scrape
      for (const [name, value] of Object.entries({
        failing: 1,
        retrying_messages: 10,
        due_retries: 4,
        held_groups: 12
      }))
        expect(text).toContain(`reefkv_queue_${name}{queue="z"} ${value}\n`)
      expect(text).not.toContain("acme")
    }
  )
})

test("only scrapes read, and silent stores neither hold a scrape up nor end an alert", () => {
  let reads = 0
  return withScrape(
    () => (++reads === 1 ? Effect.succeed([row("mail", 2)]) : Effect.never),
    function* (scrape) {
      const first = yield* scrape
      yield* scrape
      yield* TestClock.adjust("1 hour")
      expect(reads).toBe(1)
      const slow = yield* Effect.forkChild(scrape)
      yield* TestClock.adjust("1 second")
      expect([yield* Fiber.join(slow), yield* scrape, reads]).toEqual([first, first, 2])
      yield* TestClock.adjust("1 minute")
      expect(yield* scrape).toMatch(/\{queue="mail"\} 2\n.*\nreefkv_queues_readable 0\n/s)
    }
  )
})
