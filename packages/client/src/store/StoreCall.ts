/** Calls to a store outside of BatchCommands: unary requests, and its change feed. */
import type { GrpcChannel, GrpcError, RequestStream, StreamListener } from "@reefkv/rpc"
import { type cdcpb, type kvrpcpb, type Method, services } from "@reefkv/wire"
import type { Effect } from "effect"

export type UnaryMethod<Request, Response> = Method<Request, Response> & {
  readonly requestStream: false
  readonly responseStream: false
}

export type StoreCall = <Request extends { readonly context: kvrpcpb.Context | undefined }, Response>(
  method: UnaryMethod<Request, Response>,
  request: Request,
  timeoutMs: number,
  headers?: Readonly<Record<string, string>>
) => Effect.Effect<Response, GrpcError>

export const grpcCall =
  (channel: Pick<GrpcChannel, "unary">): StoreCall =>
  (method, request, timeoutMs, headers = {}) =>
    channel.unary(method, request, { timeoutMs, headers })

export type FeedListener = StreamListener<cdcpb.ChangeDataEvent>
export type FeedRequests = Pick<RequestStream<cdcpb.ChangeDataRequest>, "write" | "cancel">
/**
 * Opens a stream of the store's changes. The listener's `ended` is called exactly once, even after `cancel`. `features`
 * is the feature header that TiKV requires.
 */
export type OpenFeed = (listener: FeedListener, features?: string) => FeedRequests

export const grpcFeed =
  (channel: Pick<GrpcChannel, "bidi">): OpenFeed =>
  (listener, features) =>
    features === undefined
      ? channel.bidi(services.ChangeData.methods.EventFeed, listener)
      : channel.bidi(services.ChangeData.methods.EventFeedV2, listener, { headers: { features } })
