/**
 * The `tikvpb.Tikv` service of one store: storage commands (unary and in BatchCommands), region splits, and raft
 * messages and snapshots from other stores. Other methods fail with UNIMPLEMENTED, but in BatchCommands each gets an
 * error reply of its own.
 */

import { type Binding, GrpcCode, unary } from "@reefkv/rpc"
import { services } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { batchCommandsBinding } from "./batchCommands.ts"
import { changeDataBindings } from "./changeData.ts"
import { healthFeedback } from "./commands.ts"
import type { RequestTimes } from "./RequestTimes.ts"
import { raftBindings } from "./raftStreams.ts"
import type { StoreHealth } from "./StoreHealth.ts"
import { TikvCalls, type TikvParts } from "./TikvCalls.ts"
import { unaryCommands } from "./unaryCommands.ts"

const { methods, name } = services.Tikv

export interface TikvService {
  /** The service name, for health checks. */
  readonly name: string
  readonly bindings: ReadonlyArray<Binding>
  /** Streams and their messages by name, since the start. */
  readonly counters: () => ReadonlyMap<string, number>
  readonly times: RequestTimes
  readonly health: StoreHealth
}

/** Closing the scope interrupts snapshots that are being received. */
export const makeTikvService = Effect.fnUntraced(function* (
  parts: TikvParts
): Effect.fn.Return<TikvService, never, Scope.Scope> {
  const calls = new TikvCalls(parts)
  yield* Effect.forkScoped(calls.health.watch)
  const bindings = [
    ...unaryCommands(calls),
    batchCommandsBinding(calls),
    ...changeDataBindings(calls),
    // Clients call this for every store at intervals.
    unary(methods.GetStoreSafeTS, (_request, reply) => reply.send({ safeTs: parts.storage.safeTs() })),
    unary(methods.CheckLeader, (request, reply) => reply.send(parts.storage.checkLeader(request))),
    unary(methods.GetHealthFeedback, (request, reply, call) => {
      // A client uses this call to test whether this store can forward to another store.
      const target = calls.forwardTargetOf(call)
      if (target === undefined) return reply.send(healthFeedback(calls))
      if (typeof target === "string") return reply.fail(GrpcCode.unavailable, target)
      return target.unary(methods.GetHealthFeedback, request, reply)
    }),
    ...(yield* raftBindings(calls))
  ]
  return { name, bindings, counters: () => calls.counters(), times: calls.times, health: calls.health }
})
