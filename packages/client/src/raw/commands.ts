/**
 * The raw commands for one region. Each is a Command, which builds its request when the region is known. Arguments are
 * user keys; the codec converts them to the keys of requests.
 */
import type { GrpcError } from "@reefkv/rpc"
import { compareBytes, EMPTY, type KeyCodec, kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { encodeKeys, type KeyItem, type PairItem, type Range, requestBounds } from "../contract/keys.ts"
import {
  type BatchCommand,
  type BatchTransport,
  batchCommand,
  type Command,
  type CommandKind,
  unary
} from "../routing/Command.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import type { PageLimitNow, PageOptions } from "../scan/pages.ts"
import type { BatchedReply, BatchedRequest, ReplyOf, RequestOf } from "../store/BatchLane.ts"
import type { StoreCall } from "../store/StoreCall.ts"

/** The options of a write. */
export interface WriteHow {
  readonly cf: string
  /** True if the write must be atomic with respect to compare-and-swaps of its keys. */
  readonly forCas: boolean
  readonly whyRefused?: CommandKind["whyRefused"]
  /** The `request_source` of a batch, with which a restore names its fence. */
  readonly source?: string | undefined
}

/**
 * RawGet. It and RawPut are the most frequent commands, so they are classes: a call allocates one object and no
 * closures.
 */
export class GetCommand implements Command<kvrpcpb.RawGetResponse>, BatchTransport<kvrpcpb.RawGetResponse> {
  readonly name = "rawGet"
  readonly kind = "batch"
  readonly before = false
  readonly write = false
  readonly resend = true
  readonly sendsClock = true
  readonly key: Uint8Array
  readonly codec: KeyCodec
  readonly cf: string
  readonly transport: this

  constructor(codec: KeyCodec, key: Uint8Array, cf: string) {
    this.key = key
    this.codec = codec
    this.cf = cf
    this.transport = this
  }

  request({ context }: CachedRegion): BatchedRequest {
    return { case: "rawGet", value: { context, key: this.codec.encodeKey(this.key), cf: this.cf } }
  }

  replyIn(reply: BatchedReply): kvrpcpb.RawGetResponse | undefined {
    return reply.case === "rawGet" ? reply.value : undefined
  }
}

export class PutCommand implements Command<kvrpcpb.RawPutResponse>, BatchTransport<kvrpcpb.RawPutResponse> {
  readonly name = "rawPut"
  readonly kind = "batch"
  readonly before = false
  readonly write = true
  readonly resend = false
  readonly key: Uint8Array
  readonly codec: KeyCodec
  readonly value: Uint8Array
  readonly cf: string
  readonly ttl: number
  readonly forCas: boolean
  readonly whyRefused: CommandKind["whyRefused"]
  readonly transport: this

  constructor(codec: KeyCodec, key: Uint8Array, value: Uint8Array, ttl: number, how: WriteHow) {
    this.key = key
    this.codec = codec
    this.value = value
    this.cf = how.cf
    this.ttl = ttl
    this.forCas = how.forCas
    this.whyRefused = how.whyRefused
    this.transport = this
  }

  request({ context }: CachedRegion): BatchedRequest {
    const { cf, forCas, ttl, value } = this
    const key = this.codec.encodeKey(this.key)
    return { case: "rawPut", value: { context, key, value, cf, ttl, forCas } }
  }

  replyIn(reply: BatchedReply): kvrpcpb.RawPutResponse | undefined {
    return reply.case === "rawPut" ? reply.value : undefined
  }
}

type BatchedName = BatchedReply["case"] & `raw${string}`

const batched = <Name extends BatchedName>(
  name: Name,
  key: Uint8Array,
  kind: CommandKind & { readonly before?: boolean },
  request: (region: CachedRegion) => RequestOf<Name>
): Command<ReplyOf<Name>> => ({
  name,
  key,
  before: false,
  ...kind,
  transport: {
    kind: "batch",
    request: (region) => ({ case: name, value: request(region) }) as BatchedRequest,
    // The cast is safe, because `case` equals the name of the command.
    replyIn: (reply) => (reply.case === name ? (reply.value as ReplyOf<Name>) : undefined)
  }
})

const READ = { write: false, resend: true, sendsClock: true }

export const deleteCommand = (codec: KeyCodec, key: Uint8Array, how: WriteHow): Command<kvrpcpb.RawDeleteResponse> => {
  const { cf, forCas, whyRefused } = how
  return batched("rawDelete", key, { write: true, resend: false, whyRefused }, ({ context }) => ({
    context,
    key: codec.encodeKey(key),
    cf,
    forCas
  }))
}

const forItems = <Name extends BatchedName, Item extends KeyItem>(
  name: Name,
  items: ReadonlyArray<Item>,
  kind: CommandKind,
  request: (region: CachedRegion, items: ReadonlyArray<Item>) => RequestOf<Name>
): BatchCommand<ReplyOf<Name>, Item> =>
  batchCommand(items, (key, take) => batched(name, key, kind, (region) => request(region, take(region))))

export const batchGetCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<KeyItem>,
  cf: string,
  page?: PageLimitNow
): BatchCommand<kvrpcpb.RawBatchGetResponse, KeyItem> =>
  forItems("rawBatchGet", items, READ, ({ context }, taken) => ({
    context,
    keys: encodeKeys(codec, taken),
    cf,
    page: page?.()
  }))

