/**
 * The interface of an ordered key-value engine: bytes to bytes in column families, on one store.
 *
 * Reads are synchronous: the store loop and the readers share one thread, and a read never waits. Writes are Effects,
 * because a disk may stall or fail. An engine does not depend on Raft, regions or transactions. It must store keys and
 * values of the sizes in `engineLimits`. plain/PlainEngine.ts defines those limits, and a smaller interface from which
 * this one can be derived.
 */
import { Context, type Effect, type Scope } from "effect"
import type { ColumnFamily } from "./ColumnFamily.ts"
import type { EngineError } from "./EngineError.ts"
import type { VisitCursor } from "./RowCursor.ts"
import type { WriteBatch } from "./WriteBatch.ts"

/** `[start, end)`; an empty `end` is +∞. If `start` is not below a non-empty `end`, the range is empty; no error. */
export interface KeyRange {
  readonly start: Uint8Array
  readonly end: Uint8Array
}

export interface ScanOptions extends KeyRange {
  /** The maximum number of entries to visit; must be ≥ 0. */
  readonly limit: number
  /** From the last key below `end` down to `start`. */
  readonly reverse?: boolean
  /** Do not read the values: `visit` gets an empty array instead. */
  readonly keyOnly?: boolean
  /**
   * Promises that the range contains only versions of one key: rows whose keys differ in their last `versionBytes` and
   * nowhere else. No other keys of the family begin with their common prefix. An engine can keep such rows in memory.
   */
  readonly versions?: boolean
}
export const versionBytes = 8

/**
 * Called once per entry, in order; returning `false` stops the scan. The arrays stay valid after the call and must not be
 * changed. The visitor may read from the engine; writing during a scan of `latest` is a defect.
 */
export type Visit = (key: Uint8Array, value: Uint8Array) => boolean | undefined | void

/**
 * A durable engine throws "corrupt" instead of returning bytes that have changed on disk, and instead of reporting a
 * key with such damage as absent. For a corrupt value the error has `cf` and `key`, and every read of it throws until
 * the key is written again or deleted; see checksum.ts. A scan with `keyOnly` does not check values.
 *
 * A read does not always notice a write that the disk has lost or misplaced. SQLite then returns outdated rows with
 * valid checksums, or misses rows. Only a comparison with its `Digests` finds that.
 */
export interface ReadView {
  /** The value, or undefined when the key is absent. An empty value is a value. Throws EngineError. */
  get(cf: ColumnFamily, key: Uint8Array): Uint8Array | undefined
  /** Values for many keys of one column family, in the order of `keys`. Throws EngineError. */
  getMany(cf: ColumnFamily, keys: ReadonlyArray<Uint8Array>): Array<Uint8Array | undefined>
  /** Visits `[start, end)` in byte order (or its reverse), at most `limit` entries. Throws EngineError. */
  scan(cf: ColumnFamily, options: ScanOptions, visit: Visit): void
  /**
   * Visits the same rows as `scan`, and throws the same errors at the same rows, but allocates nothing per row. An
   * engine needs it only if its `scan` allocates. Callers use `scanWithCursor`, which works for every view.
   */
  readonly cursor?: (cf: ColumnFamily, options: ScanOptions, visit: VisitCursor) => void
  /**
   * Returns the result of `derive` for the first row of a key's versions (`ScanOptions.versions`), if the engine has
   * that row in memory. `key` is the common prefix of the versions. The result is cached with the row until the row
   * changes, even if a later call passes another `derive`. An undefined result is not cached. Throws what `derive`
   * throws.
   */
  readonly firstVersion?: (key: Uint8Array, derive: Derive) => Derived | undefined
  /**
   * The first row of each key's versions in the write family, or undefined for a key without versions. `keys` are the
   * common prefixes of the versions. An engine implements this only if it is faster than one scan per key. Throws
   * EngineError.
   */
  readonly firstVersions?: (keys: ReadonlyArray<Uint8Array>) => Array<VersionRow | undefined>
}

