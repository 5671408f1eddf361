/** Whether the stores are ReefKV's or TiKV's. servers/abilities.ts says what follows from that. */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "./KvError.ts"

export type ServerKind =
  | { readonly name: "ReefKV" }
  /** At least one store is TiKV's. */
  | {
      readonly name: "TiKV"
      /** True if TiKV uses API version V1 with `storage.enable-ttl`. */
      readonly isV1Ttl: boolean
      /** True if TiKV's `storage.api-version` is 2. It is absent if no TiKV store has reported its version. */
      readonly isV2?: boolean
      /**
       * True in a mixed cluster, whose scheduler and some stores are ReefKV's. That scheduler may have records of
       * backups.
       */
      readonly hasOwnScheduler?: boolean
      /** The ids of ReefKV's stores in a mixed cluster. */
      readonly ownStoreIds?: ReadonlyArray<StoreId>
    }

export interface Servers {
  /**
   * Returns the kind of the servers, or undefined until it is detected. After that it never changes, except that
   * `ownStoreIds` can grow.
   */
  readonly known: () => ServerKind | undefined
  readonly learn: (deadlineMs: number) => Effect.Effect<ServerKind, KvError>
}

export const reefKv: ServerKind = { name: "ReefKV" }
const ownServers: Servers = { known: () => reefKv, learn: () => Effect.succeed(reefKv) }

export interface Cluster {
  readonly pd: { readonly servers?: Servers }
}

/**
 * Returns the detector of a cluster's server kind. Embedded and simulated clusters have none, because their stores are
 * always ReefKV's.
 */
export const serversOf = ({ pd }: Cluster): Servers => pd.servers ?? ownServers
