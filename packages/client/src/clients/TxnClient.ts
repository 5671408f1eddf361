/** The client for transactional keys: transactions, snapshots, watches and garbage collection. */
import { Context, type Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { GarbageOptions } from "../contract/options.ts"
import type { PdClient } from "../pd/PdClient.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { Transactions } from "../txn/attempt/Transaction.ts"
import type { TxnReads } from "../txn/reads/Snapshot.ts"
import type { Watches } from "../watch/makeWatch.ts"

export interface TxnClientService extends Transactions, TxnReads, Watches {
  /** The client of the scheduler, and the keyspace of this client's keys. */
  readonly scheduler: { readonly pd: PdClient; readonly keyspaceId: number | undefined }
  readonly routing: Routing
  /**
   * Lets the stores delete versions that are older than `historyMs`, and ends transactions that began before that.
   * Returns the oldest timestamp at which snapshots can still be read. A ReefKV cluster collects garbage automatically
   * until the first call. From then on the program is responsible, and must call this periodically. TiKV never collects
   * garbage by itself; see `tikvHistoryMs`.
   */
  readonly collectGarbage: (options: GarbageOptions) => Effect.Effect<bigint, KvError>
}

/** The Effect service for transactions. `layerClient` in networkClient.ts provides it for a cluster. */
export class TxnClient extends Context.Service<TxnClient, TxnClientService>()("@reefkv/client/TxnClient") {}
