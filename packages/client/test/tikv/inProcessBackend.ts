/** An embedded store as the cluster behind the front. */
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { Effect } from "effect"
import type { HostedPart } from "../../../embedded/src/host/Host.ts"
import type { StoreConnection } from "../../src/store/StoreLinks.ts"
import type { Backend } from "./Behaviour.ts"

export const inProcessBackend = Effect.fnUntraced(function* (part: HostedPart, setTimer: Backend["setTimer"]) {
  const { pd, storeId, stores } = part
  const store = stores.connected(storeId) as StoreConnection
  const run = Effect.runPromiseWith(yield* Effect.context<never>())
  const backend: Backend = {
    call: (request, { method, storeId }) => {
      // The etcd of PD is empty.
      if (method.name === "GetHealthFeedback" || method.name === "Range")
        return Promise.resolve(method.response.create())
      if (storeId !== undefined) return run(store.call(method as never, request as never, 0))
      throw new GrpcError({ code: GrpcCode.unimplemented, message: `an embedded store has no ${method.name}` })
    },
    open: (listener) => {
      const { cancel, write } = store.feed(listener)
      return { write, cancel, end: cancel }
    },
    fetch: () => Promise.reject(new Error("an embedded store has no HTTP API")),
    timestamp: () => run(pd.timestamp(Number.POSITIVE_INFINITY)),
    setTimer
  }
  return { backend, storeId }
})
