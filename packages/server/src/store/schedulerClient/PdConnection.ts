/**
 * Calls the PD port. There is one channel per endpoint, and the endpoint that answered last is tried first. The cluster
 * id is requested once and sent in every header.
 *
 * If an endpoint cannot be reached, the next one is tried; an error response counts as an answer. A call that must not
 * run twice is never repeated, because after a lost connection it is unknown whether it was processed.
 */

import { type GrpcChannel, GrpcCode, type GrpcError, makeGrpcChannel } from "@reefkv/grpc"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { type ClusterId, type Method, pdpb, services } from "@reefkv/wire"
import { Effect, Scope } from "effect"
import { fromPdError } from "../../contract/errorCodec.ts"
import { formatAddress, parseAddress } from "../../port/OnePort.ts"

/** The timeout of one attempt. */
export const CALL_TIMEOUT_MS = 3_000
/** Connections with open calls are pinged, to detect a scheduler that is gone. */
const KEEPALIVE_MS = 10_000
const KEEPALIVE_TIMEOUT_MS = 3_000
/** The most endpoints, both configured and learned from the member list. */
const ENDPOINTS_MAX = 16

/** grpc-js appends this to a message if it has no further information. */
const NO_NOTE = / Resolution note: $/

interface WithHeader {
  readonly header: pdpb.ResponseHeader | undefined
}

export interface CallOptions {
  readonly timeoutMs?: number
  /** False if a second run would have a different effect than the first. */
  readonly repeatable?: boolean
}

export interface PdConnection {
  readonly clusterId: Effect.Effect<ClusterId, SchedulerError>
  call<Request, Response extends WithHeader>(
    method: Method<Request, Response>,
    make: (header: pdpb.RequestHeader) => Request,
    options?: CallOptions
  ): Effect.Effect<Response, SchedulerError>
  /** The channel of the current endpoint, with the request header, for streams. */
  readonly channel: Effect.Effect<
    { readonly channel: GrpcChannel; readonly header: pdpb.RequestHeader },
    SchedulerError
  >
  /** The endpoint failed: try the next one first from now on. */
  moveOn(from: GrpcChannel): void
}

/** After these codes the call may not have reached the scheduler. */
const unreachable: ReadonlyArray<number> = [GrpcCode.unavailable, GrpcCode.cancelled, GrpcCode.unknown]

export const errorOfStatus = (error: GrpcError): SchedulerError => {
  if (error.code === GrpcCode.failedPrecondition && error.message.includes("mismatch cluster id")) {
    return schedulerError("clusterMismatch", error.message)
  }
  const isUnanswered =
    unreachable.includes(error.code) ||
    error.code === GrpcCode.deadlineExceeded ||
    error.code === GrpcCode.internal ||
    error.code === GrpcCode.resourceExhausted
  return schedulerError(isUnanswered ? "unavailable" : "refused", error.message)
}

/**
 * `endpoints` are `host:port`, with or without `http://`. Throws if the list is empty or invalid; the caller must have
 * checked it.
 */
export const makePdConnection = Effect.fnUntraced(function* (
  endpoints: ReadonlyArray<string>
): Effect.fn.Return<PdConnection, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const addresses: Array<string> = []
  const add = (endpoint: string): boolean => {
    const parsed = parseAddress(endpoint)
    if (parsed === undefined) return false
    const address = formatAddress(parsed.host, parsed.port)
    if (!addresses.includes(address) && addresses.length < ENDPOINTS_MAX) addresses.push(address)
    return true
  }
  for (const endpoint of endpoints) {
    if (!add(endpoint)) throw new Error(`scheduler endpoint ${JSON.stringify(endpoint)} is not host:port`)
  }
  if (addresses.length === 0) throw new Error("no scheduler endpoint given")

  const channels = new Map<string, GrpcChannel>()
  let current = 0
  let clusterId: ClusterId = 0n
  /** The result of the last call. Only a change is logged. */
  let last: "answered" | "unavailable" | "clusterMismatch" = "answered"
  const note = (now: typeof last, address: string, message = ""): Effect.Effect<void> => {
    if (now === last) return Effect.void
    last = now
    switch (now) {
      case "answered":
        return Effect.logInfo(`the scheduler answers again, at ${address}`)
      case "unavailable":
        return Effect.logWarning(
          `the scheduler does not answer, it will be asked again: ${message.replace(NO_NOTE, "")}`
        )
      case "clusterMismatch":
        return Effect.logError(
          `the scheduler at ${address} belongs to another cluster; its answers are ignored: ${message}`
        )
    }
  }

  const channelAt = Effect.fnUntraced(function* (index: number) {
    const address = addresses[index % addresses.length] ?? ""
    const known = channels.get(address)
    if (known !== undefined) return known
    const channel = yield* Scope.provide(
      makeGrpcChannel(address, { keepaliveMs: KEEPALIVE_MS, keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_MS }),
      scope
    )
    channels.set(address, channel)
    return channel
  })
  /** Tries each endpoint once, beginning with the current one, until one answers. */
  const attempt = Effect.fnUntraced(function* <Request, Response extends WithHeader>(
    method: Method<Request, Response>,
    request: Request,
    options: CallOptions
  ): Effect.fn.Return<Response, SchedulerError> {
    const attempts = options.repeatable === false ? 1 : addresses.length
    const first = current
    let failure: SchedulerError = schedulerError("unavailable", "no endpoint was tried")
    for (let i = 0; i < attempts; i++) {
      const channel = yield* channelAt(first + i)
      const result = yield* Effect.result(
        channel.unary(method, request, { timeoutMs: options.timeoutMs ?? CALL_TIMEOUT_MS })
      )
      if (result._tag === "Success") {
        current = (first + i) % addresses.length
        yield* note("answered", channel.address)
        const { header } = result.success
        return header?.error === undefined ? result.success : yield* fromPdError(header.error)
      }
      const mapped = errorOfStatus(result.failure)
      if (mapped.reason === "clusterMismatch") yield* note("clusterMismatch", channel.address, mapped.message)
      if (mapped.reason !== "unavailable") return yield* mapped
      failure = schedulerError("unavailable", `${method.name} at ${channel.address}: ${mapped.message}`)
    }
    current = (first + attempts) % addresses.length
    yield* note("unavailable", "", failure.message)
    return yield* failure
  })

  const learn = Effect.gen(function* () {
    if (clusterId !== 0n) return clusterId
    const reply = yield* attempt(services.PD.methods.GetMembers, pdpb.GetMembersRequest.create(), {})
    const id = reply.header?.clusterId ?? 0n
    if (id === 0n) return yield* schedulerError("unavailable", "the scheduler does not say which cluster it serves")
    clusterId = id
    for (const url of reply.members.flatMap((member) => member.clientUrls)) add(url)
    return id
  })
  const headerOf = (id: ClusterId): pdpb.RequestHeader => pdpb.RequestHeader.create({ clusterId: id })

  return {
    clusterId: learn,
    call: (method, make, options = {}) => Effect.flatMap(learn, (id) => attempt(method, make(headerOf(id)), options)),
    channel: Effect.gen(function* () {
      const id = yield* learn
      return { channel: yield* channelAt(current), header: headerOf(id) }
    }),
    moveOn: (from) => {
      if (addresses[current % addresses.length] === from.address) current = (current + 1) % addresses.length
    }
  }
})
