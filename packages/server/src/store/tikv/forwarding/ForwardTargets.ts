/**
 * Forwards calls to other stores. A client that cannot reach a store sends its calls to a second store, with the
 * target's address in the header `tikv-forwarded-host`. The forwarding store checks the client's rights as usual, and
 * then calls the target with its own certificate. It does not pass the header on, so a call is forwarded at most once.
 * Source: tikv `src/server/proxy.rs`.
 */
import {
  type Call,
  type GrpcChannel,
  GrpcCode,
  type GrpcError,
  makeGrpcChannel,
  type Outbound,
  type Reply
} from "@reefkv/rpc"
import type { Method } from "@reefkv/wire"
import { FORWARDED_HOST_HEADER } from "@reefkv/wire"
import { Effect, Exit, FiberSet, Scope } from "effect"

const channelOptions = { keepaliveMs: 2_000, keepaliveTimeoutMs: 3_000, reconnectBackoffMaxMs: 1_000 }

export interface ForwardTarget {
  readonly bidi: GrpcChannel["bidi"]
  /** Forwards a unary call, and passes its answer to `reply`. */
  unary<Request, Response>(method: Method<Request, Response>, request: Request, reply: Reply<Response>): Outbound
  /**
   * Returns the client's error message for a failed forwarded call. Send it with status UNAVAILABLE, because any other
   * status would blame the client or its request.
   */
  failure(error: GrpcError | undefined): string
}

/**
 * Returns the target of a forwarded call, undefined if the call is for this store, or an error message if the call
 * cannot be forwarded.
 */
export type ForwardTargets = (call: Call) => ForwardTarget | string | undefined

/** Calls go only to `storeAddresses`, which come from the scheduler. That also bounds the number of channels. */
export const makeForwardTargets = Effect.fnUntraced(function* (
  storeAddresses: () => Iterable<string>
): Effect.fn.Return<ForwardTargets, never, Scope.Scope> {
  const channelsScope = yield* Scope.fork(yield* Effect.scope)
  const runSync = Effect.runSyncWith(yield* Effect.context<never>())
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const targets = new Map<string, ForwardTarget & { readonly scope: Scope.Closeable }>()

  const open = (address: string) => {
    const scope = runSync(Scope.fork(channelsScope))
    const channel = runSync(Scope.provide(makeGrpcChannel(address, channelOptions), scope))
    const failure: ForwardTarget["failure"] = (error) =>
      `the call was forwarded to ${address}: ${error?.message ?? "that store has ended it"}`
    const unary: ForwardTarget["unary"] = (method, request, reply) => {
      const fiber = fork(
        Effect.match(channel.unary(method, request), {
          onSuccess: (response) => reply.send(response),
          onFailure: (error) => reply.fail(GrpcCode.unavailable, failure(error), error.notStarted)
        })
      )
      // No timeout is needed, because the client cancels its call at its deadline. The empty `stopping` makes a
      // stopping server wait for the reply.
      return { cancelled: () => fiber.interruptUnsafe(), stopping: () => {} }
    }
    const target = { bidi: channel.bidi, unary, failure, scope }
    targets.set(address, target)
    return target
  }

  return (call) => {
    const address = call.metadata(FORWARDED_HOST_HEADER)
    if (address === undefined || address === "") return undefined
    const known = new Set(storeAddresses())
    for (const [former, { scope }] of targets) {
      if (known.has(former)) continue
      targets.delete(former)
      fork(Scope.close(scope, Exit.void))
    }
    if (!known.has(address)) return `${FORWARDED_HOST_HEADER} is not the address of a store of this cluster`
    return targets.get(address) ?? open(address)
  }
})
