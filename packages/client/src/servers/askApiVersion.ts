/**
 * Detects the API version and the kind of the stores. The stores themselves are asked, because the scheduler knows
 * these facts only if both it and the stores run recent releases.
 */
import {
  type GrpcChannel,
  GrpcCode,
  type GrpcError,
  isDenial,
  makeGrpcChannel,
  Security,
  TokenRetries
} from "@reefkv/rpc"
import {
  type ApiVersion,
  type ClusterId,
  kvrpcpb,
  type Method,
  type metapb,
  pdpb,
  type StoreId,
  services,
  tikvVersionIn,
  versionInRefusal,
  versionQuestion
} from "@reefkv/wire"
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
/** Only this many stores are asked one after another. All remaining stores are then asked at once. */
const staggeredStoresMax = 8

/** The part of the scheduler's client that the detection needs. */
export interface AskedScheduler {
  readonly clusterId: ClusterId
  readonly allStores: (deadlineMs: number) => Effect.Effect<ReadonlyArray<metapb.Store>, KvError>
  readonly call: <Request extends { header: pdpb.RequestHeader | undefined }, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number
  ) => Effect.Effect<Response, KvError>
}

/** The stores that have responded, indexed by address. The value is the error if the last response was one. */
export type Answers = Map<string, GrpcError | undefined>

export interface VersionQuestion {
  readonly pd: AskedScheduler
  /**
   * The responses so far. They are kept between attempts, so that a store that has responded is not reported as
   * unreachable during the next attempt.
   */
  readonly answers?: Answers
  readonly keepsProcess: boolean
  readonly deadlineMs: number
  /**
   * True if the client is configured for V1, and only needs to know whether the cluster is dual. No store is asked
   * then.
   */
  readonly isV1?: boolean
  /** Called with a description of what the detection is waiting for, whenever that changes. */
  readonly onWait: (what: string) => void
  /**
   * Called when the detection reveals whether the stores are ReefKV's or TiKV's. Without `isV1`, a successful detection
   * always does.
   */
  readonly onKind?: (kind: ServerKind) => void
  /** True if the caller needs only `onKind`, and ignores the API version. */
  readonly needsOnlyKind?: boolean
}

type TikvKind = Extract<ServerKind, { name: "TiKV" }>

/** The settings that are assumed for the TiKV stores of a mixed cluster, if a ReefKV store answers first. */
const defaultTikv: TikvKind = { name: "TiKV", isV1Ttl: false }

/**
 * Detects a TiKV store's API version from its errors. TiKV refuses a read with the wrong API version before it looks
 * for the region, and names its own version in the error. With V1 and TTLs it refuses every transactional read. Source:
 * tikv `storage/mod.rs`, `check_api_version`.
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

/**
 * Returns true if the store could not decode `versionQuestion`, whose enum value TiKV does not know. The text is
 * checked too, because a broken connection can also have the status INTERNAL.
 */
const isNotUnderstood = ({ code, message }: GrpcError): boolean =>
  code === GrpcCode.unimplemented || (code === GrpcCode.internal && /deserialize|InvalidEnumValue/.test(message))

/**
 * Asks the scheduler whether it is ReefKV's. The registration of a ReefKV store does not prove that, because PD
 * preserves fields that it does not know.
 */
const isOwnScheduler = (pd: AskedScheduler, deadlineMs: number): Effect.Effect<boolean, KvError> =>
  Effect.map(
    pd.call(services.PD.methods.IsBootstrapped, pdpb.IsBootstrappedRequest.create(), deadlineMs),
    ({ servesDual }) => servesDual
  )

const isAnswer = ({ code }: GrpcError): boolean =>
  code !== GrpcCode.unavailable && code !== GrpcCode.deadlineExceeded && code !== GrpcCode.cancelled

/**
 * Returns the API version, or undefined if the stores respond without naming one, as TiKV does. Fails with
 * `unavailable` if no store responds.
 */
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
    // Ask a stray store last. It is of a different kind than the oldest store, so its API version may differ from that
    // of the data.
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
      // If there is no new token, report the store's refusal.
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
