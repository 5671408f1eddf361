/** What observers of regions are notified of. The simulator checks the type of every change in all its runs. */
import { expect, test } from "bun:test"
import { eraftpb, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { startOneStore } from "../support/oneStore.ts"
import { bytes } from "../support/values.ts"

test("onChange gets the type of each change, and onRegion the same changes as id and region", () =>
  Effect.gen(function* () {
    const store = yield* startOneStore()
    const typed = []
    const plain = []
    store.router.observe({ onChange: (change) => typed.push(change) })
    store.router.observe({ onRegion: (regionId, region) => plain.push([regionId, region]) })
    yield* store.admin("a", { type: "split", splitKeys: [bytes("m")] })
    const peer = metapb.Peer.create({ id: 900, storeId: 901, role: metapb.PeerRole.Learner })
    const changes = [{ changeType: eraftpb.ConfChangeType.AddLearnerNode, peer }]
    yield* store.admin("z", { type: "changePeers", changes })

    const [left, right] = [store.region("a").id, store.region("z").id]
    expect(typed.map(({ type, regionId }) => [type, regionId])).toEqual([
      ["shrunk", right],
      ["created", left],
      ["members", right]
    ])
    expect(plain).toEqual(typed.map(({ regionId, region }) => [regionId, region]))
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
