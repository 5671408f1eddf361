/**
 * The client of the scheduler (PD): finds the leader, and requests regions, stores and timestamps.
 *
 * States: no leader → connected to the leader → no leader, after any error of the connection or of leadership. To find
 * the leader it asks the given endpoints and all known members, one after another, until one returns a leader.
 * Concurrent calls share one search. Each call has a deadline, and failures before it are retried with the `scheduler`
 * backoff.
 */
import { type GrpcChannel, GrpcCode, GrpcError, isDenial, makeGrpcChannel, notConnected, Security } from "@reefkv/grpc"
import { type ClusterId, type Method, type metapb, pdpb, type RegionId, type StoreId, services } from "@reefkv/wire"
import { Clock, Effect, FiberSet, Random, Result, Scheduler, Scope, Semaphore } from "effect"
import { KvError } from "../KvError.ts"
import { monotonicMs } from "../monotonicMs.ts"
import { Backoff, backoffs } from "../routing/backoff.ts"
import { unreachableLeader } from "../unreachable.ts"
import { TimestampStream, type TimestampTaker } from "./TimestampStream.ts"

/** The longest wait for one endpoint before the next is tried. */
const ATTEMPT_MS = 3_000
/** The most endpoints to remember; a cluster has only a few. */
const ENDPOINTS_MAX = 64

const { methods } = services.PD

/** The name by which PD knows the garbage collector, and the TTL of its safe point. */
const gcWorker = new TextEncoder().encode("gc_worker")
const forever = 2n ** 63n - 1n

export interface RegionInfo {
  readonly region: metapb.Region
  readonly leader: metapb.Peer | undefined
}

export interface RegionRange {
  readonly start: Uint8Array
  readonly end: Uint8Array
}

export interface PdClientOptions {
  /** `host:port`, with or without `http://`; at least one. */
  readonly endpoints: ReadonlyArray<string>
  /** How long `makePdClient` looks for a leader. */
  readonly timeoutMs: number
  /** The same if all endpoints refuse connections: probably no cluster runs there. */
  readonly refusedMs: number
  /** See GrpcChannelOptions. */
  readonly keepsProcess: boolean
}

/**
 * Keys are in the form of region bounds. All methods fail with KvError `unavailable` or `refused`; an absent object is
 * undefined.
 */
export interface PdClient {
  readonly clusterId: ClusterId
  readonly region: (key: Uint8Array, deadlineMs: number) => Effect.Effect<RegionInfo | undefined, KvError>
  /** The region before the one that contains `key`. */
  readonly previousRegion: (key: Uint8Array, deadlineMs: number) => Effect.Effect<RegionInfo | undefined, KvError>
  readonly regionById: (id: RegionId, deadlineMs: number) => Effect.Effect<RegionInfo | undefined, KvError>
  /** At most `limit` regions that overlap the range, in ascending order. */
  readonly scanRegions: (
    range: RegionRange,
    limit: number,
    deadlineMs: number
  ) => Effect.Effect<ReadonlyArray<RegionInfo>, KvError>
  /** The regions of several ranges in one request. The ranges must be ascending and must not overlap. */
  readonly batchScanRegions: (
    ranges: ReadonlyArray<RegionRange>,
    limit: number,
    deadlineMs: number
  ) => Effect.Effect<ReadonlyArray<RegionInfo>, KvError>
  /** Undefined if the store does not exist or is a tombstone. */
  readonly store: (id: StoreId, deadlineMs: number) => Effect.Effect<metapb.Store | undefined, KvError>
  readonly allStores: (deadlineMs: number) => Effect.Effect<ReadonlyArray<metapb.Store>, KvError>
  /** A timestamp above all that were given before this call. */
  readonly timestamp: (deadlineMs: number) => Effect.Effect<bigint, KvError>
  /** `timestamp` for the most frequent calls, without a fiber. `onFail`: nothing was found out, so ask `timestamp`. */
  readonly timestampAtOnce: (onTimestamp: (ts: bigint) => void, onFail: () => void) => void
  /**
   * Raises the timestamp below which no read may begin, and returns it. It can be lower than `target`, if a backup or another
   * service needs older data.
   */
  readonly advanceTxnSafePoint: (target: bigint, deadlineMs: number) => Effect.Effect<bigint, KvError>
  /** The stores may have deleted versions that only reads below it could see. */
  readonly gcSafePoint: (deadlineMs: number) => Effect.Effect<bigint, KvError>
  /** Lets the stores delete versions that only reads below `target` can see. No lock of an older transaction may be left. */
  readonly advanceGcSafePoint: (target: bigint, deadlineMs: number) => Effect.Effect<void, KvError>
  /** Calls any other method. The request's header is filled in. */
  readonly call: <Request extends { header: pdpb.RequestHeader | undefined }, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number
  ) => Effect.Effect<Response, KvError>
}

