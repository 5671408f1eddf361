import type { kvrpcpb } from "@reefkv/wire"
import type { KvError } from "../../contract/KvError.ts"
import type { Holds } from "../history/Holds.ts"
import type { KeptVersions } from "../history/KeptVersions.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"

/** The client's state that reads use. */
export interface ReadParts extends TxnRequests {
  readonly holds: Holds
  readonly kept: KeptVersions
}

export interface ReadOptions {
  readonly isReplicaRead?: boolean
  readonly isStale?: boolean
  /** Set if the reads repeat the earlier reads of a transaction (checkReads.ts). The program never sees their results. */
  readonly validation?: Validation
}

export interface Validation {
  /** The start timestamp of the transaction. The reads ignore its locks. */
  readonly ownTs?: bigint | undefined
  /** See CHECK_SOURCE. */
  readonly isCheck?: boolean
  /** Called when a read meets locks. If it returns an error, the read fails with that instead of waiting. */
  readonly giveWay?: ((locks: ReadonlyArray<kvrpcpb.LockInfo>) => KvError | undefined) | undefined
}
