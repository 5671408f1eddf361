/** What the application's thread and the node's thread send to each other. */

import type { KvErrorCode, KvErrorReason, S3Credentials } from "@reefkv/database"
import type { UpgradeProgress } from "@reefkv/embedded"
import type { ReplicationReport } from "@reefkv/node"
import type { MemoryPlan } from "@reefkv/wire"
import type { CheckedBackup } from "../backup/checkBackup.ts"

/** Settings of `reefkv node`, by the names of their flags. */
export type NodeFlags = Readonly<Record<string, string>>

/**
 * The `workerData` of the node's thread. The backup's keys and credentials are kept out of `flags`, because error
 * messages may quote flags.
 */
export interface NodeStart {
  readonly flags: NodeFlags
  readonly backupSecrets: CheckedBackup["secrets"]
  readonly plan: MemoryPlan
  /** The application has a function for credentials; see credentialCalls.ts. */
  readonly asksForCredentials?: boolean
}

export type CredentialsAnswer =
  | { readonly call: number; readonly credentials: S3Credentials }
  | { readonly call: number; readonly error: { readonly name: string; readonly message: string } }

export type ToNode = "stop" | CredentialsAnswer

export type FromNode =
  | { readonly type: "log"; readonly level: "debug" | "info" | "warning" | "error"; readonly message: string }
  /** Reports the value of `server.graceful-shutdown-timeout`, which only the node's thread decodes. */
  | { readonly type: "configured"; readonly gracefulShutdownMs: number }
  /** The start now waits for something else, described by `reason`. */
  | { readonly type: "waits"; readonly reason: string }
  /** A step of the upgrade of the node's files. */
  | ({ readonly type: "upgrades" } & UpgradeProgress)
  /** The node runs, and its cluster has a scheduler and a store. */
  | { readonly type: "serves"; readonly endpoints: ReadonlyArray<string> }
  /**
   * The node has caught up. At its first start, this also means that all replicas have been created, as far as the
   * number of peers allows. The exception is the node that has brought a large database: `lacks` then describes the
   * replicas that are still missing.
   */
  | { readonly type: "replicated"; readonly lacks: string | undefined }
  /** An event that is passed to the application unchanged. */
  | ReplicationReport
  | { readonly type: "credentials"; readonly call: number }
  /** The last message: files and ports are closed. */
  | {
      readonly type: "ended"
      readonly failure?: {
        readonly reason: KvErrorReason
        readonly code: KvErrorCode | undefined
        readonly message: string
      }
    }
