/** Lets a tool read, back up or restore a cluster that refuses its clients because of a conflict with its archive. */
import { makePdClient, type PdClient } from "@reefkv/client"
import { CallerId, clusterRefusalIn, pdpb, RESTORE_CALLER_ID, services } from "@reefkv/wire"
import { Effect } from "effect"
import { passingGate } from "./passingGate.ts"
import { answerDeadline, answerMs } from "./schedulerCalls.ts"

const refusedMs = 500
const askEveryMs = 100

export const connectScheduler = (endpoints: ReadonlyArray<string>) =>
  makePdClient({ endpoints, timeoutMs: answerMs, refusedMs, keepsProcess: true })

/**
 * Waits for the outcome of a cluster's start. A cluster that is still undecided after that is not passed, because its
 * automatic restore may be running.
 */
const isRefusing = Effect.fnUntraced(function* (pd: PdClient) {
  for (let waitedMs = 0; waitedMs < answerMs; waitedMs += askEveryMs) {
    const request = pdpb.IsBootstrappedRequest.create()
    const { withheldBecause } = yield* pd.call(services.PD.methods.IsBootstrapped, request, yield* answerDeadline)
    if (withheldBecause === "") return false
    if (clusterRefusalIn(withheldBecause) !== undefined) return true
    yield* Effect.sleep(askEveryMs)
  }
  return false
})

/** Runs `work`, whose connections pass the gate if the cluster refuses its clients. */
export const passingRefusal = Effect.fnUntraced(function* <A, E, R>(
  endpoints: ReadonlyArray<string>,
  work: Effect.Effect<A, E, R>
) {
  const asking = Effect.scoped(Effect.flatMap(connectScheduler(endpoints), isRefusing))
  const passes = (yield* CallerId) !== RESTORE_CALLER_ID && (yield* asking)
  return yield* passes ? passingGate(work) : work
})
