/**
 * The raw client: single keys, batches, ranges and scans over a whole cluster, as Effects and Streams. There are no
 * transactions.
 *
 * For every method:
 * - it ends within its `timeoutMs`;
 * - it fails with KvError, whose reason says whether data may have changed;
 * - interrupting it ends the wait, but a write that was already sent may still be applied.
 *
 * A write is sent again only if it certainly was not applied. If its answer was lost, it fails as `undetermined`,
 * because a store cannot recognize a second copy:
 * 1. Client A puts 1, and the connection breaks while the request is on its way.
 * 2. Client A sends the put again, which succeeds, and then puts 2.
 * 3. The first request arrives, and the value is 1 again, although both puts have succeeded.
 */
import type { metapb, RegionId } from "@reefkv/wire"
import { Context, type Effect, type Stream } from "effect"
import type { Block, BlockSince } from "../backup/blocks.ts"
import type { Bytes } from "../contract/Bytes.ts"
import type { ClientStats } from "../contract/ClientStats.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type {
  CallOptions,
  Entry,
  KeyRangeOptions,
  PutOptions,
  RangeChecksum,
  ScanBatchOptions,
  ScanOptions,
  Swapped,
  WriteOptions
} from "../contract/options.ts"
import type { Routing } from "../routing/makeRouting.ts"

export interface RegionDescription {
  readonly id: RegionId
  /**
   * The start of the region's range `[start, end)`, in user keys and clipped to the client's keyspace. An empty `end`
   * means no upper bound.
   */
  readonly start: Uint8Array
  readonly end: Uint8Array
  readonly epoch: metapb.RegionEpoch
  readonly peers: ReadonlyArray<metapb.Peer>
  readonly leader: metapb.Peer | undefined
}

export interface RawClientService {
  readonly routing: Routing
  readonly get: (key: Bytes, options?: CallOptions) => Effect.Effect<Uint8Array | undefined, KvError>
  /**
   * Returns one value or undefined for each key, in the order of the keys. The values are not read from one snapshot.
   */
  readonly batchGet: (
    keys: Iterable<Bytes>,
    options?: CallOptions
  ) => Effect.Effect<Array<Uint8Array | undefined>, KvError>
  readonly put: (key: Bytes, value: Bytes, options?: PutOptions) => Effect.Effect<void, KvError>
  /** Writes several entries, but not atomically. If a key is given twice, either value may remain. */
  readonly batchPut: (entries: Iterable<readonly [Bytes, Bytes]>, options?: PutOptions) => Effect.Effect<void, KvError>
  /** Deletes a key. It succeeds even if the key does not exist. */
  readonly delete: (key: Bytes, options?: WriteOptions) => Effect.Effect<void, KvError>
  readonly batchDelete: (keys: Iterable<Bytes>, options?: WriteOptions) => Effect.Effect<void, KvError>
  /**
   * Deletes the range, one region after another; not atomic. At least one bound is required; `{ start: "" }` means all
   * keys.
   */
  readonly deleteRange: (range: KeyRangeOptions, options?: WriteOptions) => Effect.Effect<void, KvError>
  /** Streams the entries in key order, page by page. The pages are not read from one snapshot. */
  readonly scan: (options?: ScanOptions) => Stream.Stream<Entry, KvError>
  /** One scan for each range; the results are in the order of the ranges. */
  readonly scanBatch: (
    ranges: Iterable<KeyRangeOptions>,
    options: ScanBatchOptions
  ) => Effect.Effect<Array<Array<Entry>>, KvError>
  /**
   * Writes `value` if the current value is `expected` (undefined: the key does not exist). Atomic with respect to other
   * compare-and-swaps and to writes with `atomic`; other writes of the key may happen in between. Fails as
   * `undetermined` if the answer is lost.
   */
  readonly compareAndSwap: (
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes,
    options?: PutOptions
  ) => Effect.Effect<Swapped, KvError>
  /**
   * Returns the seconds until the key's value expires, Infinity if it never expires, and undefined if the key does not
   * exist.
   */
  readonly getKeyTtl: (key: Bytes, options?: CallOptions) => Effect.Effect<number | undefined, KvError>
  readonly checksum: (range?: KeyRangeOptions, options?: CallOptions) => Effect.Effect<RangeChecksum, KvError>
  /** Splits regions at all keys that are not region bounds yet. Returns the resulting regions in ascending order. */
  readonly splitRegions: (
    keys: Iterable<Bytes>,
    options?: CallOptions
  ) => Effect.Effect<Array<RegionDescription>, KvError>
  /** The regions that overlap the range, from the scheduler. */
  readonly regions: (range?: KeyRangeOptions, options?: CallOptions) => Effect.Effect<Array<RegionDescription>, KvError>
  readonly stores: (options?: CallOptions) => Effect.Effect<ReadonlyArray<metapb.Store>, KvError>
  /** Reads the first block of the range. Backups use this. */
  readonly readBlock: (range: Range, since?: BlockSince, backupTs?: bigint) => Effect.Effect<Block, KvError>

  /**
   * Promise versions of `get`, `put` and `delete`, which need no fiber and suit hot paths. They reject with KvError.
   */
  readonly getAsync: (key: Bytes, options?: CallOptions) => Promise<Uint8Array | undefined>
  readonly putAsync: (key: Bytes, value: Bytes, options?: PutOptions) => Promise<void>
  readonly deleteAsync: (key: Bytes, options?: WriteOptions) => Promise<void>

  readonly stats: () => ClientStats
}

/** The Effect service for raw keys. `layerClient` in networkClient.ts provides it for a cluster. */
export class RawClient extends Context.Service<RawClient, RawClientService>()("@reefkv/client/RawClient") {}
