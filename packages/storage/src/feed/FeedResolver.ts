/**
 * Sends resolved timestamps to the registrations of the change feed that wait for one. All regions that are due at the same time
 * share a timestamp of the scheduler.
 */
import type { RegionId } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import type { TakeTimestamp } from "../command/CommitTimestamps.ts"
import type { Resolution, ResolvedTimestamps } from "../command/ResolvedTimestamps.ts"
import type { Fork } from "../region/SlicedReads.ts"
import type { FeedStream, Registration } from "./FeedStream.ts"

const idleMs = 1_000
const idleWhileAskingMs = 10_000
/** The pause between two rounds of resolving, which applies while regions change continuously. */
const roundGapMs = 5
/** A region is resolved again after this time, if a client waits and nothing else happens there. */
const retryMs = 50
const regionsAtOnce = 16
/** How long a round waits for the read of one region. */
const readPatienceMs = 100

export interface FeedResolverParts {
  readonly resolved: ResolvedTimestamps
  readonly timestamp: TakeTimestamp
  readonly monotonicMs: () => number
  readonly fork: Fork
  readonly regions: ReadonlyMap<RegionId, { readonly registrations: ReadonlySet<Registration> }>
  /** Calls `run` once the rows of all commits that are visible now have been queued for the clients. */
  readonly whenSent: (run: () => void) => void
}

export class FeedResolver {
  private readonly parts: FeedResolverParts
  private readonly due = new Set<RegionId>()
  private readonly retrying = new Set<RegionId>()
  /** The regions whose read from an earlier round is still running. */
  private readonly slow = new Set<RegionId>()
  /**
   * The regions that may have locks. They are checked periodically, because a client that crashes after its prewrite
   * may have committed, and no row makes a watch ask for that commit.
   */
  private readonly locked = new Set<RegionId>()
  /** The streams for which `resolveFor` is running. */
  private readonly offering = new Set<FeedStream>()
  private isResolving = false
  private isIdling = false

  constructor(parts: FeedResolverParts) {
    this.parts = parts
  }

  soon(regionId: RegionId): void {
    this.due.add(regionId)
    if (this.isResolving) return
    this.isResolving = true
    this.parts.fork(this.rounds)
  }

  /**
   * Marks a region as having locks. It is then resolved periodically until the locks are gone, which also finds expired
   * locks.
   */
  onLocked(regionId: RegionId): void {
    this.locked.add(regionId)
  }

  /** Starts the loop that periodically resolves idle regions. The loop runs while any region is watched. */
  startIdling(): void {
    if (this.isIdling) return
    this.isIdling = true
    this.parts.fork(this.idle)
  }

  private readonly rounds: Effect.Effect<void> = Effect.suspend(() => {
    const due = [...this.due]
    this.due.clear()
    if (due.length === 0) {
      this.isResolving = false
      return Effect.void
    }
    const round = Effect.flatMap(this.parts.timestamp, (ts) => this.resolveAll(due, ts))
    const failed = Effect.sync(() => {
      for (const regionId of due) this.later(regionId)
    })
    return Effect.catch(round, () => failed).pipe(Effect.andThen(Effect.sleep(roundGapMs)), Effect.andThen(this.rounds))
  })

  /**
   * Resolves the regions for which a client is waiting, at a timestamp that this client has supplied. That works even
   * if this store cannot reach the scheduler. Other clients do not get the result, because they would lose changes if
   * the timestamp were wrong.
   */
  resolveFor(stream: FeedStream, ts: bigint): void {
    if (this.offering.has(stream)) return
    this.offering.add(stream)
    const owed = [...stream.registrations.values()].filter(({ owedTs, resolvedTs }) => owedTs > resolvedTs)
    const regionIds = new Set(owed.map(({ regionId }) => regionId))
    this.parts.fork(Effect.map(this.resolveAll(regionIds, ts, stream), () => void this.offering.delete(stream)))
  }

  private resolveAll(regionIds: Iterable<RegionId>, ts: bigint, only?: FeedStream): Effect.Effect<void> {
    return Effect.forEach(regionIds, (regionId) => this.resolve(regionId, ts, only), {
      concurrency: regionsAtOnce,
      discard: true
    })
  }

  /**
   * Resolves one region. A region without a quorum answers only after seconds, so a slow read continues in the
   * background instead of delaying other regions.
   */
  private readonly resolve = Effect.fnUntraced(
    { self: this },
    function* (regionId: RegionId, ts: bigint, only: FeedStream | undefined) {
      if (this.slow.has(regionId)) return
      const watched = this.parts.regions.get(regionId)
      const ranges = () =>
        [...(watched?.registrations ?? [])].filter((one) => this.isDue(one)).map(({ range }) => range)
      const read = Effect.map(this.parts.resolved.resolve(regionId, ts, ranges), (resolved) => {
        if (resolved !== undefined && resolved.ts < ts) this.onLocked(regionId)
        // Retry a slow region, because it may have become due again while later rounds skipped it.
        if (this.slow.delete(regionId)) this.later(regionId)
        // Discard the result if the registrations were replaced meanwhile, as after a merge. The range of the new
        // registrations may contain more locks.
        if (resolved === undefined || this.parts.regions.get(regionId) !== watched) this.later(regionId)
        else this.parts.whenSent(() => this.onResolved(regionId, resolved, only))
      })
      const reading = yield* Effect.forkDetach(read, { startImmediately: true })
      if (reading.pollUnsafe() === undefined) yield* Effect.timeoutOption(Fiber.join(reading), readPatienceMs)
      if (reading.pollUnsafe() === undefined) this.slow.add(regionId)
    }
  )

  private isDue({ idleDueMs, owedTs, resolvedTs }: Registration): boolean {
    return owedTs > resolvedTs || this.parts.monotonicMs() >= idleDueMs
  }

  private onResolved(regionId: RegionId, resolved: Resolution, only: FeedStream | undefined): void {
    const nowMs = this.parts.monotonicMs()
    let isOwed = false
    for (const registration of this.parts.regions.get(regionId)?.registrations ?? []) {
      const { owedTs, phase, range, resolvedTs, stream } = registration
      if (phase !== "live" || (only !== undefined && stream !== only)) continue
      const ts = resolved.ofRanges?.get(range) ?? resolved.ts
      if (ts > resolvedTs && this.isDue(registration)) {
        stream.resolved(registration, ts)
        registration.idleDueMs = nowMs + (stream.isAsking ? idleWhileAskingMs : idleMs)
      }
      if (owedTs > registration.resolvedTs) isOwed = true
    }
    if (isOwed) this.later(regionId)
  }

  private later(regionId: RegionId): void {
    if (!this.parts.regions.has(regionId) || this.retrying.has(regionId)) return
    this.retrying.add(regionId)
    const retry = () => {
      this.retrying.delete(regionId)
      if (this.parts.regions.has(regionId)) this.soon(regionId)
    }
    this.parts.fork(Effect.map(Effect.sleep(retryMs), retry))
  }

  private readonly idle: Effect.Effect<void> = Effect.suspend(() => {
    const { monotonicMs, regions } = this.parts
    const locked = [...this.locked]
    this.locked.clear()
    for (const regionId of locked) if (regions.has(regionId)) this.soon(regionId)
    if (regions.size === 0) {
      this.isIdling = false
      return Effect.void
    }
    const nowMs = monotonicMs()
    for (const [regionId, { registrations }] of regions) {
      for (const { idleDueMs, phase } of registrations) {
        if (phase !== "live" || nowMs < idleDueMs) continue
        this.soon(regionId)
        break
      }
    }
    return Effect.andThen(Effect.sleep(idleMs), this.idle)
  })
}
