import { expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { storeRow } from "../../src/dashboard/rows.ts"

test.each([
  ["alive", 500],
  ["unhealthy", 0],
  ["disconnected", 0],
  ["down", 0]
])("a store that is %s shows %d bytes per second", (liveness, rate) => {
  const interval = { startTimestamp: 10, endTimestamp: 12 }
  const stats = pdpb.StoreStats.create({ bytesRead: 1_000, bytesWritten: 1_000, interval })
  const row = storeRow({ store: metapb.Store.create({ id: 1 }), stats, liveness })
  expect([row.readBytesRate, row.writeBytesRate]).toEqual([rate, rate])
})
