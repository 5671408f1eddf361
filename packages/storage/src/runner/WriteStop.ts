/**
 * Refuses the writes of clients while a node that takes the quorum away uploads the rest of a continuous backup.
 *
 * Invariant: once `idle` has completed at the level `all`, this store acknowledges no write until the level is lowered.
 * Requests that only roll back or resolve locks stay allowed. They acknowledge nothing, and the backup's feed needs them.
 */
import { regionError, services } from "@reefkv/wire"
import { Latch } from "effect"
import type { RunForCaller } from "./Runner.ts"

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

const refusal = regionError.serverIsBusy(
  "the cluster is losing its quorum, and takes no writes while its backup is completed"
)

export class WriteStop {
  level: StoppedWrites = "none"
  private running = 0
  private readonly noneRunning = Latch.makeUnsafe(true)
  /** Completes when no admitted write is waiting for its answer. */
  readonly idle = this.noneRunning.await

  guard(run: RunForCaller): RunForCaller {
    return (command, request, deadlineMs, done, trace, reservation, caller) => {
      const method: unknown = command.method
      if (!writes.has(method)) return run(command, request, deadlineMs, done, trace, reservation, caller)
      if (this.level === "all" || (this.level === "new" && method !== services.Tikv.methods.KvCommit)) {
        return done(command.regionError(refusal))
      }
      if (this.running++ === 0) this.noneRunning.closeUnsafe()
      const counted: typeof done = (response) => {
        done(response)
        if (--this.running === 0) this.noneRunning.openUnsafe()
      }
      run(command, request, deadlineMs, counted, trace, reservation, caller)
    }
  }
}
