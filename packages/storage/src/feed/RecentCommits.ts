/**
 * Remembers the keys of the newest commits that this store has applied, so that a continuous backup can continue when a
 * region's only copy has a digest mismatch. The backup's writer registers again after each restart and each split, and
 * needs the commits since its position. A scan of damaged rows can miss commits, but the scan is known to be complete
 * if it has found exactly the commits that are remembered here.
 *
 * That also requires proof that no commit from before the store's start is later than the writer's position. So each
 * batch with commits also stores the highest commit timestamp, in the record `store/newest-commit`. Releases up to 0.6
 * do not update that record, but the scan then finds their commits.
 */
import type { RegionChange, RegionObserver, WriteCommand, WriteObserver } from "@reefkv/core"
import type { EngineService, WriteBatch } from "@reefkv/engine"
import { hashOf, isCorruption } from "@reefkv/engine"
import {
  type KeyRange,
  keyInRange,
  mapKey,
  metapb,
  physicalMsOf,
  type RegionId,
  type StoreId,
  TIMESTAMP_BYTES,
  timestampOf
} from "@reefkv/wire"
import { haveSameTimestamp } from "../mvcc/MvccKey.ts"
import { isStoredChange } from "../mvcc/WriteRecord.ts"

/**
 * The size of a chunk, which holds about 25,000 keys of typical length. The store keeps the current chunk and the
 * previous one.
 */
export const chunkBytes = 1_048_576
const lengthBytes = 4
const recordKey = new TextEncoder().encode("store/newest-commit")

/** This file also runs in the simulated cluster in a browser, which has no Buffer. */
const dataViewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length)

/** A count and an order-independent hash of versioned keys, for comparing two sets of commits. */
export class CommitTally {
  private count = 0
  private sum = 0

  add(versioned: Uint8Array): void {
    this.count++
    this.sum = (this.sum + hashOf(versioned, versioned.length)) | 0
  }

  equals({ count, sum }: CommitTally): boolean {
    return count === this.count && sum === this.sum
  }
}

/** An append-only buffer of versioned keys, each preceded by its length. */
interface Chunk {
  readonly bytes: Uint8Array
  used: number
  newestTs: bigint
}

/** Tallies the commits in a range after a timestamp. Returns undefined if the store does not remember all of them. */
export type CommitsSince = (sinceTs: bigint, range: KeyRange) => CommitTally | undefined

/** Reads the record. A corrupt record counts as missing. Throws EngineError. */
export const readNewestCommit = (engine: EngineService): bigint | undefined => {
  try {
    const record = engine.latest.get("raft", recordKey)
    return record?.length === TIMESTAMP_BYTES ? dataViewOf(record).getBigUint64(0) : undefined
  } catch (error) {
    if (isCorruption(error)) return undefined
    throw error
  }
}

/**
 * Copies the timestamp of a versioned key into `record`, in big-endian form. The key stores it with all bits inverted.
 */
const fillRecord = (record: Uint8Array, versioned: Uint8Array): void => {
  const start = versioned.length - TIMESTAMP_BYTES
  for (let at = 0; at < TIMESTAMP_BYTES; at++) record[at] = ~versioned[start + at]!
}

export class RecentCommits implements RegionObserver, WriteObserver {
  private readonly storeId: StoreId
  private filling: Chunk | undefined
  private full: Chunk | undefined
  /**
   * The chunks contain every commit after this timestamp. If the store cannot know such a timestamp, it is undefined
   * until the next commit.
   */
  private floorTs: bigint | undefined
  private newestTs: bigint
  /** The last batch with commits, and the value of its record. */
  private batch: WriteBatch | undefined
  private record = new Uint8Array(0)

  constructor(engine: EngineService, storeId: StoreId) {
    this.storeId = storeId
    this.floorTs = readNewestCommit(engine)
    this.newestTs = this.floorTs ?? 0n
  }

  /**
   * Returns true if there is certainly no commit after `sinceTs`. That also requires `sinceTs` to be after
   * `startLimitMs`, because a restore adds commits without updating the stored record.
   */
  hasNoneSince(sinceTs: bigint, startLimitMs = Number.POSITIVE_INFINITY): boolean {
    return physicalMsOf(sinceTs) > startLimitMs && sinceTs >= this.newestTs
  }

