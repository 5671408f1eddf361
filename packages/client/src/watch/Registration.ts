/** The data types that the components of a Watcher share. */
import type { kvrpcpb, metapb, StoreId } from "@reefkv/wire"
import type { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import type { FeedRequests } from "../store/StoreCall.ts"
import type { StoreConnection } from "../store/Stores.ts"
import type { OnUnordered, Span } from "./ChangeOrder.ts"
import type { FeedMonitor } from "./FeedMonitor.ts"
import type { ReadPosition, StreamHistory } from "./SpanHistories.ts"
import type { Blocked } from "./unblock.ts"

export interface WatcherParts {
  readonly routing: Routing
  readonly random: () => number
  readonly monitor: Pick<FeedMonitor, "isSilent">
  /**
   * Resolves the range's locks from transactions that began up to `ts` and are no longer running. Returns a lock that
   * remains, if any.
   */
  readonly clearLocks: (range: Range, ts: bigint) => Effect.Effect<kvrpcpb.LockInfo | undefined, KvError>
  readonly onLongWait?: Blocked["onLongWait"]
  /** Called on TiKV when commits arrive, which `take` returns only after the next resolved timestamp. */
  readonly onUnordered?: OnUnordered
  /** Called if a store cannot prove that it has the commits up to a position. The callback may close the Watcher. */
  readonly onUnknownHistory?: () => void
  /** The log positions up to which an earlier Watcher has read the same range. */
  readonly positions?: ReadonlyArray<ReadPosition>
}

export interface StoreStream {
  readonly history: StreamHistory
  readonly storeId: StoreId
  readonly connection: StoreConnection
  readonly requests: FeedRequests
  readonly registrations: Map<number, Registration>
  /** The highest timestamp that the store was asked to resolve. */
  askedTs: bigint
}

export interface Registration {
  readonly span: Span
  readonly requestId: number
  readonly stream: StoreStream
  readonly region: CachedRegion
  readonly peer: metapb.Peer
  /** True if the span must register again in each interval to see its changes. See tikv/TikvSpans.ts. */
  readonly isPolled: boolean
  isChecked: boolean
  /**
   * The last resolved timestamp from the store. It takes effect only once the registration has passed the safe point
   * check (`isChecked`).
   */
  resolvedTs: bigint
  /** The newest commit timestamp that the store has sent. The store resolves that timestamp without being asked. */
  sentTs: bigint
  /** The value of `resolvedTs` at the last tick of the monitor. */
  monitoredTs: bigint
}
