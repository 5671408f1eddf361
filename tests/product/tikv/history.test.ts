/** The option `tikvHistoryMs` of a database. packages/client tests the collection itself. */
import { expect, test } from "bun:test"
import { goError } from "../../../packages/client/test/tikv/Behaviour.ts"
import { startTikv } from "../../../packages/client/test/tikv/startTikv.ts"
import { connect } from "../../../packages/reefkv/src/index.ts"

test("a failed collection of old versions is an event", async () => {
  await using tikv = await startTikv()
  tikv.intercept({ calls: { UpdateGCSafePoint: () => Promise.reject(goError("no way")) } })
  const { promise, resolve } = Promise.withResolvers()
  await using _db = await connect(tikv.address, { tikvHistoryMs: 600_000, onEvent: resolve })
  const { error, type, work } = await promise
  expect([type, work]).toEqual(["failed", "collecting old versions on TiKV"])
  expect(error.message).toContain("no way")
})
