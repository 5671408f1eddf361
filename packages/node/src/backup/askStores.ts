/** Single calls to the servers of the cluster, each over a connection of its own. */
import { GrpcCode, makeGrpcChannel, Security } from "@reefkv/rpc"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { backuppb, type Method, metapb, services } from "@reefkv/wire"
import { Deferred, Effect } from "effect"

/** A server that does not answer within this time counts as stopped. */
export const answerMs = 1_000

export const call = <Request, Response>(
  address: string,
  method: Method<Request, Response> & { readonly requestStream: false; readonly responseStream: false },
  request: Request,
  timeoutMs: number
) => Effect.scoped(Effect.flatMap(makeGrpcChannel(address), (channel) => channel.unary(method, request, { timeoutMs })))

/** Makes `askStores` of ClusterStart.ts, with the TLS settings of `Security`. */
export const makeAskStores = Effect.fnUntraced(function* (scheduler: SchedulerServiceShape) {
  const security = yield* Security
  const request = backuppb.NoteStopRequest.create({ step: backuppb.StopStep.Ask })
  return Effect.fnUntraced(
    function* (isEnough: (answer: backuppb.NoteStopResponse) => boolean) {
      const answers: Array<backuppb.NoteStopResponse> = []
      const enough = Deferred.makeUnsafe<void>()
      const add = (answer: backuppb.NoteStopResponse): void => {
        answers.push(answer)
        if (isEnough(answer)) Deferred.doneUnsafe(enough, Effect.void)
      }
      const ask = (address: string) =>
        Effect.match(call(address, services.Backup.methods.NoteStop, request, answerMs), {
          // A store of TiKV lacks the method, and serves without asking.
          onFailure: ({ code }) => code === GrpcCode.unimplemented && add(backuppb.NoteStopResponse.create()),
          onSuccess: add
        })
      const addresses = (yield* scheduler.stores).flatMap(({ store: { address, state } }) =>
        state === metapb.StoreState.Tombstone || address === "" ? [] : address
      )
      yield* Effect.raceFirst(Effect.forEach(addresses, ask, { concurrency: "unbounded" }), Deferred.await(enough))
      return answers
    },
    Effect.provideService(Security, security)
  )
})
