import { expect, jest, spyOn, test } from "bun:test"
import { Worker } from "node:worker_threads"
import { freeAddresses, makeWorkplace } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"

test("close ends a hung node one minute after its graceful-shutdown-timeout", async () => {
  await using workplace = makeWorkplace()
  const [host] = freeAddresses(1)
  const settings = { "server.graceful-shutdown-timeout": "5m" }
  const db = await open(workplace.directory, { cluster: { host, peers: [host], settings }, onEvent() {} })
  const stopping = Promise.withResolvers<void>()
  using terminate = spyOn(Worker.prototype, "terminate")
  // The node never receives the request to stop.
  using _ = spyOn(Worker.prototype, "postMessage").mockImplementation(() => {
    jest.useFakeTimers()
    stopping.resolve()
  })
  const closed = db.close().catch(String)
  await stopping.promise
  const calls = [359_999, 1].map((ms) => {
    jest.advanceTimersByTime(ms)
    return terminate.mock.calls.length
  })
  jest.useRealTimers()
  expect(calls).toEqual([0, 1])
  expect(await closed).toContain("its thread was ended")
}, 120_000)
