/** When a peer is destroyed because the scheduler lacks its region, and lists other regions for its keys. */
import { expect, test } from "bun:test"
import { epochOf, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"

/** The one region has a follower without a leader. The scheduler's other region is `versionsAhead` of it. */
const isDestroyed = Effect.fnUntraced(function* ({ isFrozen = true, versionsAhead = 1, rollsBack = false }) {
  let owner: metapb.Region | undefined
  let lookUps = 0
  const scheduler = (client) => ({
    ...client,
    getRegionById: (id) => (owner === undefined ? client.getRegionById(id) : Effect.sync(() => void lookUps++)),
    getRegion: (key) =>
      owner === undefined
        ? client.getRegion(key)
        : Effect.sync(() => {
            if (rollsBack) b.state.mailbox.put({ type: "result", run: rollBack })
            return { region: owner }
          })
  })
  const { b, hold } = yield* startThreeStores({ scheduler, config: { stalePeerCheckMs: 500 } })
  const peer = peerOn(b)
  const { confVer, version } = epochOf(peer.region)
  const rollBack = () => {
    peer.life.setFreeze(undefined)
    b.state.regions.change(peer, { ...peer.region, regionEpoch: { confVer, version: version + 1 } }, "epoch")
  }
  hold(({ fromPeer, toPeer }) => fromPeer?.storeId === b.storeId || toPeer?.storeId === b.storeId)
  const target = metapb.Region.create({ id: 900, regionEpoch: { confVer, version: version + versionsAhead } })
  yield* inLoop(b, () => {
    owner = target
    if (isFrozen) peer.life.setFreeze({ target, index: peer.appliedIndex })
  })
  yield* b.until("the peer has asked the scheduler", () => lookUps > 0)
  yield* b.forMs(50)
  return peer.destroyed
})

test.each([
  ["a frozen peer is destroyed if a newer region has its keys", {}, true],
  ["a frozen peer stays if the other region is not newer", { versionsAhead: 0 }, false],
  ["a peer that is not frozen stays while no member of the newer region answers", { isFrozen: false }, false],
  ["a peer stays if its merge is rolled back while it asks", { rollsBack: true }, false]
])("%s", (_, options, expected) =>
  runTest(Effect.map(isDestroyed(options), (destroyed) => expect(destroyed).toBe(expected)))
)
