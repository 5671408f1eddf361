/** core's SchedulerClient over gRPC. Closing the layer's scope closes all connections; open calls fail as `unavailable`. */
import { SchedulerClient, type SchedulerClientService } from "@reefkv/core"
import { makeGrpcChannel, makePdConnection } from "@reefkv/rpc"
import { Effect, Layer, type Scope } from "effect"
import { schedulerClientOver } from "./schedulerClientOver.ts"

export interface GrpcSchedulerClientOptions {
  /** The addresses of the schedulers (`host:port`), with or without `http://`; at least one. */
  readonly endpoints: ReadonlyArray<string>
}

/** Connections with open calls are pinged, to detect a scheduler that is gone. */
const channelOptions = { keepaliveMs: 10_000, keepaliveTimeoutMs: 3_000, reconnectBackoffMaxMs: 1_000 }

export const make = ({
  endpoints
}: GrpcSchedulerClientOptions): Effect.Effect<SchedulerClientService, never, Scope.Scope> =>
  makePdConnection({
    endpoints,
    connect: (address) => makeGrpcChannel(address, channelOptions),
    // Keep using the configured address of a single scheduler. The operator has chosen it for the store, whereas the
    // advertised address may be meant for clients.
    staysWithSoleMember: true
  }).pipe(Effect.flatMap((connection) => schedulerClientOver(connection)))

export const layer = (options: GrpcSchedulerClientOptions): Layer.Layer<SchedulerClient> =>
  Layer.effect(SchedulerClient, make(options))
