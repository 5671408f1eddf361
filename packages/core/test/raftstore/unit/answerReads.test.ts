/** No read is answered while a snapshot replaces the data. */
import { expect, test } from "bun:test"
import { makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { metapb } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { answerReads } from "../../../src/raftstore/command/readFlow.ts"
import { defaultStoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { initialApplyState } from "../../../src/raftstore/disk/records.ts"
import { Peer, raftConfigOf } from "../../../src/raftstore/state/Peer.ts"
import { PeerStorage } from "../../../src/raftstore/state/PeerStorage.ts"
import { RegionSize } from "../../../src/raftstore/state/regionSize.ts"
import { StoreState } from "../../../src/raftstore/state/StoreState.ts"
import { runTest } from "../support/run.ts"
import { headOf, stagedOf } from "../support/snapshots.ts"

test("a replica read whose index is applied waits while a snapshot replaces the data", () =>
  runTest(
    Effect.gen(function* () {
      const store = new StoreState(defaultStoreConfig, yield* Clock.Clock, { listening: () => false, emit: () => {} })
      // The test reads only the view.
      store.attach({ storeId: 1, engine: makeMemoryEngine({}) } as unknown as Parameters<StoreState["attach"]>[0])
      const region = metapb.Region.create({
        id: 1,
        regionEpoch: { confVer: 2, version: 1 },
        peers: [metapb.Peer.create({ id: 11, storeId: 1 }), metapb.Peer.create({ id: 12, storeId: 2 })]
      })
      const peer = new Peer({
        region,
        meta: region.peers[0]!,
        storage: new PeerStorage(makeMemoryRaftLog({}), region, initialApplyState, { maySend: () => true }),
        raftConfig: raftConfigOf(defaultStoreConfig, () => 0.5),
        size: RegionSize.empty(),
        voteQuietTicks: 0,
        nowMs: 0
      })
      store.regions.add(peer, "restart")
      const tags: Array<string> = []
      peer.reads.add({
        request: {
          header: { regionId: 1, epoch: region.regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 },
          keys: [],
          replicaRead: true
        },
        deadlineMs: 1_000,
        answer: (result) => void tags.push(result._tag)
      })
      peer.reads.onLeaseIndex(initialApplyState.appliedIndex)
      store.incoming.open(headOf(region))
      store.incoming.move(1, { state: "staged", staged: stagedOf(region) })
      store.incoming.move(1, { state: "applying" })
      answerReads(store, peer)
      store.answers.flush()
      expect(tags).toEqual([])
      store.incoming.close(1)
      answerReads(store, peer)
      store.answers.flush()
      expect(tags).toEqual(["Readable"])
    })
  ))
