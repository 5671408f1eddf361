/** Takes a new registration up to INITIALIZED: checks the region and its history, and sends the earlier changes. */
import type { RouterService } from "@reefkv/core"
import { toErrorpb } from "@reefkv/core"
import type { EngineService, ReadView } from "@reefkv/engine"
import {
  cdcpb,
  compareBytes,
  compareEnds,
  epochOf,
  type errorpb,
  type metapb,
  type RegionId,
  regionError
} from "@reefkv/wire"
import { Effect, Option, Semaphore } from "effect"
import type { RowChecks } from "../backup/RowChecks.ts"
import { answerToFailure, readFailure } from "../region/readFailure.ts"
import { type Fork, snapshotNow } from "../region/SlicedReads.ts"
import type { StorageConfig } from "../StorageConfig.ts"
import { ChangeScan } from "./ChangeScan.ts"
import type { DeletedRanges } from "./DeletedRanges.ts"
import type { FeedResolver } from "./FeedResolver.ts"
import { feedErrorOf, isOver, type Registration } from "./FeedStream.ts"
import type { CommitsSince, CommitTally, RecentCommits } from "./RecentCommits.ts"

/** Scans at the same time. Each has an engine snapshot. */
const scansMax = 8
/** A scan whose client has no room for so long gives its snapshot back. */
const scanPatienceMs = 5_000

export interface InitialScansParts {
  readonly config: StorageConfig
  readonly router: RouterService
  readonly engine: EngineService
  readonly rowChecks: RowChecks
  readonly fork: Fork
  /** See `CommitTimestamps.ledAt`. */
  readonly ledAt: (regionId: RegionId, ts: bigint) => boolean
  readonly deletedRanges: DeletedRanges
  readonly recentCommits: RecentCommits | undefined
  readonly resolver: FeedResolver
  /** Passes the region's later writes to the registration. */
  readonly observe: (registration: Registration, region: metapb.Region) => void
  readonly end: (registration: Registration, error: () => cdcpb.Error) => void
}

interface Attached {
  readonly view: ReadView
  readonly region: metapb.Region
  /** The commits that the view should have. */
  readonly commitsSince: CommitsSince | undefined
  /** The region has provably kept all positions that the client has returned. */
  readonly isKept: boolean
}

export class InitialScans {
  private readonly parts: InitialScansParts
  private readonly scans = Semaphore.makeUnsafe(scansMax)
  /** How to close the snapshots of the scans that are under way. */
  private readonly snapshots = new Map<Registration, Effect.Effect<void>>()

  constructor(parts: InitialScansParts) {
    this.parts = parts
  }

  start(registration: Registration, regionEpoch: metapb.RegionEpoch | undefined): void {
    const { regionId } = registration
    const closeSnapshot = Effect.suspend(() => {
      const snapshot = this.snapshots.get(registration)
      this.snapshots.delete(registration)
      return snapshot ?? Effect.void
    })
    const scan = Effect.suspend(() => {
      this.snapshots.set(registration, Effect.void)
      return Effect.ensuring(this.scan(registration, regionEpoch), closeSnapshot)
    })
    this.parts.fork(
      Effect.map(this.scans.withPermits(1)(scan), (error) => {
        if (error !== undefined) this.parts.end(registration, () => feedErrorOf(regionId, error))
      })
    )
  }

