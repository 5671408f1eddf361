/**
 * An HTTP client for the routes `/backups` of the scheduler group's leader. Any scheduler forwards these requests to
 * the leader. The TLS settings and the token come from `Security`.
 */
import { request as plainRequest } from "node:http"
import { request as secureRequest } from "node:https"
import { KvError } from "@reefkv/client"
import { followRequest, headerOfToken, Security, tokenHeader } from "@reefkv/rpc"
import { type BackupReport, codeOfText, isUnknownPath, parseBackupReport, timeoutText } from "@reefkv/wire"
import { Effect, Result, Schedule } from "effect"

const answerMs = 5_000
const askAgainMs = 2_000
const answerLengthMax = 1024 ** 2

export interface LeaderRequest {
  readonly method: "GET" | "PUT" | "POST" | "DELETE"
  readonly path: string
  readonly body?: unknown
  readonly timeoutMs?: number
}

const unavailable = (message: string) => new KvError({ reason: "unavailable", message })

const exchange = Effect.fnUntraced(function* (
  address: string,
  { body, method, path, timeoutMs = answerMs }: LeaderRequest
) {
  const { tls, token } = yield* Security
  const isSecure = tls !== undefined || address.startsWith("https://")
  const url = `${isSecure ? "https" : "http"}://${address.replace(/^https?:\/\/|\/+$/g, "")}${path}`
  const { ca, cert, key } = tls?.current() ?? {}
  const headers = token === undefined || !isSecure ? {} : { [tokenHeader]: headerOfToken(token.current()) }
  const { status, text } = yield* Effect.callback<{ status: number; text: string }, KvError>((resume, signal) => {
    const fail = (error: Error) => resume(Effect.fail(unavailable(`${address} does not answer: ${error.message}`)))
    // Without an agent, no proxy is used and no idle connection keeps the process alive.
    const request = (isSecure ? secureRequest : plainRequest)(url, {
      agent: false,
      ca,
      cert,
      headers,
      key,
      method,
      signal
    })
    followRequest(request)
      .on("error", fail)
      .on("response", (response) => {
        let text = ""
        response.setEncoding("utf8").on("error", fail)
        response.on("data", (part: string) => {
          text += part
          if (text.length > answerLengthMax) request.destroy(new Error("the answer is too long"))
        })
        response.on("end", () => resume(Effect.succeed({ status: response.statusCode ?? 0, text })))
      })
    request.end(body === undefined ? undefined : JSON.stringify(body))
  }).pipe(
    Effect.timeoutOrElse({
      duration: timeoutMs,
      orElse: () => unavailable(`the request to ${address} timed out after ${timeoutText(timeoutMs)}`)
    })
  )
  const answer = Result.getOrElse(
    Result.try((): unknown => JSON.parse(text)),
    () => text
  )
  if (status === 200) return answer
  const said = typeof answer === "string" && answer !== "" ? answer : `${address} answers with status ${status}`
  const message = isUnknownPath(said) ? "the leader of the schedulers runs a release without continuous backups" : said
  return yield* new KvError({
    reason: status === 403 ? "denied" : status === 503 ? "unavailable" : "refused",
    code: codeOfText(said),
    message
  })
})

/** Sends the request to each address in turn until one is available. The request must therefore be idempotent. */
export const askLeader = Effect.fnUntraced(function* (addresses: ReadonlyArray<string>, request: LeaderRequest) {
  let failure = unavailable("no address of a scheduler is known")
  for (const address of addresses) {
    const result = yield* Effect.result(exchange(address, request))
    if (Result.isSuccess(result)) return result.success
    failure = result.failure
    if (failure.reason !== "unavailable") break
  }
  return yield* failure
})

/** Retries the requests while the scheduler group has no leader. */
export const untilLeaderAnswers = <A>(requests: Effect.Effect<A, KvError>): Effect.Effect<A, KvError> =>
  Effect.retry(requests, { while: ({ reason }) => reason === "unavailable", schedule: Schedule.spaced(askAgainMs) })

export const askReports = (addresses: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<BackupReport>, KvError> =>
  Effect.flatMap(askLeader(addresses, { method: "GET", path: "/backups" }), (answer) =>
    Array.isArray(answer)
      ? Effect.succeed(answer.flatMap((one) => parseBackupReport(one) ?? []))
      : Effect.fail(new KvError({ reason: "refused", message: "the scheduler's response is not a list of backups" }))
  )

export const sendReport = (addresses: ReadonlyArray<string>, report: BackupReport): Effect.Effect<void, KvError> =>
  Effect.asVoid(askLeader(addresses, { method: "PUT", path: "/backups", body: report }))
