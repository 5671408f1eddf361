/**
 * Verifies the rows that a backup has read against the engine's digests, before they are sent. If the disk has lost a
 * write, a read of the SQLite engine fails, but another engine may return the older rows. The check must come after the
 * read to prove that the read was correct.
 */
import type { RouterService } from "@reefkv/core"
import type { ColumnFamily, EngineError, EngineService, RaftLogService } from "@reefkv/engine"
import { verifyRows } from "@reefkv/engine"
import { type KeyRange, type metapb, type RegionId, rangesOverlap } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"

/** A range, in stored form, that a read has searched. It must be verified even if the read found no rows. */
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
  /**
   * True once the store's own records (the `raft` column family) are verified. One check is enough, because the store
   * reads them only at its start.
   */
  private hasCheckedRecords = false

  constructor(parts: RowChecksParts) {
    this.parts = parts
  }

  /** True if the engine or the Raft log can detect a lost write. */
  get canCheck(): boolean {
    return (this.parts.engine.digests ?? this.parts.raftLog?.mismatches) !== undefined
  }

  /**
   * The known digest mismatches. Unreadable ranges are left out, because `verify` reads them again, so that one failed
   * read does not fail later backups.
   */
  private get mismatches(): ReadonlyArray<EngineError> {
    return this.parts.engine.digests?.mismatches().filter(({ isUnreadable }) => !isUnreadable) ?? []
  }

  /**
   * Returns a known mismatch in the store's own records or in the region's Raft log. After such a mismatch, any row of
   * the region may be outdated.
   */
  ofRecords(regionId: RegionId): EngineError | undefined {
    return (
      this.mismatches.find(({ cf }) => cf === "raft") ??
      this.parts.raftLog?.mismatches?.().find(({ groupId }) => groupId === regionId)
    )
  }

  /** Returns any known mismatch that affects the region, without reading a file. */
  ofRegion({ endKey, id, startKey }: metapb.Region): EngineError | undefined {
    const isInRegion = ({ range }: EngineError) =>
      range !== undefined && rangesOverlap(range.start, range.end, startKey, endKey)
    return this.ofRecords(id) ?? this.mismatches.find(isInRegion)
  }

  /**
   * Verifies the digests of the ranges. Returns the first mismatch or unreadable range, or the error that prevented the
   * check. All damage is reported to the store. A corrupt value is reported but not returned, because a read that
   * needed that value would have failed.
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
