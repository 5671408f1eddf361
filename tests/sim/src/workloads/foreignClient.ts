/**
 * Helpers that imitate TiKV clients in other languages. Requests are routed by ReefKV's client, but the workload builds
 * each request itself.
 */
import type { KvError, RegionReply, Routing, UnaryMethod } from "@reefkv/client"
import { makeSimTxnRouting } from "@reefkv/sim"
import type { CommandRequest } from "@reefkv/storage"
import { Effect, Exit, type Scope } from "effect"
import type { Run } from "../Run.ts"

export const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }

export const send = <Request extends CommandRequest, Response extends Pick<RegionReply, "regionError">>(
  { runner }: Routing,
  method: UnaryMethod<Request, Response>,
  key: Uint8Array,
  fields: Partial<Request>
): Effect.Effect<Response, KvError> => {
  const answer = runner.run<RegionReply & { readonly value: Response }>(
    {
      name: method.name,
      key,
      before: false,
      write: false,
      resend: true,
      transport: {
        kind: "unary",
        send: (call, { context }, timeoutMs) =>
          Effect.map(call(method, method.request.create({ ...fields, context }), timeoutMs), (value) => ({
            regionError: value.regionError,
            value
          }))
      }
    },
    settings.timeoutMs
  )
  return Effect.map(answer, ({ reply }) => reply.value)
}

export const newTimestamp = ({ pd, runner }: Routing): Effect.Effect<bigint, KvError> =>
  pd.timestamp(runner.nowMs() + settings.timeoutMs)

/** Starts `program`, and returns a function that reports whether it has ended. If the program fails, the run fails. */
export const startForeignClient = (
  { cluster }: Run,
  name: string,
  program: (routing: Routing) => Effect.Effect<void, KvError, Scope.Scope>
): (() => boolean) => {
  const { clients: host, rpc, scheduler, world } = cluster
  const hostOf = (storeId: number) => cluster.storeOf(storeId)?.host
  const routing = makeSimTxnRouting({ host, scheduler, rpc, hostOf }, settings)
  const fiber = host.fork(Effect.scoped(Effect.flatMap(routing, program)))
  fiber.addObserver((exit) => {
    if (Exit.isFailure(exit)) world.fail(`${name}: ${exit.cause}`)
  })
  return () => fiber.pollUnsafe() !== undefined
}