  /** Returns a function that tallies the commits known at this moment. Later commits do not affect it. */
  capture(): CommitsSince {
    const { floorTs } = this
    const chunks = [this.full, this.filling].flatMap((chunk) => (chunk ? [chunk.bytes.subarray(0, chunk.used)] : []))
    return (sinceTs, { end, start }) => {
      if (floorTs === undefined || sinceTs < floorTs) return undefined
      const tally = new CommitTally()
      // Skip duplicates. A commit record is written a second time if another transaction is rolled back at its
      // timestamp.
      const seen = new Set<string>()
      for (const bytes of chunks) {
        const view = dataViewOf(bytes)
        for (let at = 0; at < bytes.length;) {
          const key = bytes.subarray(at + lengthBytes, at + lengthBytes + view.getUint32(at, true))
          at += lengthBytes + key.length
          if (timestampOf(key) <= sinceTs || !keyInRange(key, start, end) || seen.has(mapKey(key))) continue
          seen.add(mapKey(key))
          tally.add(key)
        }
      }
      return tally
    }
  }

  readonly onApply = (_: RegionId, writes: ReadonlyArray<WriteCommand>, batch?: WriteBatch): void => {
    let newest: Uint8Array | undefined
    let previous: Uint8Array | undefined
    for (let at = 0; at < writes.length; at++) {
      const write = writes[at]!
      if (write.type !== "put" || write.cf !== "write") continue
      const { key } = write
      if (key.length <= TIMESTAMP_BYTES || !isStoredChange(write.value)) continue
      const { filling } = this
      const chunk = this.add(key)
      // Decode the timestamp only once for consecutive keys of the same commit.
      if (chunk === filling && previous !== undefined && haveSameTimestamp(previous, key)) continue
      previous = key
      const ts = timestampOf(key)
      if (ts > chunk.newestTs) chunk.newestTs = ts
      if (ts <= this.newestTs) continue
      this.newestTs = ts
      newest = key
    }
    if (newest === undefined) return
    this.floorTs ??= this.newestTs
    if (batch === undefined) return
    // Add only one put to each batch, because a memtable keeps every put. Its value is updated in place until the batch
    // is written.
    if (batch !== this.batch) {
      this.batch = batch
      this.record = new Uint8Array(TIMESTAMP_BYTES)
      batch.put("raft", recordKey, this.record)
    }
    fillRecord(this.record, newest)
  }

  readonly onWritten = (): void => {}

  /**
   * Resets `floorTs` if a Raft snapshot may have brought commits that this store has not applied itself. A newly
   * created replica can only have received a snapshot if its region has another voter.
   */
  readonly onChange = (change: RegionChange): void => {
    if (change.type !== "created" && change.type !== "replaced") return
    const isOtherVoter = ({ role, storeId }: metapb.Peer) =>
      storeId !== this.storeId && role !== metapb.PeerRole.Learner
    if (change.type === "replaced" || change.region.peers.some(isOtherVoter)) this.floorTs = undefined
  }

  private add(key: Uint8Array): Chunk {
    const { length } = key
    const size = lengthBytes + length
    const { filling } = this
    const chunk = filling !== undefined && filling.used + size <= chunkBytes ? filling : this.beginChunk(size)
    const { bytes, used } = chunk
    for (let at = 0; at < lengthBytes; at++) bytes[used + at] = length >>> (8 * at)
    bytes.set(key, used + lengthBytes)
    chunk.used += size
    return chunk
  }

  private beginChunk(bytesMin: number): Chunk {
    const chunk = { bytes: new Uint8Array(Math.max(chunkBytes, bytesMin)), used: 0, newestTs: 0n }
    const dropped = this.full
    if (dropped !== undefined && this.floorTs !== undefined && dropped.newestTs > this.floorTs)
      this.floorTs = dropped.newestTs
    this.full = this.filling
    this.filling = chunk
    return chunk
  }
}
