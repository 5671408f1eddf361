/** The source of a backup or the target of a restore: a cluster, or an embedded store. */
import type { KvError } from "@reefkv/client"
import type { Loader } from "@reefkv/client/internal/embedded"
import type { KeyRange } from "@reefkv/wire"
import type { Effect, Scope } from "effect"
import type { BackupError } from "../common/BackupError.ts"
import type { BackupRecords } from "./BackupRecords.ts"
import type { ClusterData, KindData } from "./clusterData.ts"
import type { PdReports } from "./pdReports.ts"

export interface Hold {
  /** The stores still have all versions since `since`. */
  readonly hasAllSince: boolean
  /**
   * Lets the stores delete the versions again; those after `timestamp` only after `keepSeconds`, or when the next backup with that
   * one as its `since` is complete.
   */
  readonly release: (keepSeconds: number) => Effect.Effect<void>
}

export interface ShownProgress {
  show(done: number, total: number, note: string): void
  end(): void
}

export interface BackupEndpoint {
  readonly noun: "cluster" | "database"
  readonly data: ClusterData
  /** Only the target of a restore into a new directory has it: see loaderEndpoint.ts. */
  readonly loader?: Loader
  /** True if only restores have written transactions. Absent if other writes cannot be counted. */
  readonly isOnlyWriter?: (() => boolean) | undefined
  readonly clusterId: bigint
  readonly records: BackupRecords
  /** Only a cluster of TiKV has it. ReefKV's scheduler takes the reports over HTTP. */
  readonly reports?: PdReports
  /** The keys of etcd's API. Absent for an embedded store, and for any keyspace but the default one. */
  readonly etcd?: KindData<"etcd">
  /** What a backup of this endpoint does not have. Each is a text that continues "Left out: ". */
  readonly leftOut: Effect.Effect<ReadonlyArray<string>, BackupError | KvError>
  /** Afterwards all new timestamps are greater than `above`. Fails if the target is far behind and its time cannot be moved. */
  readonly raiseTimestamps: (above: bigint) => Effect.Effect<void, BackupError | KvError>
  /** In the form of region bounds, with an estimate of the keys. */
  readonly regions: Effect.Effect<
    ReadonlyArray<{ readonly bounds: KeyRange; readonly keys: number }>,
    BackupError | KvError
  >
  /** Keeps the versions that a backup reads. `since`: the timestamp of the backup before, if there is one. */
  readonly hold: (
    timestamp: bigint,
    since: bigint | undefined
  ) => Effect.Effect<Hold, BackupError | KvError, Scope.Scope>
}

export const cannotGoOn =
  "the stores have deleted old versions since this backup began, so it cannot continue. Start a new one in an empty folder"
