/**
 * The gRPC channels to one store, and the lanes (BatchCommands streams) on them. There are lanes for the store's own
 * requests, and lanes for requests that it forwards to other stores.
 */
import { type GrpcChannel, GrpcCode, type GrpcError } from "@reefkv/rpc"
import { FORWARDED_HOST_HEADER, kvrpcpb, type StoreId, services } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { isNotConnected } from "../contract/grpcTexts.ts"
import type { Defer } from "../time/Defer.ts"
import { BatchLane, type Lane } from "./BatchLane.ts"
import { grpcCall, grpcFeed, type OpenFeed, type StoreCall } from "./StoreCall.ts"

export interface StoreConnection {
  readonly storeId: StoreId
  readonly address: string
  readonly call: StoreCall
  readonly feed: OpenFeed
  /** The lane with the fewest waiting requests. */
  readonly lane: () => Lane
}

type Target = Pick<StoreConnection, "storeId" | "address">
type Channel = Pick<GrpcChannel, "unary" | "bidi" | "giveUpConnecting">

interface Route {
  readonly connection: StoreConnection
  readonly lanes: ReadonlyArray<BatchLane>
}

/** The timeout of a reachability probe. It can be short, because the store answers without using its disk. */
const answerMsMax = 500

const ask = (call: StoreCall): Effect.Effect<kvrpcpb.GetHealthFeedbackResponse, GrpcError> =>
  call(services.Tikv.methods.GetHealthFeedback, kvrpcpb.GetHealthFeedbackRequest.create(), answerMsMax)

const forwarding = (channel: Channel, address: string): Channel => {
  const header = { [FORWARDED_HOST_HEADER]: address }
  return {
    unary: (method, request, options) =>
      channel.unary(method, request, { ...options, headers: { ...options?.headers, ...header } }),
    bidi: (method, listener, options) =>
      channel.bidi(method, listener, { ...options, headers: { ...options?.headers, ...header } })
  }
}

export class StoreLinks {
  readonly direct: StoreConnection
  /** The routes, indexed by the id of the store for which their requests are destined. */
  private readonly routes = new Map<StoreId, Route>()
  private hasAnsweredCall = false
  private readonly channels: ReadonlyArray<Channel>
  private readonly options: {
    readonly defer: Defer
    readonly batchMax: number
    readonly drains: boolean
    /** Opens one more channel to the store. */
    readonly openChannel: Effect.Effect<Channel, never, Scope.Scope>
  }

  /** There must be at least one channel. */
  constructor(own: Target, channels: ReadonlyArray<Channel>, options: StoreLinks["options"]) {
    this.channels = channels
    this.options = options
    this.direct = this.addRoute(own, channels)
  }

  get openRequests(): number {
    let open = 0
    for (const { lanes } of this.routes.values()) for (const lane of lanes) open += lane.waiting
    return open
  }

  /** True if anything has ever arrived from this address, which shows that this client can reach it. */
  get hasAnswered(): boolean {
    const routes = [...this.routes.values()]
    return (
      this.hasAnsweredCall || routes.some(({ lanes }) => lanes.some((lane) => lane.heard > 0 || lane.features !== 0))
    )
  }

  /** Returns a connection to `target` that this store forwards. */
  forwardingTo(target: Target): StoreConnection {
    const known = this.routes.get(target.storeId)
    if (known?.connection.address === target.address) return known.connection
    this.abandon(target.storeId)
    return this.addRoute(
      target,
      this.channels.map((channel) => forwarding(channel, target.address))
    )
  }

  /** Fails the open requests that are destined for the store `storeId`. */
  abandon(storeId: StoreId): void {
    for (const lane of this.routes.get(storeId)?.lanes ?? []) lane.abandon()
  }

  giveUpConnecting(): void {
    for (const channel of this.channels) channel.giveUpConnecting?.()
  }

  close(): void {
    for (const { lanes } of this.routes.values()) for (const lane of lanes) lane.close()
  }

  /**
   * Probes this store or, if `target` is given, probes `target` through this store. Returns true if the probed store
   * responds.
   */
  answers(target?: Target): Effect.Effect<boolean> {
    return Effect.match(target === undefined ? this.askDirectly() : ask(this.forwardingTo(target).call), {
      // A store that cannot forward ignores the header, and answers with its own id.
      onSuccess: ({ healthFeedback }) => target === undefined || healthFeedback?.storeId === target.storeId,
      // A refusal also proves that the store is reachable, and forwarding must not be used to get around it.
      onFailure: ({ code }) =>
        target === undefined && code !== GrpcCode.unavailable && code !== GrpcCode.deadlineExceeded
    })
  }

  /**
   * Probes the store directly, with a new channel if the existing one is not connected. Between two connection
   * attempts, a channel fails every call with its last error, even if the store has started meanwhile. A wrong result
   * would cause needless forwarding, which loses responses when the forwarding store stops.
   */
  private askDirectly(): ReturnType<typeof ask> {
    const askAnew = Effect.scoped(Effect.flatMap(this.options.openChannel, (channel) => ask(grpcCall(channel))))
    return Effect.catch(ask(this.direct.call), (error) => (isNotConnected(error) ? askAnew : Effect.fail(error)))
  }

  private addRoute({ address, storeId }: Target, channels: ReadonlyArray<Channel>): StoreConnection {
    const { batchMax, defer, drains } = this.options
    const lanes = channels.map((channel) => new BatchLane(channel, defer, batchMax, drains))
    const first = lanes[0] as BatchLane
    const lane = (): Lane => {
      let least = first
      for (const candidate of lanes) if (candidate.waiting < least.waiting) least = candidate
      return least
    }
    const channel = channels[0] as Channel
    const loopTickEnd = Effect.callback<void>((resume) => defer(() => resume(Effect.void)))
    const noteAnswer = <Answer>(answer: Answer): Answer => {
      this.hasAnsweredCall = true
      return answer
    }
    const call: StoreCall = (...args) => Effect.andThen(loopTickEnd, Effect.map(grpcCall(channel)(...args), noteAnswer))
    const connection = { storeId, address, call, feed: grpcFeed(channel), lane }
    this.routes.set(storeId, { connection, lanes })
    return connection
  }
}
