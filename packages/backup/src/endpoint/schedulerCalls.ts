/** The timeout and the helpers for a backup's calls to the scheduler. */
import type { KvError } from "@reefkv/client"
import { callEtcdUntil, type PdClient } from "@reefkv/client"
import type { Method } from "@reefkv/wire"
import { Effect } from "effect"

/** The timeout of a call. It is long enough for a leader election in the scheduler group. */
export const answerMs = 15_000

/** The deadline of a call that begins now. */
export const answerDeadline: Effect.Effect<number> = Effect.clockWith((clock) =>
  Effect.sync(() => Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + answerMs)
)

/** Calls a method of etcd's API on the scheduler's leader. */
export const callEtcd = <Request extends object, Response>(
  pd: PdClient,
  method: Method<Request, Response>,
  request: Request
): Effect.Effect<Response, KvError> =>
  Effect.flatMap(answerDeadline, (deadlineMs) => callEtcdUntil(pd, method, request, deadlineMs))
