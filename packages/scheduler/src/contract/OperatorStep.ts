/** A change that an operator asks of a region's leader. operators/OperatorStep.ts has the rules of each step. */
import type { metapb, PeerId, pdpb, StoreId } from "@reefkv/wire"

/** Store and peer id of a replica. Peer ids are never reused, and a store has at most one peer of a region. */
export interface ReplicaId {
  readonly storeId: StoreId
  readonly peerId: PeerId
}

export type OperatorStep =
  | { readonly type: "transferLeader"; readonly fromStoreId: StoreId; readonly toStoreId: StoreId }
  | ({ readonly type: "addLearner" } & ReplicaId)
  | ({ readonly type: "promoteLearner" } & ReplicaId)
  | ({ readonly type: "removePeer" } & ReplicaId)
  | {
      readonly type: "enterJoint"
      readonly promote: ReadonlyArray<ReplicaId>
      readonly demote: ReadonlyArray<ReplicaId>
    }
  | {
      readonly type: "leaveJoint"
      readonly promote: ReadonlyArray<ReplicaId>
      readonly demote: ReadonlyArray<ReplicaId>
    }
  | {
      readonly type: "split"
      readonly policy: pdpb.CheckPolicy
      readonly keys: ReadonlyArray<Uint8Array>
      /** The region's range before the split. The step is done when the range has changed. */
      readonly startKey: Uint8Array
      readonly endKey: Uint8Array
    }
  /**
   * Merges `source` into `target`. Both regions are recorded as they were when the plan was made. The step is done when
   * a heartbeat of the target covers the source's range.
   */
  | { readonly type: "merge"; readonly source: metapb.Region; readonly target: metapb.Region }
