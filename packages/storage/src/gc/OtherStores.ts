/** Calls to the other stores of the cluster, for work in the background. */
import type { Method, StoreId } from "@reefkv/wire"
import { Effect } from "effect"

export type UnaryMethod<Request, Response> = Method<Request, Response> & {
  readonly requestStream: false
  readonly responseStream: false
}

export interface OtherStores {
  /** Undefined: there was no answer within a short time. The next round of the work calls again. */
  call<Request, Response>(
    storeId: StoreId,
    method: UnaryMethod<Request, Response>,
    request: Request
  ): Effect.Effect<Response | undefined>
}

export const noOtherStores: OtherStores = { call: () => Effect.succeed(undefined) }
