/**
 * Generates a region's snapshot outside the store's loop. The chunks are streamed while the data is scanned, so that
 * the region is never copied as a whole.
 *
 * Region, applied index, applied term and data are read from one engine snapshot. They are consistent, because the
 * store's loop writes them in one atomic batch.
 *
 * The rows are compared with their digests between the last data chunk and the end chunk. That is early enough, because
 * no release applies a snapshot without its end chunk.
 *
 * The sender, the receiver and the scheduler measure progress only by transferred bytes. So a slow scan sends partly
 * filled chunks, and a slow comparison sends empty data chunks, which every release accepts. Such a chunk is only sent
 * after a finished step of work, so a hung sender still times out.
 */

import type { EngineError, EngineService, ReadView } from "@reefkv/engine"
import { epochOf, formatRegion, type metapb, nextKey, type RegionId } from "@reefkv/wire"
import { Data, Effect, type Scope, Stream } from "effect"
import type { Snapshot } from "../../../raft/types.ts"
import { confStateOf } from "../../codec/confState.ts"
import type { DataFamily } from "../../contract/DataFamily.ts"
import type { StoreConfig } from "../../contract/StoreConfig.ts"
import { dataFamiliesOf } from "../../disk/dataFamilies.ts"
import { readLineage } from "../../disk/lineage.ts"
import { readEngine } from "../../disk/readEngine.ts"
import { readApplyState, readLastSource, readRegionState } from "../../disk/records.ts"
import { ChunkBuilder, emptyTotals, encodeEndChunk, encodeManifest, type Totals } from "./format.ts"
import { regionCheck } from "./verify.ts"

/**
 * This store has no complete data of the region: its peer was destroyed, is waiting for a snapshot, or has applied one
 * meanwhile.
 */
export class SnapshotGenerateError extends Data.TaggedError("SnapshotGenerateError")<{
  readonly regionId: number
  readonly message: string
}> {}

export interface GeneratedSnapshot {
  readonly region: metapb.Region
  /**
   * The snapshot for the Raft message, with the manifest as `data`. Its index can be higher than the index that Raft
   * asked for.
   */
  readonly snapshot: Snapshot
  /** The snapshot's chunks. The stream can be consumed once, while the scope is open. */
  readonly chunks: Stream.Stream<Uint8Array, EngineError | SnapshotGenerateError>
  /** Takes one element of `chunks`. Returns undefined after the last one, also when the scope is closed. */
  readonly nextChunk: Effect.Effect<Uint8Array | undefined, EngineError | SnapshotGenerateError>
  readonly estimatedBytes: number
  /** Totals of the chunks streamed so far. */
  readonly sent: Totals
}

/** Starts the timer of one chunk. The returned function is true once the chunk must be sent, even if it is not full. */
type StartChunk = () => () => boolean

export type GenerateLimits = Pick<StoreConfig, "snapshotChunkBytes" | "scanSliceEntries">

/**
 * Takes an engine snapshot of the region, and prepares its manifest and chunks. `wasCleared` must return true if the
 * region's rows may have been deleted since the snapshot was started. The snapshot then fails, because such a deletion
 * would hide a digest mismatch. `startChunk` is called when the work on a chunk begins. `regionBytes` is the size that
 * the leader has measured, which is used if the engine can only guess.
 */
