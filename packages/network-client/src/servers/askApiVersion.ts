/** Finds out the API version and the kind of the stores. The scheduler knows it only if they and it are new enough, so the stores are asked. */
import { type GrpcChannel, GrpcCode, type GrpcError, isDenial, makeGrpcChannel, Security } from "@reefkv/grpc"
import { TokenRetries } from "@reefkv/grpc/internal"
import {
  type ApiVersion,
  type ClusterId,
  kvrpcpb,
  type Method,
  type metapb,
  pdpb,
  type StoreId,
  services,
  versionInRefusal,
  versionQuestion
} from "@reefkv/wire"
import { tikvVersionIn } from "@reefkv/wire/internal"
import { Effect, Result } from "effect"
import { codeOfStatus } from "../contract/grpcTexts.ts"
import { KvError } from "../contract/KvError.ts"
import { reefKv, type ServerKind } from "../contract/Servers.ts"
import { storeProblem, unreachableStores } from "../contract/unreachable.ts"
import { areOwnStores, hasStoreOf, ownStoreIdsIn, servesKeys, straysIn } from "./storeKinds.ts"

/** The longest wait for one store. */
const answerMsMax = 3_000
/** The next store is asked if those before it have not answered for this long. */
const nextStoreMs = 50
/** After so many stores all others are asked at once. */
const staggeredStoresMax = 8

/** The part of the scheduler's client that the questions need. */
export interface AskedScheduler {
  readonly clusterId: ClusterId
  readonly allStores: (deadlineMs: number) => Effect.Effect<ReadonlyArray<metapb.Store>, KvError>
  readonly call: <Request extends { header: pdpb.RequestHeader | undefined }, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number
  ) => Effect.Effect<Response, KvError>
}

/** By address, the stores that have answered a question, with the error if the last answer was one. */
export type Answers = Map<string, GrpcError | undefined>

export interface VersionQuestion {
  readonly pd: AskedScheduler
  /** Kept between attempts, so that a store that has answered is not reported as unreachable during the next one. */
  readonly answers?: Answers
  readonly keepsProcess: boolean
  readonly deadlineMs: number
  /** The caller was told V1, and needs to know only whether the cluster is dual. No store is asked. */
  readonly isV1?: boolean
  /** Gets what the question waits for, whenever that changes. */
  readonly onWait: (what: string) => void
  /** Gets the kind of the stores, if an answer tells it. Without `isV1` one always does. */
  readonly onKind?: (kind: ServerKind) => void
  /** The caller ignores the result. */
  readonly needsOnlyKind?: boolean
}

type TikvKind = Extract<ServerKind, { name: "TiKV" }>

/** For TiKV's stores if one of ours beside them has answered first. */
const defaultTikv: TikvKind = { name: "TiKV", isV1Ttl: false }

/**
 * TiKV refuses a read of another API version, and names its own before it looks for the region. With V1 and TTLs it refuses every
 * transactional read. Source: tikv `storage/mod.rs`, `check_api_version`.
 */
const tikvKind = Effect.fnUntraced(function* (
  channel: GrpcChannel,
  { clusterId }: AskedScheduler
): Effect.fn.Return<TikvKind, GrpcError> {
  const ask = (apiVersion: kvrpcpb.APIVersion) => {
    const context = kvrpcpb.Context.create({ clusterId, apiVersion })
    const request = kvrpcpb.GetRequest.create({ context, key: Uint8Array.of(0) })
    return channel.unary(services.Tikv.methods.KvGet, request, { timeoutMs: answerMsMax }).pipe(
      Effect.map(({ error }) => tikvVersionIn(error?.abort ?? "")),
      Effect.catchIf(
        ({ code }) => code === GrpcCode.unimplemented,
        () => Effect.undefined
      )
    )
  }
  const version = (yield* ask(kvrpcpb.APIVersion.V1)) ?? (yield* ask(kvrpcpb.APIVersion.V2))
  return { name: "TiKV", isV1Ttl: version === "V1ttl", ...(version && { isV2: version === "V2" }) }
})

/** TiKV cannot decode the unknown enum value in `versionQuestion`. A broken connection can have the status INTERNAL too. */
const isNotUnderstood = ({ code, message }: GrpcError): boolean =>
  code === GrpcCode.unimplemented || (code === GrpcCode.internal && /deserialize|InvalidEnumValue/.test(message))

