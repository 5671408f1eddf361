/**
 * Asks the stores for their API version, which the scheduler does not know.
 *
 * The question is a read of no keys in a version that does not exist. Every release of ReefKV refuses it with a text that names
 * the store's own version, before it looks at a region, and whatever rights the client has.
 */
import { GrpcCode, type GrpcError, isDenial, makeGrpcChannel } from "@reefkv/grpc"
import { type ApiVersion, kvrpcpb, metapb, type StoreId, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { KvError } from "../KvError.ts"
import type { PdClient } from "../pd/PdClient.ts"
import { storeProblem, unreachableStores } from "../unreachable.ts"

const noVersion = 127 as kvrpcpb.APIVersion
/** The longest wait for one store. */
const answerMsMax = 3_000
/** The next store is asked if those before it have not answered for this long. */
const nextStoreMs = 50
/** After so many stores all others are asked at once. */
const storesInTurnMax = 8

export interface VersionQuestion {
  readonly pd: PdClient
  readonly keepsProcess: boolean
  readonly deadlineMs: number
  /** Gets what the question waits for, whenever that changes. */
  readonly onWait: (what: string) => void
}

/** Undefined: the stores answer but name no version, as those of TiKV. Fails as `unavailable` if no store answers. */
export const askApiVersion = Effect.fnUntraced(function* ({
  deadlineMs,
  keepsProcess,
  onWait,
  pd
}: VersionQuestion): Effect.fn.Return<ApiVersion | undefined, KvError> {
  const stores = (yield* pd.allStores(deadlineMs)).filter(
    ({ address, state }) => address !== "" && state !== metapb.StoreState.Tombstone
  )
  if (stores.length === 0) {
    return yield* new KvError({ reason: "unavailable", message: "the cluster has no store yet" })
  }
  const problems = new Map<StoreId, string>()
  const note = ({ address, id }: metapb.Store, error?: GrpcError): void => {
    problems.set(id, storeProblem(id, address, error))
    onWait(unreachableStores([...problems.values()]))
  }
  let denial: GrpcError | undefined
  const context = kvrpcpb.Context.create({ apiVersion: noVersion, clusterId: pd.clusterId })
  const ask = Effect.fnUntraced(function* (store: metapb.Store, turn: number) {
    if (turn > 0) yield* Effect.sleep(Math.min(turn, storesInTurnMax) * nextStoreMs)
    note(store)
    const channel = yield* makeGrpcChannel(store.address, { keepsProcess })
    const request = kvrpcpb.RawBatchGetRequest.create({ context })
    const answer = yield* Effect.result(
      channel.unary(services.Tikv.methods.RawBatchGet, request, { timeoutMs: answerMsMax })
    )
    if (Result.isSuccess(answer)) return versionIn(answer.success.pairs[0]?.error?.abort ?? "")
    if (answer.failure.code === GrpcCode.unimplemented) return undefined
    if (isDenial(answer.failure)) denial = answer.failure
    note(store, answer.failure)
    return yield* answer.failure
  }, Effect.scoped)
  return yield* Effect.mapError(Effect.raceAll(stores.map(ask)), () =>
    denial === undefined
      ? new KvError({ reason: "unavailable", message: unreachableStores([...problems.values()]) })
      : new KvError({ reason: "denied", message: denial.message, cause: denial })
  )
})

const versionIn = (refusal: string): ApiVersion | undefined => {
  const named = /this store serves (\w+)/.exec(refusal)?.[1]
  return named === "V1" || named === "V1TTL" || named === "V2" ? named : undefined
}
