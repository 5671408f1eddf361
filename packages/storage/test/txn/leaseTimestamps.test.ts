/** A reply without writes rests on the leader's lease, so the router must learn the newest timestamp of the request. */
import { expect, spyOn, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { makeTxnWorld } from "../support/txns.ts"

const reads = kvrpcpb.CheckedReads.create({ readTs: 20n, checkTs: 30n })

test.each([
  ["a prewrite", (world) => world.prewrite(20, { k: "1" }), 20n],
  ["a prewrite that checks reads", (world) => world.prewrite(20, { k: "1" }, { reads }), 30n],
  ["a pessimistic lock", (world) => world.lock(20, "k", { forUpdateTs: 40n }), 40n]
])("%s reads under a lease that covers its newest timestamp", async (_, send, readTs) => {
  const world = await makeTxnWorld()
  const read = spyOn(world.router, "read")
  await send(world)
  expect(read.mock.calls.map(([request]) => request.readTs)).toEqual([readTs])
  await world.close()
})
