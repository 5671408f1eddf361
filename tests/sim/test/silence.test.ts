/** When the checker of the scheduler's plans accepts that a replica counts as down. */
import { expect, test } from "bun:test"
import { Host, Silence, Trace, World } from "@reefkv/sim"
import { metapb, pdpb } from "@reefkv/wire"

const make = (gone: ReadonlyArray<number> = []) => {
  const scheduler = new Host(new World({ seed: 1, trace: new Trace(), preemption: 0, budget: 1_000 }), "scheduler")
  const clock = { nowMs: 0 }
  const silence = new Silence({
    nowMs: () => clock.nowMs,
    maxStoreDownMs: 4_000,
    storeUnhealthyMs: 1_000,
    storeDisconnectedMs: 500,
    areClocksRight: () => scheduler.wallSkewMs === 0,
    clockRateMax: 1,
    isTombstone: (storeId) => gone.includes(storeId)
  })
  const at = (nowMs: number): Silence => {
    clock.nowMs = nowMs
    return silence
  }
  at(0).onSchedulerStart()
  at(1_000).onStoreHeartbeat(3)()
  return { at, scheduler }
}
const missed = (downSeconds: number) =>
  pdpb.RegionHeartbeatRequest.create({
    downPeers: [pdpb.PeerStats.create({ peer: metapb.Peer.create({ id: 7, storeId: 3 }), downSeconds })]
  })

test("a store is down after max-store-down-time, also if the scheduler was restarted meanwhile", () => {
  const { at } = make()
  expect(at(4_900).whyNotDown(3, 7)).toContain("down only after 4000 ms")
  expect(at(5_001).whyNotDown(3, 7)).toBeUndefined()
  at(3_000).onSchedulerStart()
  expect(at(4_900).whyNotDown(3, 7)).toBeDefined()
  expect(at(5_001).whyNotDown(3, 7)).toBeUndefined()
  at(5_000).onStoreHeartbeat(3)()
  expect(at(5_001).whyNotDown(3, 7)).toBeDefined()
})

test("a removed store is down at once", () => {
  expect(make([3]).at(1_001).whyNotDown(3, 7)).toBeUndefined()
})

test("a replica that its leader reports as down is down once its store is disconnected", () => {
  const { at } = make()
  at(1_000).onRegionHeartbeat(missed(3))
  expect(at(1_600).whyNotDown(3, 7)).toBeDefined()
  at(1_000).onRegionHeartbeat(missed(4))
  expect(at(1_400).whyNotDown(3, 7)).toBeDefined()
  expect(at(1_600).whyNotDown(3, 7)).toBeUndefined()
  expect(at(1_600).whyNotDown(3, 8)).toBeDefined()
})

test("a jump of the wall clock shortens only the silence before a restart of the scheduler", () => {
  const { at, scheduler } = make()
  scheduler.wallSkewMs = 5_000
  expect(at(2_500).whyNotDown(3, 7)).toBeDefined()
  at(1_200).onSchedulerStart()
  expect(at(2_100).whyNotDown(3, 7)).toBeDefined()
  expect(at(2_300).whyNotDown(3, 7)).toBeUndefined()
})
