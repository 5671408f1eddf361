/**
 * The transactions between their two phases. The log cannot pass their locks, so one that waited for the archive while it had locks
 * would wait for itself. Therefore the store ends the locks in place of the client.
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
  /** The stalled rounds of the writer since the last progress of the transaction. */
  stalls: number
}

/** A killed guest never ends its transactions, so the oldest ones are forgotten. */
const transactionsMax = 65_536
/** About a second. */
const stallsMax = 10

const rollbackOf = (part: Part): BatchRequest => ({
  case: "batchRollback",
  value: kvrpcpb.BatchRollbackRequest.create(part)
})

/** If a region has split meanwhile, its locks stay until the writer's feed resolves them. */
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

  /** Undefined unless all keys are known. The last owner of the directory may have locked some. */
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

  /** These transactions have no locks, or cannot commit. */
  forgetBefore(ts: bigint): void {
    for (const startTs of this.all.keys()) if (startTs < ts) this.forget(startTs)
  }

  /** The primary key has committed. */
  commit({ commitVersion, startVersion }: kvrpcpb.CommitRequest): void {
    const txn = this.all.get(startVersion)
    this.forget(startVersion)
    if (txn === undefined) return
    endLocks(txn, (part) => ({ case: "commit", value: kvrpcpb.CommitRequest.create({ ...part, commitVersion }) }))
  }

  /**
   * Locks keep a commit at `ts` out of the archive. Their transaction may wait for that commit, for example behind the lock of a
   * reader. If it makes no progress it is rolled back, which is always safe, and its client runs it again.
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
