/** The layer for programs that use Effect. It checks its options as `connect` does. */

import { Effect, Layer } from "effect"
import { contextOf } from "../clients/makeClients.ts"
import { makeNetworkClient, type NetworkClientOptions } from "../clients/overNetwork.ts"
import type { TxnClient } from "../clients/TxnClient.ts"
import type { KvError } from "../contract/KvError.ts"
import type { RawClient } from "../raw/RawClient.ts"
import { wrongOptions } from "./checkOptions.ts"
import { optionNames } from "./optionNames.ts"

const connected = (options: NetworkClientOptions): ReturnType<typeof makeNetworkClient> =>
  wrongOptions("connect", options, ["endpoints", ...optionNames.connect]) ?? makeNetworkClient(options)

/** The clients for the cluster at `endpoints`; they are closed with the layer. */
export const layerClient = (options: NetworkClientOptions): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(connected(options), contextOf))
