/**
 * The client of the scheduler (PD). It requests regions, stores and timestamps from the scheduler's leader, which a
 * PdConnection finds. Failed calls are retried with the `scheduler` backoff until their deadline.
 */

import {
  foreignMember,
  GrpcCode,
  GrpcError,
  isDenial,
  isTransient,
  type NoLeader,
  type PdConnection,
  type PdLeader,
  TokenRetries,
  type TokenSource
} from "@reefkv/rpc"
import type { BackupAnswer, BackupRequest } from "@reefkv/wire"
import {
  type ClusterId,
  clusterRefusalIn,
  composeTimestamp,
  isUnknownStore,
  type Method,
  type metapb,
  pdpb,
  type RegionId,
  type StoreId,
  services
} from "@reefkv/wire"
import { Clock, Effect, FiberSet, Random, Result, Scheduler, type Scope } from "effect"
import { codeOfStatus } from "../contract/grpcTexts.ts"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Servers } from "../contract/Servers.ts"
import { TokenOutage } from "../contract/tokenOutage.ts"
import { Backoff, backoffs } from "../time/backoff.ts"
import { monotonicMs } from "../time/monotonicMs.ts"
import { judgeNoLeader } from "./noLeader.ts"
import { TimestampStream, type TimestampTaker } from "./TimestampStream.ts"

const { methods } = services.PD

/**
 * The service id under which PD expects the garbage collector's safe point. `forever` is the TTL of that safe point.
 */
const gcWorker = new TextEncoder().encode("gc_worker")
const forever = 2n ** 63n - 1n

export interface RegionInfo {
  readonly region: metapb.Region
  readonly leader: metapb.Peer | undefined
}

/**
 * The calls to the scheduler. Keys are encoded like region bounds. A method returns undefined if the requested object
 * does not exist, and fails with a KvError such as `unavailable` or `refused`.
 */
export interface PdClient {
  /** Detects whether the stores are ReefKV's or TiKV's. Only a network client has this field; see `serversOf`. */
  readonly servers?: Servers
  readonly clusterId: ClusterId
  readonly region: (key: Uint8Array, deadlineMs: number) => Effect.Effect<RegionInfo | undefined, KvError>
  /** The region before the one that contains `key`. */
  readonly previousRegion: (key: Uint8Array, deadlineMs: number) => Effect.Effect<RegionInfo | undefined, KvError>
  readonly regionById: (id: RegionId, deadlineMs: number) => Effect.Effect<RegionInfo | undefined, KvError>
  /** At most `limit` regions that overlap the range, in ascending order. */
  readonly scanRegions: (
    range: Range,
    limit: number,
    deadlineMs: number
  ) => Effect.Effect<ReadonlyArray<RegionInfo>, KvError>
  /** The regions of several ranges in one request. The ranges must be ascending and must not overlap. */
  readonly batchScanRegions: (
    ranges: ReadonlyArray<Range>,
    limit: number,
    deadlineMs: number
  ) => Effect.Effect<ReadonlyArray<RegionInfo>, KvError>
  /** Returns a store's metadata, or undefined if the store does not exist or is a tombstone. */
  readonly store: (id: StoreId, deadlineMs: number) => Effect.Effect<metapb.Store | undefined, KvError>
  readonly allStores: (deadlineMs: number) => Effect.Effect<ReadonlyArray<metapb.Store>, KvError>
  /** Returns a timestamp above all that the scheduler issued before this call. */
  readonly timestamp: (deadlineMs: number) => Effect.Effect<bigint, KvError>
  /** Like `timestamp`, but it also holds if a pause has stopped both clocks of the scheduler. It costs more. */
  readonly quorumTimestamp?: (deadlineMs: number) => Effect.Effect<bigint, KvError>
  /**
   * A callback version of `timestamp` that needs no fiber and does not retry. After `onFail`, the caller should use
   * `timestamp` with the same deadline.
   */
  readonly timestampAtOnce: (onTimestamp: (ts: bigint) => void, onFail: () => void, deadlineMs?: number) => void
  /**
   * Returns how far timestamps are ahead of the scheduler's clock, measured at or after this client's newest timestamp.
   * It is 0 for PD, which does not report it.
   */
  readonly leadMs: (deadlineMs: number) => Effect.Effect<number, KvError>
  /**
   * Notifies the client that a store has obtained a timestamp for it. Stores do not report the clock offset, so
   * `leadMs` must then ask the scheduler again.
   */
  readonly onStoreTimestamp?: () => void
  /**
   * Makes all later timestamps greater than `above`. Returns false for PD, which cannot do that.
   */
  readonly raiseTimestamps: (above: bigint, deadlineMs: number) => Effect.Effect<boolean, KvError>
  /**
   * Raises the timestamp below which no read may begin, and returns it. It can be lower than `target`, if a backup or another
   * service needs older data.
   */
  readonly advanceTxnSafePoint: (target: bigint, deadlineMs: number) => Effect.Effect<bigint, KvError>
  /** Returns the GC safe point. The stores may have deleted versions that only reads below it could see. */
  readonly gcSafePoint: (deadlineMs: number) => Effect.Effect<bigint, KvError>
  /**
   * Lets the stores delete versions that only reads below `target` can see. All locks of older transactions must be
   * resolved first.
   */
  readonly advanceGcSafePoint: (target: bigint, deadlineMs: number) => Effect.Effect<void, KvError>
  /**
   * Reads and updates the backup records of an embedded store. For a cluster this is absent, and the same request is
   * sent with `call`.
   */
  readonly updateBackupState?: (
    request: pdpb.UpdateBackupStateRequest,
    deadlineMs: number
  ) => Effect.Effect<ReadonlyArray<pdpb.BackupRecord>, KvError>
  /** Returns whether a restore is unfinished. Only the owner of an embedded store knows that without a request. */
  readonly isRestoring?: () => boolean | undefined
  /** Sends a request to the continuous backup writer of an embedded store. It is absent for a cluster. */
  readonly askBackupWriter?: (
    request: BackupRequest,
    deadlineMs: number
  ) => Effect.Effect<BackupAnswer | "no-writer", KvError>
  /** Returns what the cleanup of an embedded store still has to do. It is absent for a cluster. */
  readonly pendingCleanup?: (deadlineMs: number) => Effect.Effect<ReadonlyArray<pdpb.CleanupReport>, KvError>
  /** Calls any other method. The request's header is filled in. */
  readonly call: <Request extends { header: pdpb.RequestHeader | undefined }, Response>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number
  ) => Effect.Effect<Response, KvError>
}

