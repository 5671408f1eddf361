/** The layer for programs that use Effect. It checks its options as `connect` does. */
import { contextOf, type KvError, type RawClient, type TxnClient } from "@reefkv/network-client/internal"
import { makeNetworkClient, type NetworkClientOptions } from "@reefkv/network-client/internal/connect"
import { Effect, Layer } from "effect"
import { wrongOptions } from "./checkOptions.ts"
import { optionNames } from "./optionNames.ts"

const connected = (options: NetworkClientOptions): ReturnType<typeof makeNetworkClient> =>
  wrongOptions("connect", options, ["endpoints", ...optionNames.connect]) ?? makeNetworkClient(options)

/** The clients for the cluster at `endpoints`; they are closed with the layer. */
export const layerClient = (options: NetworkClientOptions): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(connected(options), contextOf))