export interface VersionRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Computed from the first version of a key, and from values that do not change as long as this row exists. */
export interface Derived {
  /** Its size in memory, without the row. */
  readonly bytes: number
}
export type Derive = (versioned: Uint8Array, value: Uint8Array, view: ReadView) => Derived | undefined

/** Estimated size of a range in the data column families. Cheap; its precision depends on the engine. */
export interface RangeEstimate {
  readonly bytes: number
  readonly keys: number
}

/**
 * Skips about `count` entries at the start of a range without reading them. Returns the last key that it skipped, which
 * is in the range but may be deleted, and the estimated number of entries up to it. Undefined if the range has too few,
 * or if the estimate would be poor. Throws EngineError.
 */
export type Skip = (cf: ColumnFamily, range: KeyRange, count: number) => Skipped | undefined
export interface Skipped {
  readonly last: Uint8Array
  readonly keys: number
}

export interface EngineStats {
  readonly kind: string
  /** Bytes on disk (or in memory), all column families. */
  readonly sizeBytes: number
  /** Total and free bytes of the disk; undefined for an engine without one. */
  readonly capacityBytes: number | undefined
  readonly availableBytes: number | undefined
  readonly openSnapshots: number
  /**
   * The part of `sizeBytes` that the engine expects to return to the file system, and the part that new data can reuse
   * until then.
   */
  readonly reclaimableBytes?: number
  readonly reusableBytes?: number
  /** The bytes returned to the file system since the engine was opened. */
  readonly reclaimedBytes?: number
}

/**
 * The space for new data. Free space inside the files counts only while half of the reserve is free on the disk,
 * because journals cannot use space inside the files.
 */
export const roomOnDisk = ({ availableBytes, reusableBytes = 0 }: EngineStats, reserveBytes: number) =>
  availableBytes === undefined || availableBytes < reserveBytes / 2 ? availableBytes : availableBytes + reusableBytes

export interface VerifiedStep {
  /** The key at which the next step starts, or undefined if the range is finished. */
  readonly next: Uint8Array | undefined
  /**
   * Errors with the reason "corrupt" and with `cf`. One with `range` is a mismatch: rows in that range may be missing, outdated, or
   * back after their deletion, and reads do not notice. Its range can reach beyond the one that was asked for. One with `key` is a
   * corrupt value, which also fails every read of it. One with `range` and `isUnreadable` names rows that could not be compared.
   */
  readonly found: ReadonlyArray<EngineError>
}

/**
 * An engine's record of what its files should contain. Row checksums cannot reveal a write that the disk has lost, because the older
 * rows that remain have valid checksums. So the engine keeps a running digest for each small range of keys, and compares on request.
 */
export interface Digests {
  /**
   * Compares the first rows of `range` in the files with their digests. A step reads a bounded amount of data, so that it
   * does not hold up the calling thread. It fails only if it cannot tell, for example after an I/O error.
   *
   * Overwriting or deleting single keys does not hide a mismatch. So a check that starts *after* a read and finds nothing also
   * vouches for that read. Only a range delete clears a mismatch, for the keys that it covers.
   */
  readonly verify: (cf: ColumnFamily, range: KeyRange) => Effect.Effect<VerifiedStep, EngineError>
  /**
   * The mismatches that the engine has found since it was opened, without the parts that range deletes have cleared. Reads no
   * file. It also lists unreadable ranges (`isUnreadable`). Those are never stored, keep their digests, and leave the list when
   * `verify` has compared them.
   */
  readonly mismatches: () => ReadonlyArray<EngineError>
  /**
   * Names the keys at which the engine should start a new digest in the data families, so that a mismatch stays within
   * one region. The engine calls `keys` when it writes to its files. The keys must be ascending.
   */
  readonly setBoundaries: (keys: () => ReadonlyArray<Uint8Array>) => void
}

