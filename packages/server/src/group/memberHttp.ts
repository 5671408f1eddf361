/**
 * The HTTP side of a member's port. Each member serves its own readiness and metrics; the leader serves everything
 * else.
 */
import type { Tls } from "@reefkv/rpc"
import type { GroupMember } from "@reefkv/scheduler"
import { ownFaults } from "@reefkv/scheduler"
import { Clock, Effect, Exit, Result } from "effect"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"
import { leadershipMetrics } from "../monitoring/leadershipMetrics.ts"
import { processMetrics } from "../monitoring/processMetrics.ts"
import { byLabel, gauge, PROMETHEUS_TYPE, prometheusText } from "../monitoring/prometheus.ts"
import { readiness } from "../monitoring/readiness.ts"
import { type HttpHandler, type HttpRequest, type HttpResponse, json, text } from "../port/HttpServer.ts"
import { routesHandler } from "../port/Routes.ts"
import {
  destinationOf,
  LEADER_POLL_MS,
  LEADER_WAIT_MS,
  type MemberPort,
  noLeaderText,
  type Served,
  untilReplaced
} from "./Dispatch.ts"
import { forwardHttp, NOT_LEADER_HEADER } from "./forwardHttp.ts"
import { keepAlonePath, memberRoutes } from "./memberRoutes.ts"

const groupPath = /^\/pd\/api\/v1\/(members|leader)\/./

const groupMetrics = ({ view }: GroupMember<Served>) => {
  const members = view.members()
  const voters = members.filter(({ isVoter }) => isVoter)
  return [
    gauge(
      "reefkv_scheduler_members",
      "The number of voters and learners in the scheduler group, and of members that do not answer this scheduler.",
      byLabel("state", [
        ["voter", voters.length],
        ["learner", members.length - voters.length],
        ["silent", members.filter(({ isHealthy }) => !isHealthy).length]
      ])
    )
  ]
}

export const memberHttp = (
  { member, run }: MemberPort,
  options: {
    readonly tls: Tls | undefined
    readonly startSeconds: number
    /**
     * Returns a refusal if the request comes from a web page of another origin. The receiving member must check this,
     * because the leader cannot see the origin of a forwarded request.
     */
    readonly refusalOfPage: (request: HttpRequest) => HttpResponse | undefined
  }
): HttpHandler => {
  const { view } = member
  const changes = routesHandler(memberRoutes(member, (request) => dispatch(request, true)))

  /**
   * Calls the listener, which aborts a forwarded request, when the leader at `address` is replaced. For a request other
   * than GET, the former leader first gets extra time to answer: such a request cannot be retried, and may itself have
   * transferred the leadership.
   */
  const onReplaced =
    (address: string, { method }: HttpRequest) =>
    (listener: () => void) => {
      const replaced = untilReplaced(member, address)
      const fiber = run(method === "GET" ? replaced : Effect.andThen(replaced, Effect.sleep(LEADER_WAIT_MS)))
      fiber.addObserver((exit) => Exit.isSuccess(exit) && listener())
      return () => fiber.interruptUnsafe()
    }

  const dispatch = Effect.fnUntraced(function* (
    request: HttpRequest,
    mayForward: boolean
  ): Effect.fn.Return<HttpResponse> {
    const startedNanos = yield* Clock.monotonicTimeNanos
    for (;;) {
      const destination = yield* destinationOf(member, mayForward)
      if (destination === undefined) {
        const refusal = json(noLeaderText(member), 503)
        return mayForward ? refusal : { ...refusal, headers: { [NOT_LEADER_HEADER]: "1" } }
      }
      if (typeof destination !== "string") {
        if (groupPath.test(request.path)) return yield* changes(request)
        const response = yield* destination.served.http(request)
        const { body } = response
        if (typeof body !== "function") return response
        return {
          ...response,
          body: (stream) => {
            const close = body(stream)
            const stopListening = destination.onEnd(() => stream.end())
            return () => {
              stopListening()
              close()
            }
          }
        }
      }
      const result = yield* Effect.result(
        forwardHttp(options.tls, destination, request, onReplaced(destination, request))
      )
      if (Result.isSuccess(result)) return result.success
      const { isUnsent, message } = result.failure
      const waitedMs = Number((yield* Clock.monotonicTimeNanos) - startedNanos) / 1e6
      if (waitedMs > LEADER_WAIT_MS || !(isUnsent || request.method === "GET")) {
        return json(`the leader ${destination} does not answer: ${message}`, 503)
      }
      yield* Effect.sleep(LEADER_POLL_MS)
    }
  })

  const ready = (request: HttpRequest) => {
    const faults = ownFaults(member.health.report())
    return faults.length > 0 ? Effect.succeed(readiness(faults)) : readyInGroup(request)
  }
  const readyInGroup = (request: HttpRequest) =>
    Effect.flatMap(member.confirmed, (term) => {
      if (term !== undefined) return term.served.http(request)
      const members = view.members()
      const isLed = members.some(({ id, isHealthy }) => id === view.leader()?.id && id !== view.self.id && isHealthy)
      if (!isLed) return Effect.succeed(readiness([noLeaderText(member)], "no-leader"))
      const isComplete = member.hasRecords() || member.isStandby()
      return Effect.succeed(readiness(isComplete ? [] : ["the scheduler is receiving the group's records"]))
    })

  const metrics = Effect.fnUntraced(function* (request: HttpRequest): Effect.fn.Return<HttpResponse> {
    const term = member.presumed()
    const ofLeader = term && (yield* term.served.http(request))
    const others =
      ofLeader?.status === 200 && typeof ofLeader.body === "string"
        ? ofLeader.body
        : prometheusText([
            ...processMetrics(options.startSeconds, options.tls),
            ...leadershipMetrics({ isLeader: term !== undefined, hasLeader: view.leader() !== undefined })
          ])
    const body = others + (member.isStandby() ? "" : prometheusText(groupMetrics(member)))
    return { status: 200, contentType: PROMETHEUS_TYPE, body }
  })

  return (request) => {
    const refusal = options.refusalOfPage(request)
    if (refusal !== undefined) return Effect.succeed(refusal)
    if (request.path === keepAlonePath) return changes(request)
    if (request.method === "GET") {
      if (request.path === "/ready") return ready(request)
      if (request.path === "/metrics") return metrics(request)
      if (request.path === "/pd/api/v1/ping") return Effect.succeed(text(""))
    }
    return dispatch(request, request.headers[FORWARDED_HEADER] === undefined)
  }
}
