/**
 * Whether the stores are ReefKV's or TiKV's. Some requests that ours serve end the process of a TiKV store, so every part of the
 * client that sends one asks here first. A client on the network finds it out once (keyForm/askServers.ts).
 */
import { Effect } from "effect"
import type { KvError } from "./KvError.ts"

export type ServerKind =
  | { readonly name: "ReefKV" }
  /** `isV1Ttl`: API version V1 with `storage.enable-ttl`. `isV2`: `storage.api-version` is 2; absent if no store has said it. */
  | { readonly name: "TiKV"; readonly isV1Ttl: boolean; readonly isV2?: boolean }

export interface Servers {
  /** Undefined until it was found out. */
  readonly known: () => ServerKind | undefined
  readonly learn: (deadlineMs: number) => Effect.Effect<ServerKind, KvError>
}

export const reefKv: ServerKind = { name: "ReefKV" }
const ownServers: Servers = { known: () => reefKv, learn: () => Effect.succeed(reefKv) }

interface Cluster {
  readonly pd: { readonly servers?: Servers }
}

/** Embedded and simulated stores are always ReefKV's. */
export const serversOf = ({ pd }: Cluster): Servers => pd.servers ?? ownServers

/** False also while it is not known. */
export const isReefKv = (cluster: Cluster): boolean => serversOf(cluster).known()?.name === "ReefKV"
