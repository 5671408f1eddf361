/** Everything that a recovery needs of the outside world. overNetwork.ts and the simulator implement it. */
import type { UnaryMethod } from "@reefkv/client"
import type { Effect } from "effect"
import type { CtlError } from "../CtlError.ts"
import type { PdRegion, PdStore } from "../pdFormats.ts"
import type { Replica } from "../raft/Replica.ts"

export interface ClusterAccess {
  readonly clusterId: Effect.Effect<bigint, CtlError>
  /** All stores except removed ones. */
  readonly stores: Effect.Effect<ReadonlyArray<PdStore>, CtlError>
  /** Any store, also a removed one. Fails if the scheduler does not know it. */
  readonly store: (id: number) => Effect.Effect<PdStore, CtlError>
  readonly isUnknownStore: (id: number) => Effect.Effect<boolean, CtlError>
  /** Makes the store a tombstone, even if the scheduler does not know it. */
  readonly buryStore: (id: number) => Effect.Effect<unknown, CtlError>
  /** The regions as their leaders last reported them to the scheduler. */
  readonly regions: Effect.Effect<ReadonlyArray<PdRegion>, CtlError>
  /** True if this store, and not another one at its address, answers on its status port. */
  readonly answers: (store: PdStore) => Effect.Effect<boolean>
  /** A page of the store's replicas that start at `from` or later, in the order of their keys. */
  readonly replicas: (store: PdStore, from: string) => Effect.Effect<ReadonlyArray<Replica>, CtlError>
  /** A gRPC call to a store. */
  readonly call: <Request, Response>(
    store: PdStore,
    method: UnaryMethod<Request, Response>,
    request: Request,
    timeoutMs: number
  ) => Effect.Effect<Response, CtlError>
  /** A monotonic clock. The waits use the Clock of Effect. */
  readonly nowMs: () => number
}
