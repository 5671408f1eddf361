/** A region in memory for tests of single MVCC actions. A test stores the records that it needs directly. */
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { decodeMemcomparable, keyOfVersioned, type kvrpcpb, timestampOf } from "@reefkv/wire"
import { KeyFailure } from "../../src/mvcc/KeyFailure.ts"
import type { LockRecord } from "../../src/mvcc/LockRecord.ts"
import { type MvccKey, mvccKey } from "../../src/mvcc/MvccKey.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { MvccTxn } from "../../src/mvcc/MvccTxn.ts"
import { TxnMemory } from "../../src/mvcc/TxnMemory.ts"
import { decodeWrite, isProtectedRollback, type WriteRecord } from "../../src/mvcc/WriteRecord.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { bytes, text, wholeRegion } from "./world.ts"

export const keyNamed = (name: string): MvccKey => mvccKey(bytes(name))

/** The kind of an error, and its text if it is an abort. */
export const nameOfError = (error: kvrpcpb.KeyError): string => {
  if (error.abort !== "") return error.abort
  return Object.entries(error).find(([, value]) => typeof value === "object" && value !== null)![0]
}

export const lockWith = (part: Partial<LockRecord>): LockRecord => ({
  type: "put",
  primary: bytes("a"),
  startTs: 50n,
  ttlMs: 100,
  shortValue: (part.type ?? "put") === "put" ? bytes("locked") : undefined,
  forUpdateTs: 0n,
  txnSize: 0n,
  minCommitTs: 0n,
  ...part
})

/** For example "lock a", "-lock a", "put a@51", "protected a@50" or "value a@50". A minus marks a deletion. */
const describeWrite = (write: MvccTxn["writes"][number]): string => {
  if (write.type === "deleteRange") throw new Error("an MVCC action has deleted a range")
  const sign = write.type === "delete" ? "-" : ""
  if (write.cf === "lock") return `${sign}lock ${text(decodeMemcomparable(write.key))}`
  const place = `${text(decodeMemcomparable(keyOfVersioned(write.key)))}@${timestampOf(write.key)}`
  if (write.cf === "default") return `${sign}value ${place}`
  if (write.type === "delete") return `-write ${place}`
  const record = decodeWrite(write.value)
  const type = isProtectedRollback(record) ? "protected" : record.type
  return `${type}${record.hasOverlappedRollback ? "+rollback" : ""} ${place}`
}

export class MvccRegion {
  readonly memory = new TxnMemory()
  private readonly engine = makeMemoryEngine({ disk: new MemoryDisk() })
  private readonly router = new MemoryRouter(this.engine, [wholeRegion()], { storeId: 1 })

  get reader(): MvccReader {
    return new MvccReader(this.engine.latest)
  }

  /** Runs an action and applies its writes. After a KeyFailure, the result is the error's name and nothing is written. */
  run<A>(act: (txn: MvccTxn) => A, startTs = 50n): { result: A | string; writes: Array<string> } {
    const txn = new MvccTxn(this.reader, startTs)
    try {
      const result = act(txn)
      this.write(txn.writes)
      return { result, writes: txn.writes.map(describeWrite) }
    } catch (error) {
      if (!(error instanceof KeyFailure)) throw error
      return { result: nameOfError(error.keyError), writes: [] }
    }
  }

  write(commands: MvccTxn["writes"]): void {
    const header = { regionId: 1, epoch: { confVer: 1, version: 1 }, peer: undefined, term: 0, deadlineMs: 0 }
    if (commands.length > 0) this.router.write({ header, commands }, () => {})
  }

  /** Stores a version. By default it is a put of "old" by a transaction that began at 5. */
  version(commitTs: bigint, part: Partial<WriteRecord> = {}, key = "a"): this {
    const { type = "put" } = part
    const startTs = type === "rollback" ? commitTs : 5n
    const record = { type, startTs, shortValue: type === "put" ? bytes("old") : undefined, ...part }
    this.run((txn) => txn.putWrite(keyNamed(key), commitTs, record))
    return this
  }

  lock(part: Partial<LockRecord> = {}, key = "a"): this {
    this.run((txn) => txn.putLock(keyNamed(key), lockWith(part)))
    return this
  }

  /** Adds the shared lock of a transaction to the key "a". */
  share(startTs: bigint): this {
    this.run((txn) => {
      const key = keyNamed("a")
      txn.storedLock(key)
      txn.share(key, lockWith({ type: "pessimistic", startTs, forUpdateTs: startTs }))
    }, startTs)
    return this
  }

  lockOf(key = "a"): LockRecord | undefined {
    return this.reader.lock(keyNamed(key))
  }
}

export const region = (): MvccRegion => new MvccRegion()
