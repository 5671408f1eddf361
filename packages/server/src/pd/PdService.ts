/**
 * The gRPC services of the PD port: `pdpb.PD`, `keyspacepb.Keyspace`, the etcd services that clients use,
 * `meta_storagepb.MetaStorage`, `resource_manager.ResourceManager`, and health. All other methods fail with UNIMPLEMENTED.
 */

import { type Binding, makeHealth } from "@reefkv/rpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { Effect, type Scope } from "effect"
import { PortAccess } from "../access/PortAccess.ts"
import { keyBindings } from "./etcd/keys.ts"
import { leaseBindings } from "./etcd/leases.ts"
import { maintenanceBindings } from "./etcd/maintenance.ts"
import { memberListBinding } from "./etcd/memberList.ts"
import { watchBinding } from "./etcd/watches.ts"
import { keyspaceBindings } from "./keyspaceService.ts"
import { memberBindings } from "./members.ts"
import { metaStorageBindings } from "./metaStorage.ts"
import type { PdCounts } from "./PdCounts.ts"
import { makePdContext } from "./pdCall.ts"
import { queryRegionBinding } from "./queryRegion.ts"
import { regionHeartbeatBinding } from "./regionHeartbeat.ts"
import { regionBindings } from "./regions.ts"
import { resourceManagerBindings } from "./resourceManager.ts"
import { safePointBindings } from "./safePoints.ts"
import { splitBindings } from "./splits.ts"
import { storeBindings } from "./stores.ts"
import { timestampBindings } from "./timestamps.ts"
import { tsoBinding } from "./tso.ts"

export interface PdService {
  readonly bindings: ReadonlyArray<Binding>
}

/** Closing the scope interrupts open handlers; their calls fail with UNAVAILABLE. */
export const makePdService = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  counts: PdCounts
): Effect.fn.Return<PdService, never, Scope.Scope> {
  const pd = yield* makePdContext(scheduler, counts)
  const bindings = [
    ...memberBindings(pd),
    tsoBinding(pd),
    ...timestampBindings(pd),
    ...storeBindings(pd, (yield* PortAccess).clients?.time),
    ...regionBindings(pd),
    queryRegionBinding(pd),
    regionHeartbeatBinding(pd),
    ...splitBindings(pd),
    ...safePointBindings(pd),
    ...keyspaceBindings(pd),
    ...keyBindings(pd),
    ...leaseBindings(pd),
    watchBinding(pd),
    memberListBinding(pd),
    ...maintenanceBindings(pd),
    ...metaStorageBindings(pd),
    ...resourceManagerBindings(pd),
    ...makeHealth(["pdpb.PD"]).bindings
  ]
  return { bindings: bindings.map((binding) => counts.timed(binding)) }
})
