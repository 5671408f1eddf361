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
import type { StorageConfig } from "../command/StorageConfig.ts"
import type { RowChecks } from "../region/RowChecks.ts"
import { answerToFailure, readFailure } from "../region/readFailure.ts"
import { type Fork, snapshotNow } from "../region/SlicedReads.ts"
import { ChangeScan } from "./ChangeScan.ts"
import type { DeletedRanges } from "./DeletedRanges.ts"
import type { FeedResolver } from "./FeedResolver.ts"
import { feedErrorOf, isOver, type Registration } from "./FeedStream.ts"
import type { CommitsSince, CommitTally, RecentCommits } from "./RecentCommits.ts"

/** The maximum number of concurrent scans. Each holds an engine snapshot. */
const scansMax = 8
/** A scan is aborted, and releases its snapshot, if its client's queue stays full for this long. */
const scanPatienceMs = 5_000
/** The maximum number of registrations whose positions are judged at once, ahead of their scans. */
const earlyChecksMax = 8
/** Clients cut their list of positions to this length, so a full list may lack some. See SpanHistories.ts. */
const positionsMax = 64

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
  /** Tallies the commits that a complete scan of the view must find (RecentCommits.ts). */
  readonly commitsSince: CommitsSince | undefined
  /** True if the region's log provably still contains all positions that the client has sent back. */
  readonly isKept: boolean
}

