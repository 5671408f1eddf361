/**
 * Finds the feeds whose store has lost its region and cannot say so, because it is frozen, cut off, or waits for its disk. One
 * monitor serves all watches of a client, so its requests do not grow with their number.
 *
 *   no new resolved timestamp for one tick ─┬─ the store does not answer ─────────┬─▶ read at the other voters
 *                                           └─ the scheduler names another leader ─┘     └─ one serves it ─▶ the feeds move
 *
 * Idle regions and those with a long transaction resolve nothing either, and the scheduler can be out of date. So a feed moves only
 * when another store has proved that it leads. Until then the feed stays registered, and no hibernating region is woken without
 * one of the two signs.
 */
import { GrpcCode } from "@reefkv/grpc"
import {
  compareBytes,
  isLearner,
  keyInRange,
  kvrpcpb,
  type metapb,
  nextKey,
  type RegionId,
  type StoreId,
  services,
  TIMESTAMP_MAX
} from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Routing } from "../routing/makeRouting.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import type { StoreConnection } from "../store/Stores.ts"
import { getAtPeer } from "../txn/getAtPeer.ts"

const tickMs = 400
/** For the question whether a store is there. The next tick asks again. */
const answerMsMax = 500
/** A call that times out makes the whole client search for the scheduler's leader, so this one waits longer. */
const schedulerMsMax = 3_000
/** The scheduler is asked for so many regions of each store in one tick, and for the others in the next ones. */
const sampleRegions = 16
const regionsAtOnce = 64

const GetHealthFeedback = services.Tikv.methods.GetHealthFeedback

/** A registration that has got no new resolved timestamp since the last tick. */
export interface QuietFeed {
  readonly region: CachedRegion
  readonly connection: StoreConnection
  /** A key of the region that the client may read. */
  readonly key: Uint8Array
  /** Registers again. It does nothing if the registration has ended meanwhile. */
  readonly move: () => void
}

export interface Monitored {
  /** Called once in each tick. */
  quietFeeds(): Iterable<QuietFeed>
}

/** The feeds of all watches for one region at one store. */
type Feeds = [QuietFeed, ...Array<QuietFeed>]

export class FeedMonitor {
  private readonly routing: Routing
  private readonly watches = new Set<Monitored>()
  private readonly silent = new Set<StoreId>()
  private readonly swept = new Set<StoreId>()
  private ticks = 0
  private isRunning = false

  constructor(routing: Routing) {
    this.routing = routing
  }

  add(watch: Monitored): void {
    // The store of an embedded database is the only one.
    if (this.routing.stores.answersAll === true) return
    this.watches.add(watch)
    if (this.isRunning) return
    this.isRunning = true
    this.routing.fork(this.run())
  }
  delete(watch: Monitored): void {
    this.watches.delete(watch)
  }

  /** True if the store has not answered the last question. It may then hold no versions for its feeds. */
  isSilent(storeId: StoreId): boolean {
    return this.silent.has(storeId)
  }

  private readonly run = Effect.fnUntraced({ self: this }, function* () {
    while (this.watches.size > 0) {
      yield* Effect.sleep(tickMs)
      this.tick()
    }
    this.isRunning = false
  })

  private tick(): void {
    const { fork, stores } = this.routing
    const quiet = new Map<StoreId, Map<RegionId, Feeds>>()
    for (const watch of this.watches) {
      for (const feed of watch.quietFeeds()) {
        const { connection, region } = feed
        // The store has a new address, or is reached through another store.
        if ((stores.connected(connection.storeId) ?? connection) !== connection) {
          feed.move()
          continue
        }
        const regions = quiet.get(connection.storeId) ?? new Map<RegionId, Feeds>()
        quiet.set(connection.storeId, regions)
        const same = regions.get(region.id)
        if (same === undefined) regions.set(region.id, [feed])
        else same.push(feed)
      }
    }
    for (const storeId of this.silent) if (!quiet.has(storeId)) this.silent.delete(storeId)
    this.ticks++
    const byStore = [...quiet.values()].map((regions) => [...regions.values()])
    for (const all of byStore) fork(this.askStore(all[0]![0].connection, all))
    if (byStore.length > 0) fork(this.askScheduler(byStore))
  }

