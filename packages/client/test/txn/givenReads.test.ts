/** Every read at a timestamp that a program has passed in tells the store so. */
import { expect, test } from "bun:test"
import { GIVEN_SOURCE, kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { givenRead, plainRead, reading } from "../../src/txn/requests/commands.ts"
import { getAtPeer } from "../../src/txn/requests/getAtPeer.ts"

const cached = { context: kvrpcpb.Context.create() }

test("the mark stays on a read that passes locks, and other reads do not get it", () => {
  const past = { ignored: new Set([3n]), committed: new Set([4n]) }
  expect(reading(cached, { ...givenRead(7n), ...past }).requestSource).toBe(GIVEN_SOURCE)
  expect(reading(cached, { ...plainRead(7n), ...past }).requestSource).toBe("")
})

test("the read with which a hold reaches each peer has the mark", async () => {
  const sources = []
  const call = (_method, { context }) => Effect.sync(() => sources.push(context.requestSource))
  const routing = { codec: makeKeyCodec("V1", "txn"), stores: { connected: () => ({ call }) } }
  await Effect.runPromise(
    getAtPeer(routing, { cached, key: Uint8Array.of(1), region: { id: 2 }, ts: 7n }, { storeId: 1 })
  )
  expect(sources).toEqual([GIVEN_SOURCE])
})
