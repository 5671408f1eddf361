/**
 * Detects feeds whose store has lost the leadership of their region but cannot report that, because it is frozen,
 * partitioned or waiting for its disk. One monitor serves all watches of a client, so its requests do not grow with
 * their number.
 *
 *   no new resolved timestamp for one tick ─┬─ the store does not answer ─────────┬─▶ read at the other voters
 *                                           └─ the scheduler names another leader ─┘
 *
 * If one of the other voters serves that read, the feeds move to its store.
 *
 * Idle regions and regions with a long transaction send no resolved timestamps either, and the scheduler can be out of
 * date. So a feed moves only when another store has proved that it is the leader, and stays registered until then. A
 * hibernating region is woken only if its store does not answer, or the scheduler names another leader.
 */
import { GrpcCode } from "@reefkv/rpc"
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
import { getAtPeer } from "../txn/requests/getAtPeer.ts"

const tickMs = 400
/** The timeout of the probe that checks whether a store is alive. The next tick probes again. */
const answerMsMax = 500
/**
 * The timeout of requests to the scheduler. It is longer, because a timeout makes the whole client search for the
 * scheduler's leader again.
 */
const schedulerMsMax = 3_000
/**
 * The number of regions of each store that are looked up at the scheduler in one tick. Later ticks look up the
 * remaining regions.
 */
const sampleRegions = 16
const regionsAtOnce = 64

const GetHealthFeedback = services.Tikv.methods.GetHealthFeedback

/** A registration that has received no new resolved timestamp since the last tick. */
export interface QuietFeed {
  readonly region: CachedRegion
  readonly connection: StoreConnection
  /** A key of the region that the client may read. */
  readonly key: Uint8Array
  /**
   * Registers the feed again, at the region's current leader. It does nothing if the registration has ended meanwhile.
   */
  readonly move: () => void
}

export interface Monitored {
  /** Returns the registrations that have made no progress. It is called once in each tick. */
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
    // An embedded database has only one store, so there is no other leader to move to.
    if (this.routing.stores.answersAll === true) return
    this.watches.add(watch)
    if (this.isRunning) return
    this.isRunning = true
    this.routing.fork(this.run())
  }
  delete(watch: Monitored): void {
    this.watches.delete(watch)
  }

  /**
   * Returns true if the store did not answer the last probe. It may then no longer protect the versions that its feeds
   * need.
   */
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
        // Move the feed at once if its store has a new address, or is now reached through another store.
        if ((stores.connected(connection.storeId) ?? connection) !== connection) {
          feed.move()
          continue
        }
        const regions = quiet.getOrInsertComputed(connection.storeId, () => new Map<RegionId, Feeds>())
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
      // A refusal also proves that the store is alive, for example from a store that lacks this method.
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
      // If the scheduler does not answer, rely on the probe of the stores alone.
      const named = yield* Effect.orElseSucceed(
        pd.batchScanRegions(ranges, ranges.length, runner.nowMs() + schedulerMsMax),
        () => []
      )
      const check = ({ all, feeds, start }: (typeof sample)[number]): Effect.Effect<void> => {
        const { storeId } = feeds[0].connection
        const found = named.find(({ region }) => keyInRange(start, region.startKey, region.endKey))
        if (found?.leader === undefined || found.leader.storeId === storeId) return Effect.void
        // A store that has silently lost one region has probably lost its other regions too, so check them all. Those
        // reads wake any that hibernate.
        return Effect.flatMap(this.follow(feeds, found.region), (hasMoved) =>
          hasMoved && all.length > 1 ? this.sweep(storeId, all) : Effect.void
        )
      }
      yield* Effect.forEach(sample, check, { concurrency: regionsAtOnce, discard: true })
    }
  )

  /** Checks all quiet regions of a store for a new leader. Only one sweep runs at a time for each store. */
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

  /** Moves the feeds if another voter of `region` is its leader. Returns true if they were moved. */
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

  /**
   * Succeeds only if the peer serves a read, which proves that it is the leader. The read uses `TIMESTAMP_MAX`, because
   * even a follower would answer an old timestamp with a refusal of its own.
   */
  private readAt({ key, region: cached }: QuietFeed, region: metapb.Region, peer: metapb.Peer) {
    return Effect.flatMap(getAtPeer(this.routing, { cached, region, key, ts: TIMESTAMP_MAX }, peer), (reply) =>
      reply !== undefined && reply.regionError === undefined ? Effect.succeed(peer) : Effect.fail("no leader")
    )
  }
}