  private readonly askStore = Effect.fnUntraced(
    { self: this },
    function* ({ call, storeId }: StoreConnection, all: ReadonlyArray<Feeds>) {
      const answer = yield* Effect.result(
        call(GetHealthFeedback, kvrpcpb.GetHealthFeedbackRequest.create(), answerMsMax)
      )
      // A refusal is an answer too, such as that of a store without this method.
      const code = Result.isFailure(answer) ? answer.failure.code : undefined
      if (code !== GrpcCode.unavailable && code !== GrpcCode.deadlineExceeded) {
        this.silent.delete(storeId)
        return
      }
      this.silent.add(storeId)
      this.routing.stores.onSilence?.(storeId)
      yield* this.sweep(storeId, all)
    }
  )

  private readonly askScheduler = Effect.fnUntraced(
    { self: this },
    function* (byStore: ReadonlyArray<ReadonlyArray<Feeds>>) {
      const { codec, pd, runner } = this.routing
      const sample = byStore
        .flatMap((all) => {
          const from = (this.ticks % Math.ceil(all.length / sampleRegions)) * sampleRegions
          return all
            .slice(from, from + sampleRegions)
            .map((feeds) => ({ all, feeds, start: codec.encodeRegionKey(feeds[0].key) }))
        })
        .sort((a, b) => compareBytes(a.start, b.start))
      const ranges = sample
        .filter(({ start }, i) => i === 0 || compareBytes(start, sample[i - 1]!.start) !== 0)
        .map(({ start }) => ({ start, end: nextKey(start) }))
      // Without the scheduler only the other sign is left.
      const named = yield* Effect.orElseSucceed(
        pd.batchScanRegions(ranges, ranges.length, runner.nowMs() + schedulerMsMax),
        () => []
      )
      const check = ({ all, feeds, start }: (typeof sample)[number]): Effect.Effect<void> => {
        const { storeId } = feeds[0].connection
        const found = named.find(({ region }) => keyInRange(start, region.startKey, region.endKey))
        if (found?.leader === undefined || found.leader.storeId === storeId) return Effect.void
        // A store that has lost one region without a word has probably lost the others too. The reads wake those that hibernate.
        return Effect.flatMap(this.follow(feeds, found.region), (hasMoved) =>
          hasMoved && all.length > 1 ? this.sweep(storeId, all) : Effect.void
        )
      }
      yield* Effect.forEach(sample, check, { concurrency: regionsAtOnce, discard: true })
    }
  )

  /** One at a time for each store. */
  private readonly sweep = Effect.fnUntraced({ self: this }, function* (storeId: StoreId, all: ReadonlyArray<Feeds>) {
    if (this.swept.has(storeId)) return
    this.swept.add(storeId)
    const newest = ([{ key, region }]: Feeds) => (this.routing.cache.locate(key) ?? region).region
    yield* Effect.forEach(all, (feeds) => this.follow(feeds, newest(feeds)), {
      concurrency: regionsAtOnce,
      discard: true
    })
    this.swept.delete(storeId)
  })

  /** Moves the feeds if another voter of `region` leads it, and then returns true. */
  private follow(feeds: Feeds, region: metapb.Region): Effect.Effect<boolean> {
    const [feed] = feeds
    const others = region.peers.filter((peer) => !isLearner(peer) && peer.storeId !== feed.connection.storeId)
    if (others.length === 0) return Effect.succeed(false)
    return Effect.match(Effect.raceAll(others.map((peer) => this.readAt(feed, region, peer))), {
      onFailure: () => false,
      onSuccess: (leader) => {
        this.routing.cache.insert(region, leader)
        for (const { move } of feeds) move()
        return true
      }
    })
  }

  /** Fails unless the peer serves a read, which only a leader does. Any peer would refuse an old timestamp by itself. */
  private readAt({ key, region: cached }: QuietFeed, region: metapb.Region, peer: metapb.Peer) {
    return Effect.flatMap(getAtPeer(this.routing, { cached, region, key, ts: TIMESTAMP_MAX }, peer), (reply) =>
      reply !== undefined && reply.regionError === undefined ? Effect.succeed(peer) : Effect.fail("no leader")
    )
  }
}
