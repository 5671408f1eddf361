/** Whether the stores are ReefKV's or TiKV's. servers/abilities.ts says what follows from that. */
import type { StoreId } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "./KvError.ts"

export type ServerKind =
  | { readonly name: "ReefKV" }
  /** At least one store is TiKV's. */
  | {
      readonly name: "TiKV"
      /** API version V1 with `storage.enable-ttl`. */
      readonly isV1Ttl: boolean
      /** `storage.api-version` is 2. Absent if no TiKV store has said it. */
      readonly isV2?: boolean
      /** Other stores are ours, and so is the scheduler, which may have records of their backups. */
      readonly hasOwnScheduler?: boolean
      /** Our stores in a mixed cluster. */
      readonly ownStoreIds?: ReadonlyArray<StoreId>
    }

export interface Servers {
  /** Undefined until it was found out. After that, only `ownStoreIds` can grow. */
  readonly known: () => ServerKind | undefined
  readonly learn: (deadlineMs: number) => Effect.Effect<ServerKind, KvError>
}

export const reefKv: ServerKind = { name: "ReefKV" }
const ownServers: Servers = { known: () => reefKv, learn: () => Effect.succeed(reefKv) }

export interface Cluster {
  readonly pd: { readonly servers?: Servers }
}

/** Embedded and simulated stores are always ReefKV's. */
export const serversOf = ({ pd }: Cluster): Servers => pd.servers ?? ownServers