export const batchPutCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<PairItem>,
  ttl: number,
  { cf, forCas, source, whyRefused }: WriteHow
): BatchCommand<kvrpcpb.RawBatchPutResponse, PairItem> =>
  forItems("rawBatchPut", items, { write: true, resend: false, whyRefused }, ({ context }, taken) =>
    kvrpcpb.RawBatchPutRequest.create({
      context: source === undefined ? context : { ...context, requestSource: source },
      pairs: taken.map(({ key, value }) => kvrpcpb.KvPair.create({ key: codec.encodeKey(key), value })),
      cf,
      forCas,
      ttls: ttl === 0 ? [] : [ttl]
    })
  )

export const batchDeleteCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<KeyItem>,
  { cf, forCas, source, whyRefused }: WriteHow
): BatchCommand<kvrpcpb.RawBatchDeleteResponse, KeyItem> =>
  forItems("rawBatchDelete", items, { write: true, resend: false, whyRefused }, ({ context }, taken) => ({
    context: source === undefined ? context : { ...context, requestSource: source },
    keys: encodeKeys(codec, taken),
    cf,
    forCas
  }))

/** Deletes from the start of the range to its end or to the end of the region, whichever comes first. */
export const deleteRangeCommand = (
  codec: KeyCodec,
  range: Range,
  { cf, whyRefused }: WriteHow
): Command<kvrpcpb.RawDeleteRangeResponse> =>
  batched("rawDeleteRange", range.start, { write: true, resend: false, whyRefused }, (region) => {
    return { context: region.context, ...requestBounds(codec, region, range), cf }
  })

export type RawPageOptions = PageOptions & { readonly cf: string }

/**
 * Builds a RawScan for the first `limit` pairs of the range, in the region that contains the range's start. A reverse
 * scan reads the last pairs, in the region that contains the range's end.
 */
export const scanCommand = (
  codec: KeyCodec,
  range: Range,
  options: RawPageOptions,
  page?: PageLimitNow
): Command<kvrpcpb.RawScanResponse> => {
  const { cf, keysOnly: keyOnly, limit, reverse } = options
  const from = reverse ? range.end : range.start
  return batched("rawScan", from, { ...READ, before: reverse }, (region) => {
    const bounds = requestBounds(codec, region, range, reverse)
    return { context: region.context, ...bounds, limit, keyOnly, cf, reverse, page: page?.() }
  })
}

export const ttlCommand = (codec: KeyCodec, key: Uint8Array, cf: string): Command<kvrpcpb.RawGetKeyTTLResponse> =>
  unary("rawGetKeyTtl", key, READ, (call, { context }, timeoutMs) =>
    call(services.Tikv.methods.RawGetKeyTTL, { context, key: codec.encodeKey(key), cf }, timeoutMs)
  )

export const swapCommand = (
  codec: KeyCodec,
  key: Uint8Array,
  expected: Uint8Array | undefined,
  value: Uint8Array,
  cf: string,
  ttl: number,
  whyRefused?: CommandKind["whyRefused"]
): Command<kvrpcpb.RawCASResponse> =>
  unary(
    "rawCompareAndSwap",
    key,
    { write: true, resend: false, sendsClock: true, whyRefused },
    (call, { context }, timeoutMs) =>
      call(
        services.Tikv.methods.RawCompareAndSwap,
        {
          context,
          key: codec.encodeKey(key),
          value,
          previousNotExist: expected === undefined,
          previousValue: expected ?? EMPTY,
          cf,
          ttl,
          delete: false
        },
        timeoutMs
      )
  )

/** The checksum of the part of the range that is inside the region. */
export const checksumCommand = (codec: KeyCodec, range: Range): Command<kvrpcpb.RawChecksumResponse> =>
  unary("rawChecksum", range.start, READ, (call, region, timeoutMs) => {
    const ranges = [requestBounds(codec, region, range)]
    const algorithm = kvrpcpb.ChecksumAlgorithm.Crc64_Xor
    return call(services.Tikv.methods.RawChecksum, { context: region.context, algorithm, ranges }, timeoutMs)
  })

/** Builds a SplitRegion command. It can be retried, because a second split at the same key does nothing. */
export const splitCommand = (
  codec: KeyCodec,
  items: ReadonlyArray<KeyItem>
): BatchCommand<kvrpcpb.SplitRegionResponse, KeyItem> =>
  batchCommand(items, (key, take) =>
    unary("splitRegion", key, { write: true, resend: true }, (call, region, timeoutMs) =>
      split(call, codec, region, take(region), timeoutMs)
    )
  )

const split = (
  call: StoreCall,
  codec: KeyCodec,
  region: CachedRegion,
  items: ReadonlyArray<KeyItem>,
  timeoutMs: number
): Effect.Effect<kvrpcpb.SplitRegionResponse, GrpcError> => {
  // Skip the region's start key. It is already a bound, and a store would reject it.
  const splitKeys = items
    .filter(({ key }) => compareBytes(key, region.start) !== 0)
    .map(({ key }) => codec.encodeKey(key))
  if (splitKeys.length === 0) return Effect.succeed(kvrpcpb.SplitRegionResponse.create({ regions: [region.region] }))
  const request = kvrpcpb.SplitRegionRequest.create({ context: region.context, splitKeys, isRawKv: true })
  return call(services.Tikv.methods.SplitRegion, request, timeoutMs)
}
