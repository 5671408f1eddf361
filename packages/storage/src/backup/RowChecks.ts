/**
 * Compares the rows that a backup has read with the engine's digests, before the backup gets them. A write that the disk has lost
 * leaves older rows with valid checksums, so the read itself does not notice it. Only a check after the read vouches for the read.
 */
import type { RouterService } from "@reefkv/core"
import type { ColumnFamily, EngineError, EngineService, RaftLogService } from "@reefkv/engine"
import { verifyRows } from "@reefkv/engine/internal"
import { type KeyRange, type metapb, type RegionId, rangesOverlap } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"

/** A range in stored form, in which a read has looked for rows. It counts also if the read found none. */
export interface RowsRead {
  readonly cf: ColumnFamily
  readonly range: KeyRange
}

export interface RowChecksParts {
  readonly engine: Pick<EngineService, "digests">
  readonly raftLog?: Pick<RaftLogService, "mismatches"> | undefined
  readonly router: Pick<RouterService, "onDamage">
}

export class RowChecks {
  private readonly parts: RowChecksParts
  private readonly oneAtATime = Semaphore.makeUnsafe(1)
  /** The store reads its own records only when it starts, so one later check vouches for them. */
  private hasCheckedRecords = false

  constructor(parts: RowChecksParts) {
    this.parts = parts
  }

  /** False if neither the engine nor the Raft log can tell whether it has lost a write. */
  get canCheck(): boolean {
    return (this.parts.engine.digests ?? this.parts.raftLog?.mismatches) !== undefined
  }

  /** Without unreadable ranges: `verify` reads those again, so that a failed read does not fail a later backup. */
  private get mismatches(): ReadonlyArray<EngineError> {
    return this.parts.engine.digests?.mismatches().filter(({ isUnreadable }) => !isUnreadable) ?? []
  }

  /** A known mismatch in the store's own records or in the region's log. Any row of the region may then be outdated. */
  ofRecords(regionId: RegionId): EngineError | undefined {
    return (
      this.mismatches.find(({ cf }) => cf === "raft") ??
      this.parts.raftLog?.mismatches?.().find(({ groupId }) => groupId === regionId)
    )
  }

  /** Any known mismatch of the region. It reads no file. */
  ofRegion({ endKey, id, startKey }: metapb.Region): EngineError | undefined {
    const isInRegion = ({ range }: EngineError) =>
      range !== undefined && rangesOverlap(range.start, range.end, startKey, endKey)
    return this.ofRecords(id) ?? this.mismatches.find(isInRegion)
  }

  /**
   * Returns the first mismatch or unreadable range, or the error that has kept the engine from checking. All damage is reported to the store. A corrupt
   * value is only reported, because a read that needed it would have failed.
   */
  verify(regionId: RegionId, reads: ReadonlyArray<RowsRead>): Effect.Effect<EngineError | undefined> {
    const { engine, router } = this.parts
    const onFound = (error: EngineError): void => router.onDamage(error, regionId)
    const isMismatch = ({ key }: EngineError): boolean => key === undefined
    const checkRecords = Effect.gen({ self: this }, function* () {
      if (this.hasCheckedRecords) return
      const unreadable = (yield* verifyRows(engine, { families: ["raft"], onFound })).find((one) => one.isUnreadable)
      if (unreadable !== undefined) return yield* this.ofRecords(regionId) ?? unreadable
      this.hasCheckedRecords = true
    })
    return Effect.gen({ self: this }, function* () {
      if (!this.hasCheckedRecords) yield* this.oneAtATime.withPermit(checkRecords)
      for (const { cf, range } of reads) {
        const mismatch = (yield* verifyRows(engine, { families: [cf], range, onFound })).find(isMismatch)
        if (mismatch !== undefined) return this.ofRecords(regionId) ?? mismatch
      }
      return this.ofRecords(regionId)
    }).pipe(Effect.catch(Effect.succeed))
  }
}
