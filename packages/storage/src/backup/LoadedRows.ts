/** Turns the keys of a backup into the rows that a store of API version V2 would have for them in its default keyspace. */
import {
  appendTimestamp,
  EMPTY,
  encodeMemcomparable,
  encodeRawValue,
  type Item,
  KEYSPACE_ID_DEFAULT,
  keyspacePrefix,
  keyText
} from "@reefkv/wire"
import { defaultStorageConfig } from "../command/StorageConfig.ts"
import { checkKeySize, checkValue } from "../command/sizeLimits.ts"
import { shortValueMaxBytes, wideValueMaxBytes } from "../mvcc/LockRecord.ts"
import { encodeWrite } from "../mvcc/WriteRecord.ts"

interface Family {
  put(key: Uint8Array, value: Uint8Array): void
  delete(key: Uint8Array): void
}
type Families = Readonly<Record<"default" | "write", Family>>

const config = { ...defaultStorageConfig, apiVersion: "V2" } as const
const rawPrefix = keyspacePrefix("raw", KEYSPACE_ID_DEFAULT)
const txnPrefix = keyspacePrefix("txn", KEYSPACE_ID_DEFAULT)
/**
 * The size of the shared buffers from which rows are allocated. Separate small arrays would be slower, because a native
 * call first copies each of them into its own ArrayBuffer.
 */
const blockBytes = 256 * 1024

/**
 * Encodes a backup's items as rows. All transactional keys get the same start and commit timestamps, so a later value
 * of a key overwrites its rows and leaves no old version. The target is an embedded database, which always has wide
 * values.
 */
export class LoadedRows {
  private readonly startSuffix: Uint8Array
  private readonly commitSuffix: Uint8Array
  private readonly longRecord: Uint8Array
  /** The write record of an empty inline value, used as a template. Its last byte is the length of the value. */
  private readonly shortRecord: Uint8Array
  /** The same for a wide value, whose length has two bytes. */
  private readonly wideRecord: Uint8Array
  private block = new ArrayBuffer(0)
  private used = 0

  constructor(commitTs: bigint) {
    const startTs = commitTs - 1n
    this.startSuffix = appendTimestamp(EMPTY, startTs)
    this.commitSuffix = appendTimestamp(EMPTY, commitTs)
    this.longRecord = encodeWrite({ type: "put", startTs })
    this.shortRecord = encodeWrite({ type: "put", startTs, shortValue: EMPTY })
    const wide = encodeWrite({ type: "put", startTs, shortValue: new Uint8Array(wideValueMaxBytes) })
    this.wideRecord = wide.slice(0, -wideValueMaxBytes)
  }

  /**
   * Writes the rows of a transactional key. `mayExist` must be true if rows with an earlier value of the key may have
   * been written.
   */
  txn(families: Families, item: Item, mayExist: boolean): void {
    const { value } = item
    const stored = this.storedKey(txnPrefix, item)
    const writeKey = this.joined(stored, this.commitSuffix)
    if (value !== undefined && value.length > wideValueMaxBytes) {
      families.default.put(this.joined(stored, this.startSuffix), value)
      families.write.put(writeKey, this.longRecord)
      return
    }
    if (mayExist) families.default.delete(this.joined(stored, this.startSuffix))
    if (value === undefined) families.write.delete(writeKey)
    else {
      const head = value.length > shortValueMaxBytes ? this.wideRecord : this.shortRecord
      const record = this.joined(head, value)
      if (head === this.wideRecord) record[head.length - 2] = value.length >> 8
      record[head.length - 1] = value.length & 0xff
      families.write.put(writeKey, record)
    }
  }

  raw(families: Families, item: Item): void {
    const key = this.storedKey(rawPrefix, item)
    if (item.value === undefined) families.default.delete(key)
    else families.default.put(key, encodeRawValue("V2", item.value, item.expiresAt))
  }

  /**
   * Returns the item's key in stored form. Throws if the item exceeds this store's size limits, which can be lower than
   * those of the cluster that was backed up.
   */
  private storedKey(prefix: Uint8Array, { key, value = EMPTY }: Item): Uint8Array {
    const full = this.joined(prefix, key)
    const refusal = checkKeySize(config, full) ?? checkValue(config, value)
    if (refusal !== undefined) throw new Error(`${keyText(key)}: ${refusal}`)
    return encodeMemcomparable(full)
  }

  private joined(first: Uint8Array, second: Uint8Array): Uint8Array {
    const length = first.length + second.length
    if (this.used + length > this.block.byteLength) {
      this.block = new ArrayBuffer(Math.max(blockBytes, length))
      this.used = 0
    }
    const bytes = new Uint8Array(this.block, this.used, length)
    this.used += length
    bytes.set(first)
    bytes.set(second, first.length)
    return bytes
  }
}
