import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { replayAlone } from "../../src/raftstore/command/replayAlone.ts"
import {
  applyStateKey,
  encodeApplyState,
  encodeRegionState,
  initialLogIndex,
  regionStateKey
} from "../../src/raftstore/disk/records.ts"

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

test("a salvage needs only the entries after the applied index", () => {
  const apply = encodeApplyState({ appliedIndex: 20, appliedTerm: 6, truncatedIndex: 20, truncatedTerm: 6 })
  const incompleteAt = (index: number, wasClosed: boolean) =>
    replayAlone([[applyStateKey(2), apply]], [{ type: "reached", groupId: 2, index }], wasClosed).incomplete.length
  expect([incompleteAt(20, false), incompleteAt(21, false), incompleteAt(21, true)]).toEqual([0, 1, 1])
})
