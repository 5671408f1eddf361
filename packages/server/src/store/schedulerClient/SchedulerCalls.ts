/**
 * A store's calls to the leader of the schedulers, with their errors as SchedulerError.
 *
 * If the leader fails and a new leader is found, the call is sent to the new leader. Otherwise the call fails as
 * `unavailable`, and the store retries later. A call that must not run twice is resent only if the first member has
 * explicitly refused it, because after a lost connection it is unknown whether the call was processed.
 */
import {
  foreignMember,
  GrpcCode,
  type GrpcError,
  isNotLeader,
  isTransient,
  isWrongCluster,
  type NoLeader,
  type PdConnection,
  type PdLeader
} from "@reefkv/rpc"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import type { Method, pdpb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { fromPdError } from "../../contract/errorCodec.ts"

/** The most leaders to which one call is sent. */
const LEADERS_MAX = 3

/** grpc-js appends this to a message if it has no further information. */
const NO_NOTE = / Resolution note: (?=;|$)/g

interface WithHeader {
  readonly header: pdpb.ResponseHeader | undefined
}

export interface SchedulerCalls {
  readonly leader: Effect.Effect<PdLeader, SchedulerError>
  /** Why the last call got no answer, or undefined if it got one. */
  readonly whyUnanswered: () => string | undefined
  /**
   * Calls a unary method. Set `repeatable` to false if a second run would have a different effect than the first.
   * `mayWait` doubles the timeout, for PutStore, whose response the scheduler may delay.
   */
  call<Request, Response extends WithHeader>(
    method: Method<Request, Response>,
    make: (header: pdpb.RequestHeader) => Request,
    options?: { readonly repeatable?: boolean; readonly mayWait?: boolean }
  ): Effect.Effect<Response, SchedulerError>
}

/**
 * Whether the error means that the scheduler gave no real answer, so that a retry may help. That includes UNKNOWN,
 * which comes from a member whose handler has failed, or from a proxy in front of the member.
 */
const isUnanswered = (error: GrpcError): boolean => isTransient(error) || error.code === GrpcCode.unknown

export const makeSchedulerCalls = (connection: PdConnection): SchedulerCalls => {
  /** The result of the last call. Only a change is logged. */
  let last: "answered" | "unavailable" | "clusterMismatch" = "answered"
  let lastFailure = ""
  const answered = (address: string): Effect.Effect<void> => {
    if (last === "answered") return Effect.void
    last = "answered"
    return Effect.logInfo(`the scheduler answers again, at ${address}`)
  }
  const failed = Effect.fnUntraced(function* (reason: "unavailable" | "clusterMismatch", text: string) {
    const message = text.replace(NO_NOTE, "")
    const isNew = reason !== last
    last = reason
    lastFailure = message
    if (isNew && reason === "unavailable") {
      yield* Effect.logWarning(`the scheduler does not answer, retrying: ${message}`)
    } else if (isNew) yield* Effect.logError(message)
    return yield* schedulerError(reason, message)
  })
  const mismatch = (address: string, detail: string) =>
    failed(
      "clusterMismatch",
      `the scheduler at ${address} belongs to another cluster; its answers are ignored: ${detail}`
    )
  const leaderFor = (name: string): Effect.Effect<PdLeader, SchedulerError> =>
    Effect.catch(connection.leader(), (error: NoLeader) => {
      // Do not retry if all addresses failed and one failed permanently, as with a rejected certificate or the port of
      // another program.
      const errors = error.reports.flatMap((report) => (report.type === "failed" ? report.error : []))
      const refusal = errors.length === error.reports.length ? errors.find((one) => !isUnanswered(one)) : undefined
      if (refusal !== undefined) return Effect.fail(schedulerError("refused", refusal.message))
      const foreign = foreignMember(error)
      return foreign === undefined
        ? failed("unavailable", `${name} at ${error.message}`)
        : mismatch(foreign.address, `mismatch cluster id, need ${foreign.clusterId} but got ${connection.clusterId()}`)
    })

  const call: SchedulerCalls["call"] = Effect.fnUntraced(function* (
    method,
    make,
    { mayWait = false, repeatable = true } = {}
  ) {
    let leader = yield* leaderFor(method.name)
    for (let tried = 1; ; tried++) {
      const { channel, header } = leader
      const timeoutMs = connection.times.attemptMs * (mayWait ? 2 : 1)
      const result = yield* Effect.result(channel.unary(method, make(header), { timeoutMs }))
      if (Result.isSuccess(result)) {
        yield* answered(channel.address)
        const error = result.success.header?.error
        return error === undefined ? result.success : yield* fromPdError(error)
      }
      const { failure } = result
      if (!isUnanswered(failure)) return yield* schedulerError("refused", failure.message)
      connection.lose(leader)
      const mayRepeat = repeatable || isNotLeader(failure) || isWrongCluster(failure)
      const hasOthers = connection.addresses().length > 1 || isNotLeader(failure)
      const next = mayRepeat && hasOthers && tried < LEADERS_MAX ? yield* leaderFor(method.name) : leader
      if (next === leader) {
        return yield* isWrongCluster(failure)
          ? mismatch(channel.address, failure.message)
          : failed("unavailable", `${method.name} at ${channel.address}: ${failure.message}`)
      }
      leader = next
    }
  })

  return { leader: leaderFor("GetMembers"), call, whyUnanswered: () => (last === "answered" ? undefined : lastFailure) }
}
