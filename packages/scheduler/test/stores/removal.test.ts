/** Every change of a store's state that an operator can ask for. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { bootstrap, heartbeatOf, MemoryDisk, makePeer, makeStore, run, startScheduler } from "../support.ts"

const { Offline, Tombstone, Up } = metapb.StoreState
const id = 101
const calls = {
  remove: (service) => service.removeStore(id, { force: false }),
  force: (service) => service.removeStore(id, { force: true }),
  cancel: (service) => service.cancelRemoveStore(id),
  register: (service) => service.putStore(makeStore(id))
}

test.each([
  [["remove", "remove"], Offline, []],
  [["remove", "register"], Offline, []],
  [["remove", "cancel"], Up, []],
  [["remove", "force"], Tombstone, []],
  // The replicas of a tombstone may have been replaced, so no call may bring it back.
  [["force", "remove"], Tombstone, []],
  [["force", "remove", "cancel"], Tombstone, ["refused"]],
  [["force", "cancel"], Tombstone, ["refused"]],
  [["force", "register"], Tombstone, ["refused"]]
])("after %j a store with a replica has the state %d, also after a crash", (names, state, refusals) =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const config = { haltScheduling: true, maxReplicas: 1 }
      const { service, stop } = yield* startScheduler(disk, config)
      const { region } = yield* bootstrap(service)
      yield* calls.register(service)
      const peers = [...region.peers, makePeer(102, id)]
      yield* service.regionHeartbeat(heartbeatOf({ ...region, peers, regionEpoch: { version: 1, confVer: 2 } }))
      const reasons = []
      for (const name of names)
        yield* Effect.catch(calls[name](service), ({ reason }) => Effect.sync(() => reasons.push(reason)))
      expect(reasons).toEqual(refusals)
      disk.crash()
      yield* stop
      const restarted = yield* startScheduler(disk, config)
      expect((yield* restarted.service.getStore(id)).store.state).toBe(state)
    })
  )
)
