/**
 * Refuses the writes of clients while a node that takes the quorum away uploads the rest of a continuous backup.
 *
 * Invariant: once `idle` has completed at the level `all`, this store acknowledges no write until the level is lowered.
 * Requests that only roll back or resolve locks stay allowed. They acknowledge nothing, and the backup's feed needs them.
 */
import { regionError, services } from "@reefkv/wire"
import { Latch } from "effect"
import type { Done } from "../command/ClientCall.ts"

/** At the level `new`, transactions that have prewritten their keys can still commit. */
export type StoppedWrites = "none" | "new" | "all"

const writes: ReadonlySet<unknown> = new Set([
  services.Tikv.methods.RawPut,
  services.Tikv.methods.RawBatchPut,
  services.Tikv.methods.RawDelete,
  services.Tikv.methods.RawBatchDelete,
  services.Tikv.methods.RawDeleteRange,
  services.Tikv.methods.RawCompareAndSwap,
  services.Tikv.methods.KvPrewrite,
  services.Tikv.methods.KvFlush,
  services.Tikv.methods.KvCommit,
  // A transaction that has prewritten only some of its keys cannot commit. Its locks hold back the backup until they expire.
  services.Tikv.methods.KvTxnHeartBeat,
  services.Tikv.methods.KvDeleteRange,
  services.Tikv.methods.UnsafeDestroyRange
])

export const writesStopped = regionError.serverIsBusy(
  "the cluster is losing its quorum, and takes no writes while its backup is completed"
)

export class WriteStop {
  level: StoppedWrites = "none"
  /** True while the store also refuses reads, because its cluster does not serve (`StoreAdmission.ts` of the server). */
  isWithheld = false
  private running = 0
  private readonly noneRunning = Latch.makeUnsafe(true)
  /** Completes when no admitted write is waiting for its answer. */
  readonly idle = this.noneRunning.await

  /** Returns the callback for the reply to an admitted request, or undefined if the request must get `writesStopped`. */
  admit<Response>(method: unknown, done: Done<Response>): Done<Response> | undefined {
    if (!writes.has(method)) return done
    if (this.level === "all" || (this.level === "new" && method !== services.Tikv.methods.KvCommit)) return undefined
    if (this.running++ === 0) this.noneRunning.closeUnsafe()
    return (response) => {
      done(response)
      if (--this.running === 0) this.noneRunning.openUnsafe()
    }
  }
}
