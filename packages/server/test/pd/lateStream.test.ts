import { expect, test } from "bun:test"
import { MemoryEngine } from "@reefkv/engine-memory"
import { makeScheduler } from "@reefkv/scheduler"
import { decode, encode, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { PdCounts } from "../../src/pd/PdCounts.ts"
import { makePdContext } from "../../src/pd/pdCall.ts"
import { regionHeartbeatBinding } from "../../src/pd/regionHeartbeat.ts"
import { region, store } from "./memoryScheduler.ts"

test("a late heartbeat on a store's old stream takes the operator steps only until the next one on its new stream", () =>
  Effect.gen(function* () {
    const scheduler = yield* makeScheduler({ config: { haltScheduling: true } })
    const meta = region(2, "", "")
    yield* scheduler.bootstrap(store(1), meta)
    const binding = regionHeartbeatBinding(yield* makePdContext(scheduler, new PdCounts(() => 0)))
    const header = pdpb.RequestHeader.create({ clusterId: scheduler.clusterId })
    const heartbeat = pdpb.RegionHeartbeatRequest.create({ header, region: meta, leader: meta.peers[0], term: 6 })
    const steps = []
    const open = (name) =>
      binding.start({ write: (bytes) => steps.push([name, decode(pdpb.RegionHeartbeatResponse, bytes).regionId]) > 0 })
    const [current, old] = [open("current"), open("old")]
    for (const stream of [current, old, current]) {
      stream.message(encode(pdpb.RegionHeartbeatRequest, heartbeat))
      yield* TestClock.adjust(1)
    }
    yield* scheduler.addOperator({ kind: "split-region", regionId: 2, policy: "usekey", keys: [Uint8Array.of(9)] })
    yield* TestClock.adjust(1)
    expect(steps).toEqual([["current", 2]])
  }).pipe(Effect.scoped, Effect.provide([MemoryEngine.layer(), TestClock.layer()]), Effect.runPromise))
