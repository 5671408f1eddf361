/**
 * Performs the region reads of all commands. The router first checks that this replica may serve the read. A
 * transactional read then waits for the unapplied commits that it has to see (CommitTimestamps.ts). Each read ends with
 * one of its callbacks, synchronously or later.
 */
import { type ReadDone, type ReadRequest, type RouterService, toErrorpb } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import { epochOf, type errorpb, type KeyRange, type RegionId, regionError } from "@reefkv/wire"
import { Effect } from "effect"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import { clipToRegion, keyOutside } from "../region/ranges.ts"
import { readFailure } from "../region/readFailure.ts"
import type { SlicedReads } from "../region/SlicedReads.ts"
import { type Walk, WalkSequence } from "../region/Walk.ts"
import type { WalkPlan } from "./Command.ts"
import type { CommitTimestamps, ReadAt } from "./CommitTimestamps.ts"

export interface ReadsParts {
  readonly router: RouterService
  readonly commits: CommitTimestamps
  readonly txnMemory: TxnMemory
  readonly slicedReads: SlicedReads
  /** Entries that a walk reads at once, in the event-loop tick of its request. */
  readonly sliceEntries: number
}

export type Refuse = (error: errorpb.Error) => void

export class Reads {
  private readonly parts: ReadsParts

  constructor(parts: ReadsParts) {
    this.parts = parts
  }

  /**
   * Calls `use` once the router allows the read, provided that all of `request.keys` are in the region. Calls `refuse`
   * otherwise, or if the engine fails.
   */
  read(request: ReadRequest, refuse: Refuse, use: (readable: ReadDone) => void): void {
    this.parts.router.read(request, (result) => {
      const error = result._tag === "Readable" ? keyOutside(request.keys, result.region) : result
      if (error !== undefined) {
        refuse(toErrorpb(error))
      } else if (result._tag === "Readable") {
        const failure = readFailure(this.parts.router, result.region.id, () => use(result))
        if (failure !== undefined) refuse(failure)
      }
    })
  }

  /** Like `read`, but also waits until the view contains every commit that a transactional read at `at` must see. */
  readAt(request: ReadRequest, at: ReadAt | undefined, refuse: Refuse, use: (readable: ReadDone) => void): void {
    if (at !== undefined) this.parts.txnMemory.onRead(at.ts, request.isGiven)
    this.read(request, refuse, (readable) => {
      const commit = at && this.parts.commits.blocking(readable.region.id, at)
      if (commit === undefined) use(readable)
      else commit.waiting.push(() => this.readAt(request, at, refuse, use))
    })
  }

  /**
   * Reads a consistent view of a region at `ts`, on a leader or a follower. Returns undefined if the region cannot be
   * read now.
   */
  readRegion<A>(
    regionId: RegionId,
    ts: bigint,
    use: (view: ReadView, range: KeyRange) => A
  ): Effect.Effect<A | undefined> {
    return Effect.callback((resume) => {
      const region = this.parts.router.region(regionId)?.region
      if (region === undefined) {
        resume(Effect.succeed(undefined))
        return
      }
      const header = { regionId, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      const range = { start: region.startKey, end: region.endKey }
      this.readAt(
        { header, keys: [], replicaRead: true, readTs: ts },
        { ts, keys: [], ranges: [range] },
        () => resume(Effect.succeed(undefined)),
        ({ view }) => resume(Effect.succeed(use(view, range)))
      )
    })
  }

  /**
   * Scans the plan's ranges. It reads the first slice at once, and the rest in later event-loop ticks. `request.keys`
   * must be empty.
   */
  walk<Response>(
    request: ReadRequest & { readonly asked?: object },
    plan: WalkPlan<Response>,
    refuse: Refuse,
    done: (response: Response) => void
  ): void {
    const { router, sliceEntries, slicedReads } = this.parts
    const settle = (walk: Walk): void => {
      if (walk.refusal === undefined) done(plan.reply())
      else refuse(regionError.otherRegionError(walk.refusal.refused))
    }
    // The router gets no keys to check: a range may end beyond the region, because clients scan from region to region.
    const { ranges, readTs } = plan
    const at = readTs === undefined ? undefined : { ts: readTs, keys: [], ranges }
    this.readAt(request, at, refuse, ({ region, view }) => {
      const walks: Array<Walk> = []
      for (const range of ranges) {
        const clipped = clipToRegion(region, range, plan.reverse)
        if ("_tag" in clipped) {
          refuse(toErrorpb(clipped))
          return
        }
        walks.push(plan.walk(clipped, region))
      }
      const walk = new WalkSequence(walks)
      const { isBackground } = plan
      // A background walk reads nothing yet. A step of 0 entries only skips the walks that have nothing to read.
      const read = walk.step(view, isBackground ? 0 : sliceEntries)
      if (!isBackground)
        router.onKeysRead(
          region.id,
          read,
          ranges.map(({ end, start }) => (plan.reverse ? end : start))
        )
      if (walk.over) {
        settle(walk)
        return
      }
      const { asked, header } = request
      slicedReads.finish(region.id, walk, { asked, deadlineMs: header.deadlineMs, isBackground }, (error) => {
        if (error === undefined) settle(walk)
        else refuse(error)
      })
    })
  }
}