export class InitialScans {
  private readonly parts: InitialScansParts
  private readonly scans = Semaphore.makeUnsafe(scansMax)
  private readonly earlyChecks = Semaphore.makeUnsafe(earlyChecksMax)
  /** The Effect that closes the snapshot, for each scan in progress. */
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
    const queuedScan = this.scans.withPermits(1)(scan)
    const checkedScan = Effect.flatMap(
      this.earlyChecks.withPermits(1)(Effect.suspend(() => this.checkEarly(registration, regionEpoch))),
      (error) => (error === undefined ? queuedScan : Effect.succeed(error))
    )
    const steps = registration.seen?.length
      ? Effect.flatMap(
          this.scans.withPermitsIfAvailable(1)(scan),
          Option.match({ onSome: Effect.succeed, onNone: () => checkedScan })
        )
      : queuedScan
    this.parts.fork(
      Effect.map(steps, (error) => {
        if (error !== undefined) this.parts.end(registration, () => feedErrorOf(regionId, error))
      })
    )
  }

  /** Advances the positions of a registration that must wait for other scans. */
  private readonly checkEarly = Effect.fnUntraced(
    { self: this },
    function* (
      registration: Registration,
      epoch: metapb.RegionEpoch | undefined
    ): Effect.fn.Return<errorpb.Error | undefined> {
      if (isOver(registration)) return undefined
      const error = yield* this.confirmLeader(registration.regionId, epoch)
      return error ?? (yield* this.betweenPasses(() => this.advancePositions(registration)))
    }
  )

  /**
   * Gives a returning client this leader's position, if that hides nothing from a later verdict (docs/internals/feed-history.md).
   * The leadership can move on during a long scan, and the next leader could not prove the client's older position.
   */
  private advancePositions(registration: Registration): undefined {
    const { regionId, seen = [], sinceTs, stream, version } = registration
    const { ledAt, router } = this.parts
    const status = router.region(regionId)
    if (isOver(registration) || status?.role !== "leader" || epochOf(status.region).version !== version) return
    if (seen.length >= positionsMax || ledAt(regionId, sinceTs)) return
    const history = router.history?.(regionId)
    const position = history?.position()
    if (history === undefined || position === undefined) return
    // The client needs its position of the same term to notice a virtual machine that was set back.
    if (seen.some((one) => one.regionId === regionId && one.term === position.term)) return
    if (seen.every((one) => history.judge(one, false) === "kept")) stream.replacePositions(registration, position)
  }

  private confirmLeader(
    regionId: RegionId,
    epoch: metapb.RegionEpoch = { confVer: 0, version: 0 }
  ): Effect.Effect<errorpb.Error | undefined> {
    const header = { regionId, epoch, peer: undefined, term: 0, deadlineMs: 0 }
    const read = this.parts.router.readEffect({ header, keys: [], replicaRead: false }, () => undefined)
    return Effect.map(read, (error) => error && toErrorpb(error))
  }

  private betweenPasses<A>(run: () => A): Effect.Effect<A | errorpb.Error> {
    return Effect.callback((resume) => {
      const isAccepted = this.parts.router.betweenPasses(() => resume(Effect.succeed(run())))
      if (!isAccepted) resume(Effect.succeed(regionError.serverIsBusy("the store's loop has too much to do")))
    })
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
      const refusal = yield* this.confirmLeader(regionId, epoch)
      if (refusal !== undefined) return refusal
      // The read above guarantees that this store has applied every acknowledged range deletion. A later deletion will
      // end the registration.
      const history = registration.wantsRangeDeletions ? this.parts.deletedRanges.since(sinceTs, range) : "intact"
      if (history !== "intact") {
        const error = history === "deleted" ? { rangeDeleted: { regionId } } : { congested: { regionId } }
        this.parts.end(registration, () => cdcpb.Error.create(error))
        return undefined
      }
      const attached = yield* this.betweenPasses(() => this.attach(registration))
      if (!("view" in attached)) return attached
      const { region, view } = attached
      const clipped = {
        start: compareBytes(range.start, region.startKey) < 0 ? region.startKey : range.start,
        end: compareEnds(range.end, region.endKey) > 0 ? region.endKey : range.end
      }
      const hasNoCommits = stream.isOnDemand && this.parts.recentCommits?.hasNoneSince(sinceTs, config.startLimitMs)
      const scan = new ChangeScan(clipped, sinceTs, form, hasNoCommits)
      const isChecked = stream.isOnDemand && this.parts.rowChecks.canCheck
      scan.passesDamage = isChecked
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
      // Verify the digests for on-demand clients, such as backups and SQL copies. It is not too late after sending the
      // rows, because these clients use no row before the next resolved timestamp.
      if (isChecked) {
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

  /** Verifies the digests of the scanned rows. Returns an error if a mismatch may have made the scan miss a commit. */
  private checkScan(
    regionId: RegionId,
    scan: ChangeScan,
    expected: () => CommitTally | undefined
  ): Effect.Effect<errorpb.Error | undefined> {
    const { router, rowChecks } = this.parts
    return Effect.map(rowChecks.verify(regionId, scan.rowsRead()), (found) => {
      const error = found ?? scan.damage
      if (error === undefined) return undefined
      const isOfRows = error.range !== undefined && error.cf !== "raft"
      if (isOfRows && router.isOnlyCopy?.(regionId) && expected()?.equals(scan.found)) return undefined
      return answerToFailure(router, regionId, error)
    })
  }

  /**
   * Takes a snapshot, and subscribes the registration to the region's writes. The snapshot contains exactly the writes
   * that precede the subscription.
   */
  private attach(registration: Registration): Attached | errorpb.Error {
    const { regionId, seen, sinceTs, version } = registration
    const status = this.parts.router.region(regionId)
    if (status === undefined) return regionError.regionNotFound(regionId)
    if (status.role !== "leader") return regionError.notLeader(regionId)
    if (epochOf(status.region).version !== version) return regionError.epochNotMatch([status.region])
    const history = seen && this.parts.router.history?.(regionId)
    const verdicts = history && seen?.map((one) => history.judge(one, this.parts.ledAt(regionId, sinceTs)))
    if (verdicts?.includes("lost")) this.parts.end(registration, () => cdcpb.Error.create({ historyLost: true }))
    // Stop if the registration has ended, or if the client or the storage has closed meanwhile.
    if (isOver(registration) || !this.snapshots.has(registration)) return regionError.regionNotFound(regionId)
    const snapshot = snapshotNow(this.parts.engine)
    if (snapshot === undefined) return regionError.serverIsBusy("the store cannot take a snapshot")
    this.snapshots.set(registration, snapshot.close)
    registration.position = history?.position
    this.parts.observe(registration, status.region)
    const isKept = verdicts?.every((verdict) => verdict === "kept") === true
    this.advancePositions(registration)
    return { view: snapshot.view, region: status.region, commitsSince: this.parts.recentCommits?.capture(), isKept }
  }
}
