/** The layers for programs that use Effect. They check their options as `open` and `connect` do. */
import type { EmbeddedOptions, makeEmbeddedClient } from "@reefkv/embedded/internal"
import { contextOf, type KvError, type RawClient, type TxnClient } from "@reefkv/network-client/internal"
import { makeNetworkClient, type NetworkClientOptions } from "@reefkv/network-client/internal/connect"
import { Effect, Layer } from "effect"
import { wrongOptions } from "./checkOptions.ts"
import { optionNames } from "./optionNames.ts"

/** Imports the store on demand, so that a program which only connects loads no engine. */
const opened = (options: EmbeddedOptions): ReturnType<typeof makeEmbeddedClient> =>
  wrongOptions("open", options, optionNames.open) ??
  Effect.flatMap(
    Effect.promise(() => import("@reefkv/embedded/internal")),
    (embedded) => embedded.makeEmbeddedClient(options)
  )

const connected = (options: NetworkClientOptions): ReturnType<typeof makeNetworkClient> =>
  wrongOptions("connect", options, ["endpoints", ...optionNames.connect]) ?? makeNetworkClient(options)

/** Provides the clients of an embedded store; it is closed with the layer. */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(opened(options), contextOf))

/** The clients for the cluster at `endpoints`; they are closed with the layer. */
export const layerClient = (options: NetworkClientOptions): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(connected(options), contextOf))