/** `http://10.0.0.1:2379/` → `10.0.0.1:2379`. */
export const addressOf = (endpoint: string): string => endpoint.replace(/^https?:\/\//, "").replace(/\/+$/, "")

/** Why a search has found no leader. */
interface NoLeader {
  readonly message: string
  /** At no endpoint is a server that accepts this client. */
  readonly isRefused: boolean
  /** No endpoint has answered in time. */
  readonly isLate: boolean
  /** An endpoint does not accept this client. */
  readonly denial: GrpcError | undefined
}

/** Why an endpoint will not accept this client soon, in plain words; undefined for all other errors. */
const refusalIn = ({ code, message }: GrpcError): string | undefined => {
  if (message.includes("ECONNREFUSED")) return " refuses connections"
  if (/ENOTFOUND|Name resolution failed/.test(message)) return " is no known host"
  if (isDenial({ code })) return `: ${message}`
  return message.startsWith(tlsProblem) ? `: ${message.slice(tlsProblem.length)}` : undefined
}
const tlsProblem = `${notConnected}: `

interface Leader {
  readonly channel: GrpcChannel
  readonly timestamps: TimestampStream
  readonly clusterId: ClusterId
}

export const makePdClient = Effect.fnUntraced(function* (
  options: PdClientOptions
): Effect.fn.Return<PdClient, KvError, Scope.Scope> {
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const scope = yield* Effect.scope
  const searching = yield* Semaphore.make(1)
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const turns = (yield* Scheduler.Scheduler).makeDispatcher()
  const given = [...new Set(options.endpoints.map(addressOf))]
  const badEndpoint = given.find((address) => !/^(\[[^\]]+\]|[^:/\s]+):\d{1,5}$/.test(address))
  if (given.length === 0 || badEndpoint !== undefined) {
    return yield* new KvError({
      reason: "invalid-argument",
      message:
        given.length === 0
          ? "no scheduler endpoint was given; expected for example 127.0.0.1:2379"
          : `${JSON.stringify(badEndpoint)} is not a scheduler endpoint; expected for example 127.0.0.1:2379`
    })
  }
  const channels = new Map<string, GrpcChannel>()
  let endpoints: ReadonlyArray<string> = given
  let leader: Leader | undefined
  let closed = false
  const renewToken = (yield* Security).token?.renew

  const channelTo = Effect.fnUntraced(function* (address: string) {
    const known = channels.get(address)
    if (known !== undefined) return known
    const channel = yield* makeGrpcChannel(address, {
      reconnectBackoffMs: 50,
      reconnectBackoffMaxMs: 1_000,
      keepsProcess: options.keepsProcess
    }).pipe(Scope.provide(scope))
    channels.set(address, channel)
    return channel
  })

  const askMembers = (channel: GrpcChannel, deadlineMs: number) => {
    const timeoutMs = Math.max(1, Math.min(ATTEMPT_MS, deadlineMs - monotonicMs(clock)))
    return Effect.result(channel.unary(methods.GetMembers, pdpb.GetMembersRequest.create(), { timeoutMs }))
  }

  /** Asks one endpoint after another; fails with the errors of all. */
  const search = Effect.fnUntraced(function* (deadlineMs: number): Effect.fn.Return<Leader, NoLeader> {
    const said: Array<string> = []
    let isRefused = true
    let isLate = true
    let denial: GrpcError | undefined
    for (const address of endpoints) {
      if (monotonicMs(clock) >= deadlineMs) break
      const answer = yield* askMembers(yield* channelTo(address), deadlineMs)
      if (Result.isFailure(answer)) {
        const refusal = refusalIn(answer.failure)
        said.push(`${address}${refusal ?? `: ${answer.failure.message}`}`)
        if (refusal === undefined) isRefused = false
        if (isDenial(answer.failure)) denial = answer.failure
        if (answer.failure.code !== GrpcCode.deadlineExceeded) isLate = false
        continue
      }
      isRefused = false
      const { header, members, leader } = answer.success
      const known = members.flatMap((member) => member.clientUrls.map(addressOf))
      const url = leader?.clientUrls[0]
      if (url === undefined || header?.error !== undefined) isLate = false
      if (header?.error !== undefined) said.push(`${address}: ${header.error.message}`)
      else if (url === undefined || header === undefined || header.clusterId === 0n)
        said.push(`${address}: has no leader`)
      else {
        const { clusterId } = header
        const channel = yield* channelTo(addressOf(url))
        const reached = addressOf(url) === address ? answer : yield* askMembers(channel, deadlineMs)
        if (Result.isFailure(reached)) {
          said.push(unreachableLeader(address, channel.address, reached.failure))
          if (reached.failure.code !== GrpcCode.deadlineExceeded) isLate = false
          continue
        }
        // Keep the given endpoints: the members' own addresses may not be reachable from this machine.
        endpoints = [...new Set([addressOf(url), ...known, ...given])].slice(0, ENDPOINTS_MAX)
        const timestamps = new TimestampStream(channel, pdpb.RequestHeader.create({ clusterId }), fork, (task) =>
          turns.scheduleTask(task, 0)
        )
        return { channel, clusterId, timestamps }
      }
    }
    isRefused &&= said.length > 0
    return yield* Effect.fail({ message: said.join("; ") || "no time left", isRefused, isLate, denial })
  })

  const findLeader = (deadlineMs: number): Effect.Effect<Leader, NoLeader> =>
    Effect.suspend(() => {
      if (leader !== undefined) return Effect.succeed(leader)
      return searching.withPermits(1)(
        Effect.gen(function* () {
          // Another fiber may have found the leader while this one waited.
          leader ??= yield* search(deadlineMs)
          return leader
        })
      )
    })

  /** Runs `attempt` until it succeeds, fails with a permanent error, or the deadline is reached. */
  const retrying = Effect.fnUntraced(function* <A>(
    what: string,
    deadlineMs: number,
    attempt: (leader: Leader, timeoutMs: number) => Effect.Effect<A, GrpcError | KvError>,
    refusedDeadlineMs = deadlineMs
  ): Effect.fn.Return<A, KvError> {
    const backoff = new Backoff()
    let last: string | undefined
    let isTokenRenewed = false
    /** Gets a new token if the old one is not accepted any more, and fails for clients that have no other. */
    const orNewToken = Effect.fnUntraced(function* (denial: GrpcError): Effect.fn.Return<void, KvError> {
      const denied = (why: string) => new KvError({ reason: "denied", message: `${what}: ${why}`, cause: denial })
      if (denial.code !== GrpcCode.unauthenticated || renewToken === undefined || isTokenRenewed) {
        return yield* denied(denial.message)
      }
      isTokenRenewed = true
      yield* renewToken.pipe(
        Effect.mapError(({ message }) => denied(`there is no new token: ${message}`)),
        Effect.timeoutOrElse({
          duration: Math.max(1, deadlineMs - monotonicMs(clock)),
          orElse: () => Effect.fail(denied("there was no new token in time"))
        })
      )
    })
    for (;;) {
      if (closed) return yield* new KvError({ reason: "closed", message: `the client is closed, ${what} was not sent` })
      const left = deadlineMs - monotonicMs(clock)
      if (left <= 0) break
      const found = yield* Effect.result(findLeader(deadlineMs))
      const endMs = Result.isFailure(found) && found.failure.isRefused ? refusedDeadlineMs : deadlineMs
      if (Result.isFailure(found)) {
        const { denial, isLate, isRefused, message } = found.failure
        if (denial !== undefined) {
          yield* orNewToken(denial)
          continue
        }
        if (isRefused && monotonicMs(clock) >= endMs) {
          return yield* new KvError({ reason: "unavailable", message: `no scheduler (PD) was found: ${message}` })
        }
        // The last attempt often has too little time, which says less than the error before it.
        if (!isLate || last === undefined) last = message
      } else {
        const current = found.success
        const result = yield* Effect.result(attempt(current, Math.min(left, ATTEMPT_MS)))
        if (Result.isSuccess(result)) return result.success
        const { failure } = result
        if (failure instanceof KvError) return yield* failure
        if (isDenial(failure)) {
          yield* orNewToken(failure)
          continue
        }
        if (!isTransient(failure)) {
          return yield* new KvError({
            reason: "refused",
            message: `the scheduler at ${current.channel.address} rejected ${what}: ${failure.message}`,
            cause: failure
          })
        }
        last = `${current.channel.address}: ${failure.message}`
        if (leader === current) {
          leader = undefined
          current.timestamps.reset(failure.message)
        }
      }
      const wait = backoff.next(backoffs.scheduler, random.nextDoubleUnsafe())
      yield* Effect.sleep(Math.max(0, Math.min(wait, endMs - monotonicMs(clock))))
    }
    return yield* new KvError({
      reason: "unavailable",
      message: `the scheduler did not answer ${what} (endpoints ${endpoints.join(", ")}): ${last ?? "no time was left"}`
    })
  })

  const startMs = monotonicMs(clock)
  const first = yield* retrying(
    "GetMembers",
    startMs + options.timeoutMs,
    (found) => Effect.succeed(found),
    startMs + options.refusedMs
  )
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      closed = true
      leader?.timestamps.reset("the client is closed")
    })
  )
  const clusterId = first.clusterId
  const header = pdpb.RequestHeader.create({ clusterId })

  /** Fails if the scheduler belongs to another cluster than the one that was found first. */
  const sameCluster = <A>(
    { channel, clusterId: found }: Leader,
    ask: () => Effect.Effect<A, GrpcError>
  ): Effect.Effect<A, GrpcError | KvError> => {
    if (found === clusterId) return ask()
    const message = `the scheduler at ${channel.address} belongs to cluster ${found}, this client to ${clusterId}`
    return Effect.fail(new KvError({ reason: "refused", message }))
  }

  const call: PdClient["call"] = (method, request, deadlineMs) =>
    retrying(method.name, deadlineMs, (current, timeoutMs) => {
      request.header = header
      return sameCluster(current, () => current.channel.unary(method, request, { timeoutMs }))
    })

  const take = ({ timestamps }: Leader): Effect.Effect<bigint, GrpcError> =>
    Effect.callback((resume) => {
      const taker: TimestampTaker = {
        onTimestamp: (ts) => resume(Effect.succeed(ts)),
        onFail: (error) => resume(Effect.fail(error))
      }
      timestamps.take(taker)
      return Effect.sync(() => timestamps.cancel(taker))
    })
  const timestamp: PdClient["timestamp"] = (deadlineMs) =>
    Effect.suspend(() => {
      const retried = retrying("Tso", deadlineMs, (current) => sameCluster(current, () => take(current)))
      return leader?.clusterId === clusterId ? Effect.catch(take(leader), () => retried) : retried
    })

  /** Fails if the response header contains an error, except NOT_BOOTSTRAPPED: then the response has no object. */
  const checked = <Response extends { readonly header: pdpb.ResponseHeader | undefined }>(
    name: string,
    response: Response
  ): Effect.Effect<Response, KvError> => {
    const error = response.header?.error
    if (error === undefined || error.type === pdpb.ErrorType.NOT_BOOTSTRAPPED) return Effect.succeed(response)
    return Effect.fail(new KvError({ reason: "refused", message: `the scheduler rejected ${name}: ${error.message}` }))
  }
  const infoOf = (answer: { readonly region: metapb.Region | undefined; readonly leader: metapb.Peer | undefined }) =>
    answer.region === undefined ? undefined : { region: answer.region, leader: leaderIn(answer.leader) }

  const scanRegions: PdClient["scanRegions"] = Effect.fnUntraced(function* (range, limit, deadlineMs) {
    const request = pdpb.ScanRegionsRequest.create({ startKey: range.start, endKey: range.end, limit })
    const answer = yield* checked("ScanRegions", yield* call(methods.ScanRegions, request, deadlineMs))
    if (answer.regions.length > 0) return regionsOf(answer.regions)
    return answer.regionMetas.map((region, i) => ({ region, leader: leaderIn(answer.leaders[i]) }))
  })

  return {
    clusterId,
    call,
    timestamp,
    timestampAtOnce: (onTimestamp, onFail) => {
      if (leader?.clusterId === clusterId) leader.timestamps.take({ onTimestamp, onFail })
      else onFail()
    },
    scanRegions,
    region: Effect.fnUntraced(function* (key, deadlineMs) {
      const request = pdpb.GetRegionRequest.create({ regionKey: key })
      return infoOf(yield* checked("GetRegion", yield* call(methods.GetRegion, request, deadlineMs)))
    }),
    previousRegion: Effect.fnUntraced(function* (key, deadlineMs) {
      const request = pdpb.GetRegionRequest.create({ regionKey: key })
      return infoOf(yield* checked("GetPrevRegion", yield* call(methods.GetPrevRegion, request, deadlineMs)))
    }),
    regionById: Effect.fnUntraced(function* (regionId, deadlineMs) {
      const request = pdpb.GetRegionByIDRequest.create({ regionId })
      return infoOf(yield* checked("GetRegionByID", yield* call(methods.GetRegionByID, request, deadlineMs)))
    }),
    batchScanRegions: Effect.fnUntraced(function* (ranges, limit, deadlineMs) {
      const request = pdpb.BatchScanRegionsRequest.create({
        limit,
        ranges: ranges.map(({ start, end }) => ({ startKey: start, endKey: end }))
      })
      const answer = yield* Effect.result(call(methods.BatchScanRegions, request, deadlineMs))
      if (Result.isSuccess(answer)) return regionsOf((yield* checked("BatchScanRegions", answer.success)).regions)
      // Schedulers before 8.x do not have this method.
      if (!isUnimplemented(answer.failure)) return yield* answer.failure
      const found: Array<RegionInfo> = []
      for (const range of ranges) {
        if (found.length >= limit) break
        found.push(...(yield* scanRegions(range, limit - found.length, deadlineMs)))
      }
      return found
    }),
    store: Effect.fnUntraced(function* (storeId, deadlineMs) {
      const response = yield* call(methods.GetStore, pdpb.GetStoreRequest.create({ storeId }), deadlineMs)
      // PD reports an unknown store as an error in the header, which only its text distinguishes from others.
      if (response.header?.error?.message.includes("not found") === true) return undefined
      return (yield* checked("GetStore", response)).store
    }),
    // Both in the older form, which every version of PD has.
    advanceTxnSafePoint: Effect.fnUntraced(function* (safePoint, deadlineMs) {
      const request = pdpb.UpdateServiceGCSafePointRequest.create({ serviceId: gcWorker, ttl: forever, safePoint })
      const answer = yield* call(methods.UpdateServiceGCSafePoint, request, deadlineMs)
      return (yield* checked("UpdateServiceGCSafePoint", answer)).minSafePoint
    }),
    gcSafePoint: Effect.fnUntraced(function* (deadlineMs) {
      const answer = yield* call(methods.GetGCSafePoint, pdpb.GetGCSafePointRequest.create(), deadlineMs)
      return (yield* checked("GetGCSafePoint", answer)).safePoint
    }),
    advanceGcSafePoint: Effect.fnUntraced(function* (safePoint, deadlineMs) {
      const request = pdpb.UpdateGCSafePointRequest.create({ safePoint })
      yield* checked("UpdateGCSafePoint", yield* call(methods.UpdateGCSafePoint, request, deadlineMs))
    }),
    allStores: Effect.fnUntraced(function* (deadlineMs) {
      const request = pdpb.GetAllStoresRequest.create({ excludeTombstoneStores: true })
      return (yield* checked("GetAllStores", yield* call(methods.GetAllStores, request, deadlineMs))).stores
    })
  }
})

const leaderIn = (leader: metapb.Peer | undefined): metapb.Peer | undefined =>
  leader === undefined || leader.id === 0 ? undefined : leader

const regionsOf = (regions: ReadonlyArray<pdpb.Region>): ReadonlyArray<RegionInfo> =>
  regions.flatMap(({ region, leader }) => (region === undefined ? [] : [{ region, leader: leaderIn(leader) }]))

/** Errors after which another member may answer, or the same one later. */
const isTransient = (error: GrpcError): boolean =>
  error.code === GrpcCode.unavailable ||
  error.code === GrpcCode.deadlineExceeded ||
  error.code === GrpcCode.cancelled ||
  error.code === GrpcCode.resourceExhausted ||
  error.code === GrpcCode.internal ||
  /not leader|is not leader|no leader|is not served|not primary/.test(error.message)

const isUnimplemented = (error: KvError): boolean =>
  error.cause instanceof GrpcError && error.cause.code === GrpcCode.unimplemented