export const generateSnapshot = Effect.fnUntraced(function* (
  engine: EngineService,
  regionId: RegionId,
  limits: GenerateLimits,
  wasCleared: (region: metapb.Region) => boolean = () => false,
  startChunk: StartChunk = () => () => false,
  regionBytes?: number
): Effect.fn.Return<GeneratedSnapshot, EngineError | SnapshotGenerateError, Scope.Scope> {
  const view = yield* engine.snapshot
  const state = yield* readEngine(() => readRegionState(view, regionId))
  const apply = yield* readEngine(() => readApplyState(view, regionId))
  if (state === undefined || state.kind !== "Normal" || apply === undefined) {
    return yield* new SnapshotGenerateError({
      regionId,
      message: `region ${regionId} is ${state?.kind ?? "unknown"} here and has no data to send`
    })
  }
  const { freeze, region } = state
  const lastSourceId = yield* readEngine(() => readLastSource(view, regionId))
  const lineage = yield* readEngine(() => readLineage(view, region, apply))
  const failIfCleared = () =>
    wasCleared(region)
      ? Effect.fail(
          new SnapshotGenerateError({ regionId, message: `region ${regionId} has changed during its snapshot` })
        )
      : Effect.void
  const families = dataFamiliesOf(engine)
  const verify =
    engine.digests &&
    Effect.tap(regionCheck(engine.digests, families, region), (isDone) => (isDone ? failIfCleared() : Effect.void))
  const scan = new ChunkScan(view, region, limits, families, verify, startChunk)
  const size = engine.approximateSize({ start: region.startKey, end: region.endKey })
  const estimatedBytes = size.isGuess === true ? (regionBytes ?? size.bytes) : size.bytes
  return {
    region,
    snapshot: {
      metadata: { index: apply.appliedIndex, term: apply.appliedTerm, confState: confStateOf(region) },
      data: encodeManifest({ region, estimatedBytes, freeze, lastSourceId, lineage })
    },
    chunks: Stream.unfold(scan, (self) =>
      Effect.map(self.next, (chunk) => (chunk === undefined ? undefined : ([chunk, self] as const)))
    ),
    nextChunk: scan.next,
    estimatedBytes,
    sent: scan.totals
  }
})

/** One step of comparing the rows with their digests. Returns true after the last step. */
type Verify = Effect.Effect<boolean, EngineError | SnapshotGenerateError>

/** Scans the data families of a region into chunks, and yields between slices. */
class ChunkScan {
  readonly totals: Totals
  private readonly families: ReadonlyArray<DataFamily>
  private readonly view: ReadView
  private readonly region: metapb.Region
  private readonly limits: GenerateLimits
  private readonly verify: Verify | undefined
  private readonly startChunk: StartChunk
  private family = 0
  private from: Uint8Array
  private seq = 0
  private ended = false

  constructor(
    view: ReadView,
    region: metapb.Region,
    limits: GenerateLimits,
    families: ReadonlyArray<DataFamily>,
    verify: Verify | undefined,
    startChunk: StartChunk
  ) {
    // Throws if the region has no epoch: the receiver would reject the snapshot.
    epochOf(region)
    this.families = families
    this.totals = emptyTotals(families)
    this.view = view
    this.region = region
    this.limits = limits
    this.verify = verify
    this.startChunk = startChunk
    this.from = region.startKey
  }

  /** The next chunk; the end chunk last, then undefined. */
  readonly next: Effect.Effect<Uint8Array | undefined, EngineError | SnapshotGenerateError> = Effect.gen(
    { self: this },
    function* () {
      if (this.ended) return undefined
      const isDue = this.startChunk()
      const builder = new ChunkBuilder(this.limits.snapshotChunkBytes)
      while (this.family < this.families.length && builder.bodyBytes < this.limits.snapshotChunkBytes) {
        yield* readEngine(() => this.slice(builder))
        yield* Effect.yieldNow
        if (isDue()) return builder.finish(this.seq++)
      }
      if (builder.bodyBytes > 0) return builder.finish(this.seq++)
      if (this.family < this.families.length)
        throw new Error(`${formatRegion(this.region)}: an empty chunk before the end`)
      while (this.verify !== undefined && !(yield* this.verify)) {
        if (isDue()) return builder.finish(this.seq++)
      }
      this.ended = true
      return encodeEndChunk(this.seq, this.totals)
    }
  )

  /** Reads one slice of the current family, or less if the chunk is full before. */
  private slice(builder: ChunkBuilder): void {
    const family = this.families[this.family]!
    const totals = this.totals[this.family]!
    const range = { start: this.from, end: this.region.endKey, limit: this.limits.scanSliceEntries }
    let visited = 0
    let last: Uint8Array | undefined
    this.view.scan(family, range, (key, value) => {
      builder.add(this.family, key, value)
      totals.entries += 1
      totals.bytes += key.length + value.length
      visited += 1
      last = key
      return builder.bodyBytes < this.limits.snapshotChunkBytes
    })
    const more = visited === this.limits.scanSliceEntries || builder.bodyBytes >= this.limits.snapshotChunkBytes
    if (more && last !== undefined) {
      this.from = nextKey(last)
    } else {
      this.family += 1
      this.from = this.region.startKey
    }
  }
}
