/**
 * Tracks the transactions that have prewritten but not committed. The backup's log cannot advance past their locks, so
 * a transaction that waited for the archive while it held locks would deadlock. Therefore the store itself commits or
 * rolls back these locks, instead of the client.
 */
import type { BatchRequest, Storage } from "@reefkv/storage"
import { equalBytes, kvrpcpb, mapKey } from "@reefkv/wire"
import { noDeadline } from "../../inProcess/InProcessLane.ts"

type Part = Pick<kvrpcpb.CommitRequest, "context" | "keys" | "startVersion">

interface Transaction {
  readonly storage: Storage
  readonly size: number
  readonly names: Set<string>
  readonly parts: Array<Part>
  primary: Part | undefined
  /** The number of the backup writer's rounds that have stalled since the transaction last made progress. */
  stalls: number
}

/**
 * The maximum number of tracked transactions. The oldest are forgotten, because a killed guest process never ends its
 * transactions.
 */
const transactionsMax = 65_536
/** A transaction is rolled back after this many stalled rounds without progress, which take about a second. */
const stallsMax = 10

const rollbackOf = (part: Part): BatchRequest => ({
  case: "batchRollback",
  value: kvrpcpb.BatchRollbackRequest.create(part)
})

/**
 * Sends a commit or rollback for all locks of the transaction. If a region has split meanwhile, the request fails, and
 * its locks stay until the backup writer's feed resolves them.
 */
const endLocks = ({ parts, storage }: Transaction, requestOf: (part: Part) => BatchRequest): void => {
  for (const part of parts) storage.runBatched(requestOf(part), noDeadline, () => {})
}

export class Prewritten {
  private readonly all = new Map<bigint, Transaction>()

  get isEmpty(): boolean {
    return this.all.size === 0
  }

  has(startTs: bigint): boolean {
    return this.all.has(startTs)
  }

  onPrewrite(storage: Storage, request: kvrpcpb.PrewriteRequest, hasLocked: boolean): void {
    const { context, mutations, primaryLock, startVersion, txnSize } = request
    if (!hasLocked && !this.has(startVersion)) return
    const txn: Transaction = this.all.get(startVersion) ?? {
      storage,
      size: Number(txnSize),
      names: new Set(),
      parts: [],
      primary: undefined,
      stalls: 0
    }
    this.all.set(startVersion, txn)
    if (this.all.size > transactionsMax) this.forget(this.all.keys().next().value ?? startVersion)
    const keys = mutations.map(({ key }) => key).filter((key) => !txn.names.has(mapKey(key)))
    if (keys.some((key) => equalBytes(key, primaryLock))) txn.primary = { context, keys: [primaryLock], startVersion }
    if (!hasLocked || keys.length === 0) return
    for (const key of keys) txn.names.add(mapKey(key))
    txn.parts.push({ context, keys, startVersion })
    txn.stalls = 0
  }

  /**
   * Returns all keys of the transaction, as `mapKey` strings. Returns undefined if some are unknown, for example
   * because they were prewritten under the directory's previous owner.
   */
  namesOf(startTs: bigint): ReadonlySet<string> | undefined {
    const txn = this.all.get(startTs)
    return txn?.names.size === txn?.size ? txn?.names : undefined
  }

  onProgress(startTs: bigint): void {
    const txn = this.all.get(startTs)
    if (txn !== undefined) txn.stalls = 0
  }

  forget(startTs: bigint): void {
    this.all.delete(startTs)
  }

  /** Forgets the transactions that started before `ts`. They hold no locks, or can no longer commit. */
  forgetBefore(ts: bigint): void {
    for (const startTs of this.all.keys()) if (startTs < ts) this.forget(startTs)
  }

  /** Commits the remaining keys of a transaction whose primary key has committed. */
  commit({ commitVersion, startVersion }: kvrpcpb.CommitRequest): void {
    const txn = this.all.get(startVersion)
    this.forget(startVersion)
    if (txn === undefined) return
    endLocks(txn, (part) => ({ case: "commit", value: kvrpcpb.CommitRequest.create({ ...part, commitVersion }) }))
  }

  /**
   * Called when locks keep the commit at `ts` out of the archive. The transaction that holds them may itself be waiting
   * for that commit, for example behind the lock of a reader. So an older transaction that makes no progress is rolled
   * back. That is always safe, and its client runs it again.
   */
  onStall(ts: bigint): void {
    for (const [startTs, txn] of this.all) {
      if (startTs >= ts || ++txn.stalls % stallsMax !== 0 || txn.primary === undefined) continue
      txn.storage.runBatched(rollbackOf(txn.primary), noDeadline, (reply) => {
        if (reply.case !== "batchRollback" || (reply.value.error ?? reply.value.regionError) !== undefined) return
        this.forget(startTs)
        endLocks(txn, rollbackOf)
      })
    }
  }
}
