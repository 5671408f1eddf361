/**
 * Keeps a slow transfer from holding its engine snapshot, which prevents SQLite from restarting its write-ahead log and
 * RocksDB from deleting files. The remaining chunks are copied to the `raft` column family at the speed of the disk,
 * and the engine snapshot is released. The transfer continues meanwhile.
 *
 * The copy also enlarges the write-ahead log, and on a store with few writes it costs far more than it saves. So a
 * large snapshot is copied only when the engine's files have grown by its size since the transfer began, when the disk
 * may soon have no room for the copy, or after `unspooledMsMax`.
 *
 * The chunks are stored under the staging keys of a region id that is never allocated. Every release deletes such keys when it
 * starts, so a crash leaves nothing behind.
 */
import {
  type EngineError,
  type EngineService,
  type EngineStats,
  reserveOf,
  roomOnDisk,
  WriteBatch
} from "@reefkv/engine"
import type { RegionId } from "@reefkv/wire"
import { Effect, Semaphore, Stream } from "effect"
import { readEngine } from "../../disk/readEngine.ts"
import { stagedChunkKey } from "../../disk/records.ts"
import type { GeneratedSnapshot, SnapshotGenerateError } from "./generate.ts"
import { bulkWrite, dropStaged } from "./stage.ts"
import { SnapshotAbandoned, slowTransferMs } from "./Transfer.ts"

/** Spools use the region ids from this one upwards. */
export const firstSpoolId = 9_000_000_000_000_000
/** After this time a transfer is spooled, or abandoned if the disk has no room for the spool. */
export const unspooledMsMax = 5 * 60_000
/** A spooled byte can be on the disk twice: in the write-ahead log and in the data file. */
const copies = 2
/** A snapshot of at most this size is copied as soon as the transfer is slow. It fits into a memtable. */
export const cheapSpoolBytes = 4 * 1024 * 1024
/** The interval at which a slow transfer looks at the disk. */
const checkIntervalMs = 1_000

export type SpoolError = EngineError | SnapshotGenerateError | SnapshotAbandoned

export interface SpoolOptions {
  /** The pseudo region id under which the chunks are stored. It must be unique among the store's running transfers. */
  readonly id: RegionId
  readonly diskReserveBytes: number
  /** Releases the engine snapshot. */
  readonly release: Effect.Effect<void>
}

export class Spool {
  private readonly engine: EngineService
  private readonly source: Pick<GeneratedSnapshot, "nextChunk" | "estimatedBytes">
  private readonly options: SpoolOptions
  /** Held from the scan of a chunk until it is spooled or returned, which keeps the chunks in order. */
  private readonly scanning = Semaphore.makeUnsafe(1)
  private scannedBytes = 0
  private written = 0
  private read = 0

  constructor(engine: EngineService, source: Spool["source"], options: SpoolOptions) {
    this.engine = engine
    this.source = source
    this.options = options
  }

  /** All chunks in order. Can be consumed once. */
  get chunks(): Stream.Stream<Uint8Array, SpoolError> {
    const spooledOr = (otherwise: Effect.Effect<Uint8Array | undefined, SpoolError>) =>
      Effect.suspend(() => (this.read < this.written ? this.readSpooled() : otherwise))
    // Check the spool again after taking the permit, because a chunk may have been spooled meanwhile.
    const next = spooledOr(this.scanning.withPermit(spooledOr(this.scan())))
    return Stream.unfold(undefined, () => Effect.map(next, (chunk) => chunk && ([chunk, undefined] as const)))
  }

  /**
   * Copies the remaining chunks to the spool once the transfer is slow and the copy is worth its cost, and then
   * releases the engine snapshot. Runs concurrently with the transfer.
   */
  readonly fill: Effect.Effect<void, SpoolError> = Effect.gen({ self: this }, function* () {
    const readStats = readEngine(() => this.engine.stats())
    const startBytes = (yield* readStats).sizeBytes
    let isWanted = false
    for (let waitedMs = slowTransferMs; waitedMs <= unspooledMsMax; waitedMs += checkIntervalMs) {
      yield* Effect.sleep(waitedMs === slowTransferMs ? slowTransferMs : checkIntervalMs)
      isWanted ||= waitedMs === unspooledMsMax || this.isWorthCopying(yield* readStats, startBytes)
      while (isWanted && this.hasRoom(yield* readStats, copies)) {
        if (!(yield* this.scanning.withPermit(this.spoolOne))) return yield* this.options.release
        yield* Effect.yieldNow
      }
    }
    return yield* new SnapshotAbandoned({
      message: `the transfer needs more than ${unspooledMsMax / 1000} s, and the sender's disk has no room for a copy of the snapshot`
    })
  })

  /** Deletes the spooled chunks. If that fails, the next start of the store deletes them. */
  readonly drop: Effect.Effect<void> = Effect.suspend(() =>
    this.written === 0 ? Effect.void : Effect.ignore(dropStaged(this.engine, this.options.id))
  )

  private scan(): Effect.Effect<Uint8Array | undefined, SpoolError> {
    return Effect.map(this.source.nextChunk, (chunk) => {
      this.scannedBytes += chunk?.length ?? 0
      return chunk
    })
  }

  /** Returns false after the last chunk. */
  private readonly spoolOne: Effect.Effect<boolean, SpoolError> = Effect.gen({ self: this }, function* () {
    const chunk = yield* this.scan()
    if (chunk === undefined) return false
    const batch = new WriteBatch().put("raft", stagedChunkKey(this.options.id, this.written), chunk)
    // Uninterruptible, so that `drop` knows of every chunk that was written.
    yield* Effect.uninterruptible(Effect.map(this.engine.write(batch, bulkWrite), () => this.written++))
    return true
  })

  /**
   * Reads the next spooled chunk. A failure is not reported as an EngineError, because damage to the spool says nothing
   * about the region.
   */
  private readSpooled(): Effect.Effect<Uint8Array, SnapshotAbandoned> {
    const key = stagedChunkKey(this.options.id, this.read++)
    const unreadable = (why: string) => new SnapshotAbandoned({ message: `a spooled chunk cannot be read: ${why}` })
    return readEngine(() => this.engine.latest.get("raft", key)).pipe(
      Effect.mapError(({ message }) => unreadable(message)),
      Effect.flatMap((chunk) =>
        chunk === undefined ? Effect.fail(unreadable("it is missing")) : Effect.succeed(chunk)
      )
    )
  }

  private get restBytes(): number {
    return Math.max(0, this.source.estimatedBytes - this.scannedBytes)
  }

  private isWorthCopying(stats: EngineStats, startBytes: number): boolean {
    const grownBytes = stats.sizeBytes - startBytes
    // Compare the whole snapshot. `restBytes` is 0 long before the end if the estimate is too low, as it often is.
    const wholeBytes = Math.max(this.source.estimatedBytes, this.scannedBytes)
    return wholeBytes <= Math.max(cheapSpoolBytes, grownBytes) || !this.hasRoom(stats, 2 * copies)
  }

  /** True if the rest of the snapshot fits on the disk `times` times without using the reserve. */
  private hasRoom(stats: EngineStats, times: number): boolean {
    const reserveBytes = reserveOf(stats, this.options.diskReserveBytes)
    return (roomOnDisk(stats, reserveBytes) ?? Number.POSITIVE_INFINITY) >= reserveBytes + times * this.restBytes
  }
}
