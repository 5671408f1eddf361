import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { KeyQueue, type QueuePosition } from "../../src/txn/locks/KeyQueue.ts"

const key = fc.nat(7)
const claims = fc.oneof(
  key.map((one) => ({ keys: [one], claim: Uint8Array.of(one) })),
  fc.array(key, { maxLength: 3 }).map((keys) => ({ keys, claim: () => keys.map((one) => Uint8Array.of(one)) })),
  fc.tuple(key, fc.integer({ min: 1, max: 5 })).map(([start, length]) => ({
    keys: Array.from({ length }, (_, i) => start + i),
    claim: { start: Uint8Array.of(start), end: Uint8Array.of(start + length) }
  }))
)

test("a position has its turn exactly when no earlier position has one of its keys", async () => {
  const steps = fc.array(fc.oneof(claims, claims, fc.nat()), { minLength: 30 })
  await fc.assert(
    fc.property(steps, (all) => {
      const queue = new KeyQueue()
      let open: Array<{ keys: Array<number>; position: QueuePosition; hasTurn: boolean }> = []
      for (const step of all) {
        if (typeof step === "number") {
          const running = open.filter(({ hasTurn }) => hasTurn)
          const ended = running[step % running.length]
          if (ended !== undefined) queue.leave(ended.position)
          open = open.filter((one) => one !== ended)
        } else {
          const position = queue.enter(step.claim)
          const entered = { keys: step.keys, position, hasTurn: !position.isWaiting }
          position.onReady = () => Object.assign(entered, { hasTurn: true })
          open.push(entered)
        }
        const free = open.map(
          ({ keys }, at) => !open.slice(0, at).some((other) => other.keys.some((one) => keys.includes(one)))
        )
        expect([open.map(({ hasTurn }) => hasTurn), queue.size]).toEqual([free, open.length])
      }
    })
  )
})

test("a long chain of positions that have stopped waiting is skipped", () => {
  const queue = new KeyQueue()
  const first = queue.enter("a")
  for (let i = 0; i < 100_000; i++) queue.leave(queue.enter("a"))
  const last = queue.enter("a")
  expect(last.isWaiting).toBe(true)
  queue.leave(first)
  expect([last.isWaiting, queue.size]).toEqual([false, 1])
})
