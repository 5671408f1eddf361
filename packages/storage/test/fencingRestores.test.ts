import { expect, test } from "bun:test"
import { fenceSource, kvrpcpb, restoreFenceMs } from "@reefkv/wire"
import { Effect } from "effect"
import { ClientCalls } from "../src/ClientCalls.ts"
import { rawBatchPut } from "../src/raw/batchPut.ts"

/** `send` returns what became of a batch. The scheduler reads the fence at once, and its answer takes `answerMs`. */
const start = () => {
  const world = { nowMs: 0, answerMs: 0, fence: "first", isDown: false, asked: 0 }
  const backupRecord = (name: string) =>
    Effect.suspend(() => {
      world.asked++
      world.nowMs += world.answerMs
      return world.isDown ? Effect.fail("down") : Effect.succeed(name === "restorer" ? world.fence : undefined)
    })
  const parts = { clocks: { monotonicMs: () => world.nowMs }, scheduler: { backupRecord } }
  const runner = { run: (_command, _request, _deadlineMs, done) => done({ error: "" }) }
  const { run } = new ClientCalls(parts, runner, undefined, Effect.runFork)
  const send = (fence?: string) =>
    new Promise((resolve) => {
      const context = kvrpcpb.Context.create(fence ? { requestSource: fenceSource("restorer", fence) } : {})
      run(rawBatchPut, kvrpcpb.RawBatchPutRequest.create({ context }), 0, ({ error, regionError }) =>
        resolve(regionError?.serverIsBusy ? "busy" : error || "written")
      )
    })
  return { send, world }
}

test("a store asks once a second for a restore's fence, and never for other writes", async () => {
  const { send, world } = start()
  expect([await send(), world.asked]).toEqual(["written", 0])
  expect([await send("first"), await send("first"), world.asked]).toEqual(["written", "written", 1])
  world.fence = "second"
  world.nowMs += restoreFenceMs
  expect([await send("first"), await send("second")]).toEqual(["another restore has taken over", "written"])
  expect(await send("first")).toBe("another restore has taken over")
})

test("a late or missing answer of the scheduler admits no batch", async () => {
  const { send, world } = start()
  world.answerMs = restoreFenceMs
  expect(await send("first")).toBe("busy")
  Object.assign(world, { answerMs: 0, isDown: true })
  expect(await send("first")).toBe("busy")
})
