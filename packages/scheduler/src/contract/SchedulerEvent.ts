/**
 * What happens in the scheduler, as typed values. The playground prints them, the simulator records them, tests assert on
 * them. A hot path checks `listening` before it builds an event.
 */
import type { ClusterId, metapb, RegionId, StoreId } from "@reefkv/wire"
import { Context } from "effect"
import type { RunningFaultKind } from "../health/Fault.ts"
import type { OperatorStep } from "./OperatorStep.ts"
import type { Liveness } from "./SchedulerService.ts"

interface AtRegion {
  readonly regionId: RegionId
}

interface OfOperator extends AtRegion {
  readonly operatorId: number
  /** The operator's purpose, such as `make-up-replica` or `balance-leader`. */
  readonly desc: string
}

export type SchedulerEvent =
  | { readonly type: "ClusterBootstrapped"; readonly clusterId: ClusterId; readonly region: metapb.Region }
  | { readonly type: "StoreJoined"; readonly storeId: StoreId; readonly address: string }
  | {
      readonly type: "StoreStateChanged"
      readonly storeId: StoreId
      readonly from: metapb.StoreState
      readonly to: metapb.StoreState
    }
  | {
      readonly type: "StoreLivenessChanged"
      readonly storeId: StoreId
      readonly from: Liveness
      readonly to: Liveness
    }
  /**
   * The health check has found a fault of a running store, or the fault has changed or ended. `from` or `to` is
   * undefined for a store without a fault.
   */
  | {
      readonly type: "StoreFaultChanged"
      readonly storeId: StoreId
      readonly from: RunningFaultKind | undefined
      readonly to: RunningFaultKind | undefined
    }
  /**
   * Emitted for a region's first accepted heartbeat, and for each heartbeat that changes its epoch, leader or peers.
   */
  | (AtRegion & {
      readonly type: "RegionChanged"
      readonly region: metapb.Region
      readonly leaderStoreId: StoreId
      readonly evictedRegionIds: ReadonlyArray<RegionId>
    })
  | (AtRegion & { readonly type: "RegionHeartbeatRefused"; readonly reason: string })
  | (AtRegion & {
      readonly type: "SplitIdsGiven"
      readonly version: number
      readonly newRegionIds: ReadonlyArray<RegionId>
    })
  | (AtRegion & { readonly type: "SplitRefused"; readonly reason: string })
  | { readonly type: "SplitReported"; readonly regionIds: ReadonlyArray<RegionId> }
  | (OfOperator & {
      readonly type: "OperatorStarted"
      /** The steps in words. `plan` has them as values. */
      readonly steps: ReadonlyArray<string>
      readonly plan: ReadonlyArray<OperatorStep>
    })
  | (OfOperator & { readonly type: "OperatorStepSent"; readonly step: string; readonly toStoreId: StoreId })
  | (OfOperator & { readonly type: "OperatorStepDone"; readonly step: string; readonly elapsedMs: number })
  | (OfOperator & {
      readonly type: "OperatorEnded"
      readonly outcome: "success" | "timeout" | "cancelled" | "replaced"
      readonly reason: string
      readonly elapsedMs: number
    })
  | { readonly type: "SchedulingStarted"; readonly regionsReported: number; readonly regionsKnown: number }

export interface SchedulerEventSink {
  readonly listening: () => boolean
  readonly emit: (event: SchedulerEvent) => void
}

/** The receiver of the scheduler's events, one per process. The default sink drops all events. */
export const SchedulerEvents = Context.Reference<SchedulerEventSink>("@reefkv/scheduler/SchedulerEvents", {
  defaultValue: () => ({ listening: () => false, emit: () => {} })
})
