/** The gRPC channels of a member to the other members. */
import { type GrpcChannel, GrpcCode, type GrpcError, isDenial, makeGrpcChannel } from "@reefkv/rpc"
import type { GroupLinks } from "@reefkv/scheduler"
import { services } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"

/** The most open channels, far more than a group has members. Beyond this number, the oldest channel is closed. */
const CHANNELS_MAX = 32
/** The longest reconnect backoff. It is short, so that a member that has restarted gets a `Hello` soon. */
const RECONNECT_MS_MAX = 500
const KEEPALIVE_MS = 10_000
const KEEPALIVE_TIMEOUT_MS = 3_000

export interface Peers extends GroupLinks {
  channelTo(address: string): Effect.Effect<GrpcChannel>
}

const noAnswer = (error: GrpcError) => ({
  message: error.code === GrpcCode.unimplemented ? "a scheduler that runs alone, or another program" : error.message,
  isDenial: isDenial(error)
})

export const makePeers = Effect.gen(function* () {
  const all = yield* Scope.fork(yield* Effect.scope)
  const context = yield* Effect.context<never>()
  const channels = new Map<string, { readonly channel: GrpcChannel; readonly scope: Scope.Closeable }>()
  const open = Effect.fnUntraced(function* (address: string) {
    const scope = yield* Scope.fork(all)
    const channel = yield* makeGrpcChannel(address, {
      reconnectBackoffMaxMs: RECONNECT_MS_MAX,
      keepaliveMs: KEEPALIVE_MS,
      keepaliveTimeoutMs: KEEPALIVE_TIMEOUT_MS
    }).pipe(Scope.provide(scope))
    channels.set(address, { channel, scope })
    for (const [oldest, one] of channels) {
      if (channels.size <= CHANNELS_MAX) break
      channels.delete(oldest)
      yield* Scope.close(one.scope, Exit.void)
    }
    return channel
  }, Effect.uninterruptible)
  const channelTo = (address: string) =>
    Effect.suspend(() => {
      const known = channels.get(address)
      return known === undefined ? Effect.provideContext(open(address), context) : Effect.succeed(known.channel)
    })
  const { Hello, Join } = services.Group.methods
  const peers: Peers = {
    channelTo,
    hello: (address, request, timeoutMs) =>
      Effect.flatMap(channelTo(address), (channel) => channel.unary(Hello, request, { timeoutMs })).pipe(
        Effect.mapError(noAnswer)
      ),
    join: (address, request, timeoutMs) =>
      Effect.flatMap(channelTo(address), (channel) => channel.unary(Join, request, { timeoutMs }))
  }
  return peers
})