  /** Sends what has changed since the client's timestamp. Returns the error that ends the registration. */
  private readonly scan = Effect.fnUntraced(
    { self: this },
    function* (
      registration: Registration,
      epoch: metapb.RegionEpoch | undefined
    ): Effect.fn.Return<errorpb.Error | undefined> {
      const { config, router } = this.parts
      const { form, range, regionId, sinceTs, stream } = registration
      if (registration.phase === "over") return undefined
      const header = { regionId, epoch: epoch ?? { confVer: 0, version: 0 }, peer: undefined, term: 0, deadlineMs: 0 }
      const checked = yield* router.readEffect({ header, keys: [], replicaRead: false }, () => undefined)
      if (checked !== undefined) return toErrorpb(checked)
      // After that read, this store has applied every deletion that was answered. Later ones end the registration.
      const history = registration.wantsRangeDeletions ? this.parts.deletedRanges.since(sinceTs, range) : "intact"
      if (history !== "intact") {
        const error = history === "deleted" ? { rangeDeleted: { regionId } } : { congested: { regionId } }
        this.parts.end(registration, () => cdcpb.Error.create(error))
        return undefined
      }
      const attached = yield* Effect.callback<Attached | errorpb.Error>((resume) => {
        const isAccepted = router.betweenPasses(() => resume(Effect.succeed(this.attach(registration))))
        if (!isAccepted) resume(Effect.succeed(regionError.serverIsBusy("the store's loop has too much to do")))
      })
      if (!("view" in attached)) return attached
      const { region, view } = attached
      const clipped = {
        start: compareBytes(range.start, region.startKey) < 0 ? region.startKey : range.start,
        end: compareEnds(range.end, region.endKey) > 0 ? region.endKey : range.end
      }
      const hasNoCommits = stream.isOnDemand && this.parts.recentCommits?.hasNoneSince(sinceTs, config.startLimitMs)
      const scan = new ChangeScan(clipped, sinceTs, form, hasNoCommits)
      while (!scan.over) {
        yield* Effect.yieldNow
        const hasRoom = yield* Effect.timeoutOption(
          Effect.callback<void>((resume) => stream.onRoom(() => resume(Effect.void))),
          scanPatienceMs
        )
        if (isOver(registration)) return undefined
        if (Option.isNone(hasRoom)) return regionError.serverIsBusy("the client does not read its events")
        const failure = readFailure(router, regionId, () =>
          stream.rows(registration, scan.step(view, config.scanSliceEntries))
        )
        if (failure !== undefined) return failure
      }
      // Backups and SQL copies read on demand. They use no row before the next resolved timestamp.
      if (stream.isOnDemand && this.parts.rowChecks.canCheck) {
        const failure = yield* this.checkScan(regionId, scan, () => attached.commitsSince?.(sinceTs, clipped))
        if (failure !== undefined) return failure
      }
      if (isOver(registration)) return undefined
      stream.initialized(registration, attached.isKept)
      this.parts.resolver.soon(regionId)
      this.parts.resolver.startIdling()
      return undefined
    }
  )

  /** Returns an error if the scan may have missed a commit because of a mismatch. */
  private checkScan(
    regionId: RegionId,
    scan: ChangeScan,
    expected: () => CommitTally | undefined
  ): Effect.Effect<errorpb.Error | undefined> {
    const { router, rowChecks } = this.parts
    return Effect.map(rowChecks.verify(regionId, scan.rowsRead()), (error) => {
      if (error === undefined) return undefined
      const isOfRows = error.range !== undefined && error.cf !== "raft"
      if (isOfRows && router.isOnlyCopy?.(regionId) && expected()?.equals(scan.found)) return undefined
      return answerToFailure(router, regionId, error)
    })
  }

  /** From now on the registration gets the region's writes. The snapshot has all before them. */
  private attach(registration: Registration): Attached | errorpb.Error {
    const { regionId, seen, sinceTs, version } = registration
    const status = this.parts.router.region(regionId)
    if (status === undefined) return regionError.regionNotFound(regionId)
    if (status.role !== "leader") return regionError.notLeader(regionId)
    if (epochOf(status.region).version !== version) return regionError.epochNotMatch([status.region])
    const history = seen && this.parts.router.history?.(regionId)
    const verdicts = history && seen?.map((one) => history.judge(one, this.parts.ledAt(regionId, sinceTs)))
    if (verdicts?.includes("lost")) this.parts.end(registration, () => cdcpb.Error.create({ historyLost: true }))
    // The client, or the storage, can also have closed meanwhile.
    if (isOver(registration) || !this.snapshots.has(registration)) return regionError.regionNotFound(regionId)
    const snapshot = snapshotNow(this.parts.engine)
    if (snapshot === undefined) return regionError.serverIsBusy("the store cannot take a snapshot")
    this.snapshots.set(registration, snapshot.close)
    registration.position = history?.position
    this.parts.observe(registration, status.region)
    const isKept = verdicts?.every((verdict) => verdict === "kept") === true
    return { view: snapshot.view, region: status.region, commitsSince: this.parts.recentCommits?.capture(), isKept }
  }
}
