import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { replayAlone } from "../../src/raftstore/command/replayAlone.ts"
import { encodeRegionState, initialLogIndex, regionStateKey } from "../../src/raftstore/disk/records.ts"

test.each([1, 3])("a salvage tells whether a region of %d replicas needs other stores", (length) => {
  const peers = Array.from({ length }, (_, i) => metapb.Peer.create({ id: 10 + i, storeId: 1 + i }))
  const region = metapb.Region.create({
    id: 2,
    peers,
    regionEpoch: metapb.RegionEpoch.create({ version: 1, confVer: 1 })
  })
  const state = encodeRegionState({ kind: "Normal", region, removedPeerId: 0 })
  expect(replayAlone([[regionStateKey(2), state]], [], true).needsOtherStores).toBe(length > 1)
})

test.each([
  [0, 0],
  [1, 1]
])("a salvage notices that %d entries are missing at the end of a log", (missing, ranges) => {
  const log = [{ type: "reached", groupId: 2, index: initialLogIndex + missing }] as const
  expect(replayAlone([], log, false).incomplete).toHaveLength(ranges)
})