export interface EngineService {
  /** "sqlite", "memory", …: the name in the configuration and in the marker file of a data directory. */
  readonly kind: string
  /** The engine has `rawFamilies` besides `columnFamilies`. A store of API version dual needs them. */
  readonly hasRawFamilies?: boolean | undefined
  /**
   * The current state, for point reads without the cost of a snapshot. Consistent only until the next `yield*`: after that
   * it may contain later writes.
   */
  readonly latest: ReadView
  /**
   * An immutable view of all column families at this moment, without later writes. Released with the scope; after that it
   * throws EngineError "closed".
   */
  readonly snapshot: Effect.Effect<ReadView, EngineError, Scope.Scope>
  /**
   * Applies the batch atomically over all column families. It is visible on return, and batches are applied in the order of
   * the calls. With `sync`, this and every earlier write are durable on return. Without `sync` a crash may lose the last
   * writes: each is lost as a whole, and only together with all later ones.
   *
   * A batch can be written once; a second write is a defect. The engine may keep the arrays of the batch: do not change them.
   */
  write(batch: WriteBatch, options: { readonly sync: boolean }): Effect.Effect<void, EngineError>
  /** Makes every earlier write durable, also while another sync for the same writes is under way. */
  readonly sync: Effect.Effect<void, EngineError>
  /**
   * For an engine that writes a file at each sync: true while that file would be small. Callers that can wait, such as log
   * compaction, then sync later.
   */
  readonly prefersLaterSync?: () => boolean
  /**
   * For an engine that reclaims disk space. Reclaiming must leave this much free, and speeds up when little more than
   * this is free.
   */
  readonly setReserve?: (bytes: number) => void
  /**
   * For an engine with a data file: returns its path if something else has deleted, moved or replaced that file. Only
   * the engine can tell, because it replaces the file itself when it reclaims disk space.
   */
  readonly lostFile?: () => string | undefined
  /**
   * For an engine whose damaged pages can lose rows without failing a read. Fails with "corrupt" if there is such a
   * page. A backup runs this check first.
   */
  readonly checkPages?: Effect.Effect<void, EngineError>
  /**
   * For an engine that also checks its pages in its background work. Calls `listener` when such a check fails, and at
   * once if one has failed already. The listener must repeat `checkPages`, and report the damage if it keeps failing.
   */
  readonly onFailedPageCheck?: (listener: () => void) => void
  /** For an engine that can tell whether its files still have what it wrote. The store then checks that by itself. */
  readonly digests?: Digests
  /**
   * For an engine that refuses all writes after its background work has found corrupt data. The engine calls `survives`
   * first, and continues if that returns true. Without `canFlush` it keeps all further writes in its journal and in
   * memory, so the store must limit them.
   */
  readonly onDamage?: (survives: (error: EngineError, state: { readonly canFlush: boolean }) => boolean) => void
  /**
   * For an engine that refuses all writes until its next start after a read has failed on one of its own threads. Calls
   * `listener` once, so that a store which does not write learns of it too.
   */
  readonly onFatalRead?: (listener: (error: EngineError) => void) => void
  /** Works on the latest state. An engine implements this only if it is much faster than a scan. */
  readonly skip?: Skip
  approximateSize(range: KeyRange): RangeEstimate
  /**
   * At most `maxKeys` keys that split the range into pieces of about `pieceBytes`, counted over the data column
   * families. The keys are ascending, strictly inside the range, and exist in one of the families. Empty if the range is
   * too small. Estimated from samples or an index, without a full scan.
   */
  splitKeys(range: KeyRange, pieceBytes: number, maxKeys: number): Array<Uint8Array>
  /**
   * Writes a complete copy, which can be opened, into the new directory `path`; fails if `path` exists. A store does not call it, so
   * an engine may always fail.
   */
  checkpoint(path: string): Effect.Effect<void, EngineError>
  readonly stats: () => EngineStats
}

/** The layer's scope closes the engine. After that every call throws or fails with reason "closed". */
export class Engine extends Context.Service<Engine, EngineService>()("@reefkv/engine/Engine") {}
