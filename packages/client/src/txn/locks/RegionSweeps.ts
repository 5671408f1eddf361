/**
 * Removes all locks that an ended transaction has left in a region with one request, as client-go does for large transactions
 * (`txnkv/txnlock/lock_resolver.go`). Calls that meet the same transaction in the same region share the request.
 */
import { kvrpcpb } from "@reefkv/wire"
import { Deferred, Effect, Exit } from "effect"
import { BATCH_CONCURRENCY } from "../../routing/runBatch.ts"
import { timeForWrites } from "../call/TimeLimit.ts"
import { resolveRegionCommand, unlockRegionCommand } from "../requests/commands.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"

/**
 * The maximum number of concurrent sweep requests. A region that is skipped is swept when a call meets its locks again.
 */
const sweepsMax = BATCH_CONCURRENCY

export class RegionSweeps {
  private readonly parts: TxnRequests
  /**
   * The sweeps in progress. A sweep returns true if it removed the transaction's locks from all keys of the region that
   * this client may write.
   */
  private readonly running = new Map<string, Deferred.Deferred<boolean>>()

  constructor(parts: TxnRequests) {
    this.parts = parts
  }

  /**
   * Starts to sweep the regions of these locks. The locks must belong to one transaction, and be either all pessimistic
   * or all prewritten. The returned Effect waits for the sweeps. It yields false if none was started or if one failed,
   * for example because this client may write no key of the region.
   */
  start(locks: ReadonlyArray<kvrpcpb.LockInfo>, commitTs: bigint): Effect.Effect<boolean> {
    const { cache, codec } = this.parts.routing
    const byRegion = new Map<number | undefined, kvrpcpb.LockInfo>()
    for (const lock of locks) byRegion.set(cache.locate(codec.decodeKey(lock.key))?.id, lock)
    const sweeps = [...byRegion].flatMap(([regionId, lock]) => {
      const id = `${lock.lockVersion} ${lock.lockType === kvrpcpb.Op.PessimisticLock} ${regionId}`
      return this.running.get(id) ?? (this.running.size < sweepsMax ? this.sweep(id, lock, commitTs) : [])
    })
    return Effect.map(Effect.forEach(sweeps, Deferred.await), (swept) => swept.length > 0 && !swept.includes(false))
  }

  private sweep(id: string, lock: kvrpcpb.LockInfo, commitTs: bigint): Deferred.Deferred<boolean> {
    const { codec, runner, settings } = this.parts.routing
    const key = codec.decodeKey(lock.key)
    const timeoutMs = settings.timeoutMs + timeForWrites(Number(lock.txnSize), 0)
    const request =
      lock.lockType === kvrpcpb.Op.PessimisticLock
        ? Effect.map(
            runner.run(unlockRegionCommand(key, lock.lockVersion, lock.lockForUpdateTs), timeoutMs),
            ({ reply }) => reply.value.errors.length === 0
          )
        : Effect.map(
            runner.run(resolveRegionCommand(key, lock.lockVersion, commitTs), timeoutMs),
            ({ reply }) => reply.value.error === undefined
          )
    const done = Deferred.makeUnsafe<boolean>()
    this.running.set(id, done)
    const ended = Effect.onExit(request, (exit) => {
      this.running.delete(id)
      return Deferred.succeed(done, Exit.isSuccess(exit) && exit.value)
    })
    // After a failure the locks stay, and the next call that meets them tries again.
    this.parts.finish(Effect.ignore(ended))
    return done
  }
}