/** The registration of one of our stores does not show that, because PD keeps fields that it does not know. */
const isOwnScheduler = (pd: AskedScheduler, deadlineMs: number): Effect.Effect<boolean, KvError> =>
  Effect.map(
    pd.call(services.PD.methods.IsBootstrapped, pdpb.IsBootstrappedRequest.create(), deadlineMs),
    ({ servesDual }) => servesDual
  )

const isAnswer = ({ code }: GrpcError): boolean =>
  code !== GrpcCode.unavailable && code !== GrpcCode.deadlineExceeded && code !== GrpcCode.cancelled

/** Undefined: the stores answer but name no version, as those of TiKV. Fails as `unavailable` if no store answers. */
export const askApiVersion = Effect.fnUntraced(function* ({
  answers = new Map(),
  deadlineMs,
  isV1 = false,
  keepsProcess,
  needsOnlyKind = false,
  onKind,
  onWait,
  pd
}: VersionQuestion): Effect.fn.Return<ApiVersion | undefined, KvError> {
  const stores = (yield* pd.allStores(deadlineMs)).filter(servesKeys)
  if (stores.length === 0) {
    return yield* new KvError({ reason: "unavailable", message: "the cluster has no store yet" })
  }
  const areOurs = areOwnStores(stores)
  if (areOurs) onKind?.(reefKv)
  if (areOurs && needsOnlyKind) return undefined
  if (!needsOnlyKind && stores.some(({ apiVersion }) => apiVersion === "DUAL")) return "DUAL"
  if (isV1) return "V1"
  const hasOwnScheduler = !areOurs && hasStoreOf(stores, "ReefKV") && (yield* isOwnScheduler(pd, deadlineMs))
  const problems = new Map<StoreId, string>()
  const described = (): string =>
    unreachableStores(problems, (id) => stores.some((store) => store.id === id && answers.has(store.address)))
  const note = ({ address, id }: metapb.Store, error = answers.get(address)): void => {
    problems.set(id, storeProblem(id, address, error))
    onWait(described())
  }
  const { token } = yield* Security
  const strays = straysIn(stores)
  let denial: GrpcError | undefined
  const ask = Effect.fnUntraced(function* (store: metapb.Store, position: number) {
    // Its API version may differ from that of the data.
    if (strays.includes(store)) yield* Effect.sleep(answerMsMax)
    else if (position > 0) yield* Effect.sleep(Math.min(position, staggeredStoresMax) * nextStoreMs)
    note(store)
    const channel = yield* makeGrpcChannel(store.address, { keepsProcess })
    const request = versionQuestion(pd.clusterId)
    const question = Effect.result(
      channel.unary(services.Tikv.methods.RawBatchGet, request, { timeoutMs: answerMsMax })
    )
    const tokenRetries = new TokenRetries()
    let answer = yield* question
    while (Result.isFailure(answer)) {
      const renew = tokenRetries.after(answer.failure, token?.renew)
      // Without a new token, the store's refusal is the error.
      if (renew === undefined || Result.isFailure(yield* Effect.result(renew))) break
      answer = yield* question
    }
    if (Result.isFailure(answer) && !isNotUnderstood(answer.failure)) return yield* answer.failure
    if (!answers.has(store.address)) answers.set(store.address, undefined)
    note(store)
    const version = Result.isSuccess(answer) ? versionInRefusal(answer.success) : undefined
    if (areOurs || onKind === undefined) return version
    if (version !== undefined && !hasStoreOf(stores, "TiKV")) onKind(reefKv)
    else {
      const kind = version === undefined ? yield* tikvKind(channel, pd) : defaultTikv
      onKind({ ...kind, hasOwnScheduler, ownStoreIds: ownStoreIdsIn(stores) })
    }
    return version
  }, Effect.scoped)
  const onFailure = (store: metapb.Store, error: GrpcError): void => {
    if (isDenial(error)) denial = error
    if (isAnswer(error)) answers.set(store.address, error)
    note(store, error)
  }
  const asked = stores.map((store, position) =>
    Effect.tapError(ask(store, position), (error) => Effect.sync(() => onFailure(store, error)))
  )
  return yield* Effect.mapError(Effect.raceAll(asked), () =>
    denial === undefined
      ? new KvError({ reason: "unavailable", message: described() })
      : new KvError({ reason: "denied", code: codeOfStatus(denial), message: denial.message, cause: denial })
  )
})