/** The state of one call. */
interface Retries {
  readonly what: string
  readonly deadlineMs: number
  tokens?: TokenRetries | undefined
  lastProblem?: string
  /** True if the last complete search found a member that did not refuse this client. */
  wasAnswered?: boolean
}

/** What follows a failed attempt. */
type Next = KvError | { _tag: "RenewToken"; denial: GrpcError } | { _tag: "BackOff"; endMs: number }

/**
 * Creates the client. It looks for the scheduler's leader immediately, unless the connection already knows its cluster
 * id.
 */
export const pdClientOver = Effect.fnUntraced(function* (
  connection: PdConnection,
  options: { readonly timeoutMs: number; readonly refusedMs: number; readonly renewToken?: TokenSource["renew"] }
): Effect.fn.Return<PdClient, KvError, Scope.Scope> {
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const { renewToken } = options
  const { attemptMs } = connection.times
  let timestamps: { readonly leader: PdLeader; readonly stream: TimestampStream } | undefined
  let closed = false
  let hasStoreTimestamps = false

  const timestampsOf = (leader: PdLeader): TimestampStream => {
    if (timestamps?.leader === leader) return timestamps.stream
    const before = timestamps
    const defer = (task: () => void) => dispatcher.scheduleTask(task, 0)
    const stream = new TimestampStream(leader.channel, leader.header, fork, defer, attemptMs)
    stream.leadMs = before?.stream.leadMs ?? 0
    timestamps = { leader, stream }
    const why = "another scheduler is the leader"
    before?.stream.reset(why)
    // Reset the stream once another member becomes the leader, so that callers stop waiting for an unresponsive one.
    if (connection.addresses().length > 1) fork(Effect.map(leader.replaced, () => stream.reset(why)))
    return stream
  }

  /** Runs `attempt` until it succeeds, fails with a permanent error, or the deadline is reached. */
  const retrying = Effect.fnUntraced(function* <A>(
    what: string,
    deadlineMs: number,
    attempt: (leader: PdLeader, timeoutMs: number) => Effect.Effect<A, GrpcError>,
    refusedDeadlineMs = deadlineMs
  ): Effect.fn.Return<A, KvError> {
    const backoff = new Backoff()
    const retries: Retries = { what, deadlineMs }
    for (;;) {
      if (closed) return yield* new KvError({ reason: "closed", message: `the client is closed, ${what} was not sent` })
      if (monotonicMs(clock) >= deadlineMs) return yield* timedOut(retries)
      const found = yield* Effect.result(connection.leader(deadlineMs))
      let next: Next
      if (Result.isFailure(found)) next = afterNoLeader(retries, found.failure, refusedDeadlineMs)
      else {
        const timeoutMs = Math.max(1, Math.min(deadlineMs - monotonicMs(clock), attemptMs))
        const result = yield* Effect.result(attempt(found.success, timeoutMs))
        if (Result.isSuccess(result)) return result.success
        next = afterFailedAttempt(retries, found.success, result.failure)
      }
      if (next._tag === "KvError") return yield* next
      yield* next._tag === "RenewToken" ? newToken(retries, next.denial) : backOff(retries, backoff, next.endMs)
    }
  })

  const afterNoLeader = (retries: Retries, failure: NoLeader, refusedDeadlineMs: number): Next => {
    const foreign = foreignMember(failure)
    if (foreign !== undefined) {
      const message = `the scheduler at ${foreign.address} belongs to cluster ${foreign.clusterId}, this client to ${connection.clusterId()}`
      return new KvError({ reason: "refused", message })
    }
    const { denial, isLate, isRefused, message } = judgeNoLeader(failure)
    if (denial !== undefined) return { _tag: "RenewToken", denial }
    // A search that timed out for some members may have missed a member that answered earlier, so it does not prove
    // that all refuse.
    const { reports } = failure
    const answers = reports.filter((one) => one.type !== "failed" || one.error.code !== GrpcCode.deadlineExceeded)
    const isWhole = answers.length >= connection.addresses().length
    if (isWhole) retries.wasAnswered = !isRefused
    const isCutShort = retries.wasAnswered && !isWhole
    if (isRefused && monotonicMs(clock) >= refusedDeadlineMs) {
      if (isCutShort) return timedOut(retries)
      return new KvError({ reason: "unavailable", message: `no scheduler (PD) was found: ${message}` })
    }
    // Keep the earlier error if this attempt merely ran out of time, as the last attempt often does, because that
    // error says more.
    if (!(isLate || isCutShort) || retries.lastProblem === undefined) retries.lastProblem = message
    return { _tag: "BackOff", endMs: isRefused ? refusedDeadlineMs : retries.deadlineMs }
  }

  const noTimestampInTime = ({ channel }: PdLeader, cause: GrpcError): KvError => {
    const message = `timed out waiting for a timestamp from the scheduler at ${channel.address}`
    return new KvError({ reason: "deadline", message, cause })
  }

  const afterFailedAttempt = (retries: Retries, leader: PdLeader, failure: GrpcError): Next => {
    if (isDenial(failure)) return { _tag: "RenewToken", denial: failure }
    const refusal = clusterRefusalIn(failure.message)
    if (refusal !== undefined) return new KvError({ reason: "refused", ...refusal, message: failure.message })
    if (!isTransient(failure)) {
      const message = `the scheduler at ${leader.channel.address} rejected ${retries.what}: ${failure.message}`
      return new KvError({ reason: "refused", code: codeOfStatus(failure), message, cause: failure })
    }
    // The caller's own deadline is no reason to fail the other callers of the stream, which has its own timeout.
    const isOwnDeadline = retries.what === "Tso" && monotonicMs(clock) >= retries.deadlineMs
    // Nor does it show that the scheduler is unavailable, unless an earlier attempt has failed.
    if (isOwnDeadline && retries.lastProblem === undefined && failure.code === GrpcCode.deadlineExceeded)
      return noTimestampInTime(leader, failure)
    retries.lastProblem = `${leader.channel.address}: ${failure.message}`
    if (!isOwnDeadline && connection.current() === leader) {
      connection.lose(leader)
      if (timestamps?.leader === leader) timestamps.stream.reset(failure.message)
    }
    return { _tag: "BackOff", endMs: retries.deadlineMs }
  }

  /** Renews the token after the scheduler has rejected it. Fails if the client cannot get a new token. */
  const newToken = (retries: Retries, denial: GrpcError): Effect.Effect<void, KvError> => {
    const denied = (why: string, cause: unknown = denial) =>
      new KvError({ reason: "denied", code: codeOfStatus(denial), message: `${retries.what}: ${why}`, cause })
    retries.tokens ??= new TokenRetries()
    const renew = retries.tokens.after(denial, renewToken)
    if (renew === undefined) return Effect.fail(denied(denial.message))
    const late = "timed out waiting for a new token"
    return renew.pipe(
      Effect.mapError((error) => denied(`there is no new token: ${error.message}`, error)),
      Effect.timeoutOrElse({
        duration: Math.max(1, retries.deadlineMs - monotonicMs(clock)),
        orElse: () => Effect.fail(denied(late, new TokenOutage({ message: late })))
      })
    )
  }

  const backOff = (retries: Retries, backoff: Backoff, endMs: number): Effect.Effect<void> => {
    // Reset the count of token renewals, because a call that waits for other reasons can outlive any number of tokens.
    retries.tokens = undefined
    const kind = connection.hasSeveral() ? backoffs.schedulerElection : backoffs.scheduler
    const wait = backoff.next(kind, random.nextDoubleUnsafe())
    // Sleep for a minimum time. Rounding can leave less than a nanosecond, and a sleep of 0 would never let a virtual
    // clock reach the deadline.
    return Effect.sleep(Math.max(0.01, Math.min(wait, endMs - monotonicMs(clock))))
  }

  const timedOut = ({ lastProblem = "timed out", what }: Retries): KvError => {
    const message = `the scheduler did not answer ${what} (endpoints ${connection.addresses().join(", ")}): ${lastProblem}`
    return new KvError({ reason: "unavailable", message })
  }

  const startMs = monotonicMs(clock)
  const clusterId =
    connection.clusterId() ??
    (yield* retrying(
      "GetMembers",
      startMs + options.timeoutMs,
      (found) => Effect.succeed(found.clusterId),
      startMs + options.refusedMs
    ))
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      closed = true
      timestamps?.stream.reset("the client is closed")
    })
  )

  const call: PdClient["call"] = (method, request, deadlineMs) =>
    retrying(method.name, deadlineMs, ({ channel, header }, timeoutMs) => {
      request.header = header
      return channel.unary(method, request, { timeoutMs })
    })

  const take = (leader: PdLeader, deadlineMs: number): Effect.Effect<bigint, GrpcError> =>
    Effect.callback((resume) => {
      const stream = timestampsOf(leader)
      const taker: TimestampTaker = {
        deadlineMs,
        onTimestamp: (ts) => resume(Effect.succeed(ts)),
        onFail: (error) => resume(Effect.fail(error))
      }
      stream.take(taker)
      return Effect.sync(() => stream.cancel(taker))
    })
  const timestamp: PdClient["timestamp"] = (deadlineMs) =>
    Effect.suspend(() => {
      const retried = retrying("Tso", deadlineMs, (leader) => take(leader, deadlineMs))
      const leader = connection.current()
      if (leader === undefined) return retried
      // A call that has used up its time elsewhere must not report a healthy scheduler as unavailable.
      return Effect.catch(take(leader, deadlineMs), (failure) =>
        failure.code === GrpcCode.deadlineExceeded && monotonicMs(clock) >= deadlineMs
          ? Effect.fail(noTimestampInTime(leader, failure))
          : retried
      )
    })

  /** Fails if the response header contains an error. NOT_BOOTSTRAPPED is accepted, and treated as an empty response. */
  const checked = <Response extends HasHeader>(name: string, response: Response): Effect.Effect<Response, KvError> => {
    const error = response.header?.error
    if (error === undefined || error.type === pdpb.ErrorType.NOT_BOOTSTRAPPED) return Effect.succeed(response)
    return Effect.fail(new KvError({ reason: "refused", message: `the scheduler rejected ${name}: ${error.message}` }))
  }
  const ask = <Request extends { header: pdpb.RequestHeader | undefined }, Response extends HasHeader>(
    method: Method<Request, Response>,
    request: Request,
    deadlineMs: number
  ) => Effect.flatMap(call(method, request, deadlineMs), (response) => checked(method.name, response))
  const infoOf = (answer: { readonly region: metapb.Region | undefined; readonly leader: metapb.Peer | undefined }) =>
    answer.region === undefined ? undefined : { region: answer.region, leader: leaderIn(answer.leader) }

  const scanRegions: PdClient["scanRegions"] = Effect.fnUntraced(function* (range, limit, deadlineMs) {
    const request = pdpb.ScanRegionsRequest.create({ startKey: range.start, endKey: range.end, limit })
    const answer = yield* ask(methods.ScanRegions, request, deadlineMs)
    if (answer.regions.length > 0) return regionsOf(answer.regions)
    return answer.regionMetas.map((region, i) => ({ region, leader: leaderIn(answer.leaders[i]) }))
  })

  return {
    clusterId,
    call,
    timestamp,
    quorumTimestamp: (deadlineMs) =>
      Effect.flatMap(
        ask(methods.Tso, pdpb.TsoRequest.create({ count: 1, needsQuorum: true }), deadlineMs),
        ({ timestamp }) =>
          timestamp === undefined
            ? Effect.fail(new KvError({ reason: "unavailable", message: "the scheduler gave no timestamp" }))
            : Effect.succeed(composeTimestamp(timestamp.physical, timestamp.logical))
      ),
    leadMs: (deadlineMs) =>
      Effect.map(
        Effect.suspend(() =>
          hasStoreTimestamps && timestamps?.stream.knowsLead !== true ? timestamp(deadlineMs) : Effect.void
        ),
        () => timestamps?.stream.leadMs ?? 0
      ),
    onStoreTimestamp: () => {
      hasStoreTimestamps = true
      timestamps?.stream.onStoreTimestamp()
    },
    timestampAtOnce: (onTimestamp, onFail, deadlineMs) => {
      const leader = connection.current()
      if (leader === undefined) onFail()
      else timestampsOf(leader).take({ deadlineMs, onTimestamp, onFail })
    },
    scanRegions,
    region: (regionKey, deadlineMs) =>
      Effect.map(ask(methods.GetRegion, pdpb.GetRegionRequest.create({ regionKey }), deadlineMs), infoOf),
    previousRegion: (regionKey, deadlineMs) =>
      Effect.map(ask(methods.GetPrevRegion, pdpb.GetRegionRequest.create({ regionKey }), deadlineMs), infoOf),
    regionById: (regionId, deadlineMs) =>
      Effect.map(ask(methods.GetRegionByID, pdpb.GetRegionByIDRequest.create({ regionId }), deadlineMs), infoOf),
    batchScanRegions: Effect.fnUntraced(function* (ranges, limit, deadlineMs) {
      const request = pdpb.BatchScanRegionsRequest.create({
        limit,
        ranges: ranges.map(({ start, end }) => ({ startKey: start, endKey: end }))
      })
      const answer = yield* Effect.result(call(methods.BatchScanRegions, request, deadlineMs))
      if (Result.isSuccess(answer)) return regionsOf((yield* checked("BatchScanRegions", answer.success)).regions)
      // Fall back to one request per range, because PD before 8.x does not have this method.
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
      if (isUnknownStore(response.header?.error?.message ?? "")) return undefined
      return (yield* checked("GetStore", response)).store
    }),
    raiseTimestamps: (above, deadlineMs) =>
      ask(methods.RaiseTimestamps, pdpb.RaiseTimestampsRequest.create({ timestamp: above }), deadlineMs).pipe(
        Effect.as(true),
        Effect.catchIf(isUnimplemented, () => Effect.succeed(false))
      ),
    // Both safe points are advanced with PD's older methods, which every version has.
    advanceTxnSafePoint: Effect.fnUntraced(function* (safePoint, deadlineMs) {
      const request = pdpb.UpdateServiceGCSafePointRequest.create({ serviceId: gcWorker, ttl: forever, safePoint })
      return (yield* ask(methods.UpdateServiceGCSafePoint, request, deadlineMs)).minSafePoint
    }),
    gcSafePoint: Effect.fnUntraced(function* (deadlineMs) {
      return (yield* ask(methods.GetGCSafePoint, pdpb.GetGCSafePointRequest.create(), deadlineMs)).safePoint
    }),
    advanceGcSafePoint: Effect.fnUntraced(function* (safePoint, deadlineMs) {
      const request = pdpb.UpdateGCSafePointRequest.create({ safePoint })
      yield* ask(methods.UpdateGCSafePoint, request, deadlineMs)
    }),
    allStores: Effect.fnUntraced(function* (deadlineMs) {
      const request = pdpb.GetAllStoresRequest.create({ excludeTombstoneStores: true })
      return (yield* ask(methods.GetAllStores, request, deadlineMs)).stores
    })
  }
})

type HasHeader = { readonly header: pdpb.ResponseHeader | undefined }

const leaderIn = (leader: metapb.Peer | undefined): metapb.Peer | undefined =>
  leader === undefined || leader.id === 0 ? undefined : leader

const regionsOf = (regions: ReadonlyArray<pdpb.Region>): ReadonlyArray<RegionInfo> =>
  regions.flatMap(({ region, leader }) => (region === undefined ? [] : [{ region, leader: leaderIn(leader) }]))

/** Returns true if the error means that the scheduler does not implement the method that was called. */
export const isUnimplemented = (error: KvError): boolean =>
  error.cause instanceof GrpcError && error.cause.code === GrpcCode.unimplemented
