/**
 * Counts the commit paths that transactions take, by inspecting their clients' requests. The totals show that a run has
 * exercised what it is meant to test. A transaction increments each counter at most once, however often a request is
 * retried.
 */
import { decode, kvrpcpb } from "@reefkv/wire"
import type { Run } from "../Run.ts"

export class CommitCounts {
  private readonly run: Run
  /** The names that were counted for each start timestamp. */
  private readonly counted = new Map<bigint, Set<string>>()
  /** The start timestamp of the last prewrite of each client, if that commit checks its reads. */
  private readonly prewritten = new Map<unknown, bigint>()

  constructor(run: Run) {
    this.run = run
  }

  onRequest(client: unknown, method: string, bytes: Uint8Array): void {
    switch (method.slice(method.lastIndexOf("/") + 1)) {
      case "KvPrewrite": {
        const { reads, startVersion, takesTimestamp, minCommitTs, maxCommitTs, tryOnePc, useAsyncCommit } = decode(
          kvrpcpb.PrewriteRequest,
          bytes
        )
        // Only a commit that checks its reads sends no `minCommitTs`. Any other one may read past its own locks too: if
        // an inserted key exists, it compares its locked values before it reports that (`staleViewOfFailure`).
        if (minCommitTs === 0n) this.prewritten.set(client, startVersion)
        else this.prewritten.delete(client)
        if (takesTimestamp) this.count(startVersion, "storeTimestamps")
        else if (this.counted.get(startVersion)?.has("storeTimestamps") === true)
          this.count(startVersion, maxCommitTs === startVersion ? "declinedAfterWrites" : "declinedBeforeWrites")
        if (reads !== undefined) this.count(startVersion, "checksByStore")
        else this.count(startVersion, tryOnePc ? "onePhase" : useAsyncCommit ? "asyncCommits" : "twoPhases")
        break
      }
      case "KvPessimisticLock": {
        const { reserved, startVersion } = decode(kvrpcpb.PessimisticLockRequest, bytes)
        if (reserved.length > 0) this.count(startVersion, "reservations")
        break
      }
      case "KvGet":
        this.onRead(client, decode(kvrpcpb.GetRequest, bytes))
        break
      case "KvBatchGet":
        this.onRead(client, decode(kvrpcpb.BatchGetRequest, bytes))
        break
      case "KvScan":
        this.onRead(client, decode(kvrpcpb.ScanRequest, bytes))
        break
      case "KVPessimisticRollback":
        // The commit has ended, so later reads are not its serializable check. They bypass its locks only to find the
        // keys on which it had a conflict.
        this.prewritten.delete(client)
        break
      case "KvBatchRollback": {
        const { startVersion } = decode(kvrpcpb.BatchRollbackRequest, bytes)
        if (this.counted.get(startVersion)?.has("checks") === true) this.count(startVersion, "refusals")
      }
    }
  }

  /** Counts the reservations that have refused a prewrite. */
  onAnswer(label: string, bytes: Uint8Array): void {
    if (!label.endsWith("/KvPrewrite answer")) return
    for (const { locked } of decode(kvrpcpb.PrewriteResponse, bytes).errors) {
      if (locked !== undefined && locked.reservedKey.length > 0) this.count(locked.lockVersion, "reservationsMet")
    }
  }

  /**
   * Counts a read as the check of a serializable transaction if it follows the prewrite and ignores the transaction's
   * own locks.
   */
  private onRead(client: unknown, { context }: { readonly context?: kvrpcpb.Context | undefined }): void {
    const startTs = this.prewritten.get(client)
    if (startTs !== undefined && context?.resolvedLocks.includes(startTs) === true) this.count(startTs, "checks")
  }

  private count(startTs: bigint, name: string): void {
    const names = this.counted.get(startTs) ?? new Set()
    if (!names.has(name)) this.run.count(name)
    this.counted.set(startTs, names.add(name))
  }
}
