/** The methods of the raw client: they check arguments, make commands and read replies. */

import { codeOfText, mapKey, type StoreId } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { blockCommand, blockOf, ifServed } from "../backup/blocks.ts"
import {
  boundsOf,
  cfOf,
  countOf,
  keyItems,
  nonEmpty,
  pairItems,
  rangeOf,
  timeoutOf,
  ttlOf
} from "../contract/arguments.ts"
import { type Bytes, own, toKey, toValue } from "../contract/Bytes.ts"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { CallOptions, PutOptions, ScanOptions, WriteOptions } from "../contract/options.ts"
import { partlyWritten } from "../contract/partlyWritten.ts"
import { noFamilyWrites } from "../keyForm/refusals.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import { BATCH_CONCURRENCY, runBatch } from "../routing/runBatch.ts"
import { pageLimitOf } from "../scan/pages.ts"
import { isKnownToHave, storeHas } from "../servers/abilities.ts"
import {
  batchDeleteCommand,
  batchGetCommand,
  batchPutCommand,
  checksumCommand,
  deleteCommand,
  deleteRangeCommand,
  GetCommand,
  PutCommand,
  swapCommand,
  ttlCommand,
  type WriteHow
} from "./commands.ts"
import type { RawClientService } from "./RawClient.ts"
import { listRegions, splitAt } from "./regionCalls.ts"
import { entriesOf, valueOf } from "./replies.ts"
import { scan } from "./scans.ts"
import { whyNoTtlRead, withTtls } from "./withTtls.ts"
import { writeBatch } from "./writeBatch.ts"

export function rawClientOver(routing: Routing): RawClientService
export function rawClientOver(routing: Routing, whyNoWrites?: WriteHow["whyRefused"]): RawClientService
export function rawClientOver(routing: Routing, guard?: WriteHow["whyRefused"]): RawClientService {
  // Ignore a second argument that is not a function. If this function is passed as a callback, for example to `map`, it
  // receives an index or a key there.
  const whyNoWrites = typeof guard === "function" ? guard : undefined
  const { codec, pd, runner, settings, stats } = routing
  const timeout = (options: CallOptions | undefined): number => timeoutOf(options, settings.timeoutMs)
  const deadline = (options: CallOptions | undefined): number => runner.nowMs() + timeout(options)
  const writeGuard = (cf: string): WriteHow["whyRefused"] =>
    cf === "lock" || cf === "write"
      ? (storeId) => (storeHas(routing, storeId, "rawFamilyWrites") ? undefined : noFamilyWrites(cf))
      : whyNoWrites
  const how = (options: (WriteOptions & Pick<WriteHow, "source">) | undefined): WriteHow => ({
    source: options?.source,
    whyRefused: writeGuard(cfOf(options)),
    cf: cfOf(options),
    forCas: options?.atomic ?? false
  })

  const get = (key: Bytes, options?: CallOptions) => ({
    command: new GetCommand(codec, toKey(key), cfOf(options)),
    timeoutMs: timeout(options)
  })
  const put = (key: Bytes, value: Bytes, options?: PutOptions) => ({
    command: new PutCommand(codec, toKey(key), toValue(value), ttlOf(options), how(options)),
    timeoutMs: timeout(options)
  })
  const writing = <A>(options: PutOptions | undefined, write: (deadlineMs: number) => Effect.Effect<A, KvError>) => {
    const deadlineMs = deadline(options)
    return ttlOf(options) === 0 ? write(deadlineMs) : withTtls(routing, deadlineMs, () => write(deadlineMs))
  }
  const putEffect: RawClientService["put"] = (key, value, options) =>
    runner.started(() => {
      const { command } = put(key, value, options)
      return writing(options, (deadlineMs) => Effect.asVoid(runner.runUntil(command, deadlineMs)))
    })
  const remove = (key: Bytes, options?: WriteOptions) => ({
    command: deleteCommand(codec, toKey(key), how(options)),
    timeoutMs: timeout(options)
  })
  const scanStream = (options: ScanOptions = {}) => scan(routing, options, settings.timeoutMs)

  return {
    routing,
    get: (key, options) =>
      runner.started(() => {
        const { command, timeoutMs } = get(key, options)
        return Effect.map(runner.run(command, timeoutMs), ({ reply }) => valueOf(reply))
      }),
    put: putEffect,
    delete: (key, options) =>
      runner.started(() => {
        const { command, timeoutMs } = remove(key, options)
        return Effect.asVoid(runner.run(command, timeoutMs))
      }),
    getAsync: (key, options) => runner.promised(() => get(key, options), valueOf),
    putAsync: (key, value, options) =>
      options?.ttlSeconds === undefined || isKnownToHave(routing, "rawTtls")
        ? runner.promised(() => put(key, value, options), nothing)
        : Effect.runPromise(putEffect(key, value, options), routing.runOptions),
    deleteAsync: (key, options) => runner.promised(() => remove(key, options), nothing),

    batchGet: (keys, options) =>
      runner.started(() => {
        const items = keyItems(keys)
        const values = new Map<string, Uint8Array>()
        const batch = runBatch(routing, {
          items,
          deadlineMs: deadline(options),
          make: (group) => batchGetCommand(codec, group, cfOf(options), pageLimitOf(routing)),
          onReply: ({ pairs }) => {
            const entries = entriesOf(codec, pairs)
            if (entries instanceof KvError) return entries
            for (const [key, value] of entries) values.set(mapKey(key), value)
            return undefined
          },
          shrink: true,
          cutOf: ({ cut }) => cut
        })
        return Effect.map(batch, () => items.map(({ key }) => values.get(mapKey(key))))
      }),
    batchPut: (entries, options) =>
      runner.started(() => {
        const ttl = ttlOf(options)
        const items = pairItems(entries)
        const writeHow = how(options)
        return writing(options, (deadlineMs) =>
          writeBatch(routing, { items, deadlineMs, make: (group) => batchPutCommand(codec, group, ttl, writeHow) })
        )
      }),
    batchDelete: (keys, options) =>
      runner.started(() =>
        writeBatch(routing, {
          items: keyItems(keys),
          deadlineMs: deadline(options),
          make: (group) => batchDeleteCommand(codec, group, how(options))
        })
      ),
    deleteRange: (range, options) =>
      runner.started(() => {
        if (range.start === undefined && range.end === undefined && range.prefix === undefined) {
          throw invalidArgument('deleteRange needs a start, an end or a prefix; { start: "" } stands for every key')
        }
        const deadlineMs = deadline(options)
        let hasDeleted = false
        return overRegions(rangeOf(range), (rest) => {
          const command = deleteRangeCommand(codec, rest, how(options))
          return Effect.mapBoth(runner.runUntil(command, deadlineMs), {
            onSuccess: ({ region }) => {
              hasDeleted = true
              return region
            },
            onFailure: (error) => (hasDeleted ? partlyWritten(error, "the keys before it were deleted") : error)
          })
        })
      }),

    scan: scanStream,
    scanBatch: (ranges, options) =>
      runner.started(() => {
        const { eachLimit, ...common } = options
        const limit = countOf("eachLimit", eachLimit)
        const scans = [...ranges].map((range) => Stream.runCollect(scanStream({ ...common, ...range, limit })))
        return Effect.all(scans, { concurrency: BATCH_CONCURRENCY })
      }),

    compareAndSwap: (key, expected, value, options) =>
      runner.started(() => {
        const before = expected === undefined ? undefined : toValue(expected)
        const cf = cfOf(options)
        const command = swapCommand(codec, toKey(key), before, toValue(value), cf, ttlOf(options), writeGuard(cf))
        const swap = writing(options, (deadlineMs) => runner.runUntil(command, deadlineMs))
        return Effect.map(swap, ({ reply }) => ({
          swapped: reply.succeed,
          previous: reply.previousNotExist ? undefined : own(reply.previousValue)
        }))
      }),
    getKeyTtl: (key, options) =>
      runner.started(() => {
        const whyRefused = (storeId: StoreId) => whyNoTtlRead(routing, storeId)
        const command = { ...ttlCommand(codec, toKey(key), cfOf(options)), whyRefused }
        const deadlineMs = deadline(options)
        const asked = withTtls(routing, deadlineMs, () => runner.runUntil(command, deadlineMs))
        const readTtl = Effect.map(asked, ({ reply }) =>
          reply.notFound ? undefined : reply.ttl === 0 ? Number.POSITIVE_INFINITY : reply.ttl
        )
        if (codec.api !== "V2" || isKnownToHave(routing, "noTtlAfterDelete")) return readTtl
        const readValue = get(key, options).command
        return Effect.gen(function* () {
          const ttl = yield* readTtl
          if (ttl !== Number.POSITIVE_INFINITY) return ttl
          const { reply } = yield* runner.runUntil(readValue, deadlineMs)
          // The key exists, but it may have been written after the first TTL read, so read its TTL again.
          return valueOf(reply) === undefined ? undefined : yield* readTtl
        })
      }),
    checksum: (range = {}, options) =>
      runner.started(() => {
        const deadlineMs = deadline(options)
        let checksum = 0n
        let totalKvs = 0
        let totalBytes = 0
        const each = overRegions(rangeOf(range), (rest) =>
          Effect.map(runner.runUntil(checksumCommand(codec, rest), deadlineMs), ({ region, reply }) => {
            checksum ^= reply.checksum
            totalKvs += reply.totalKvs
            totalBytes += reply.totalBytes
            return region
          })
        )
        return Effect.map(each, () => ({ checksum, totalKvs, totalBytes }))
      }),

    splitRegions: (keys, options) => runner.started(() => splitAt(routing, codec, keyItems(keys), deadline(options))),
    regions: (range = {}, options) =>
      runner.started(() => {
        const bounds = boundsOf(range)
        // List the regions even if no store answers. The API version is then unknown, so their bounds are not decoded.
        const formKnown = Effect.timeoutOption(routing.formKnown(deadline(options)), timeout(options))
        return Effect.flatMap(
          Effect.catchIf(
            formKnown,
            ({ reason }) => reason === "unavailable",
            () => Effect.void
          ),
          () => listRegions(pd, codec, bounds, deadline(options))
        )
      }),
    stores: (options) => runner.started(() => pd.allStores(deadline(options))),
    readBlock: (range, since, backupTs = 0n) =>
      runner.started(() =>
        Effect.flatMap(
          ifServed(
            routing,
            runner.run(blockCommand(codec, range, { isRaw: true, ts: backupTs }, since), settings.timeoutMs)
          ),
          ({ region, reply: { value } }) => {
            const [refusal] = value.errors
            return refusal === undefined
              ? Effect.succeed(blockOf(codec, range, region, value))
              : new KvError({ reason: "refused", code: codeOfText(refusal.abort), message: refusal.abort })
          }
        )
      ),

    stats
  }
}

/** Runs `visit` for one region of the range after another; `visit` returns the region that it reached. */
const overRegions = Effect.fnUntraced(function* (
  range: Range | undefined,
  visit: (rest: Range) => Effect.Effect<CachedRegion, KvError>
): Effect.fn.Return<void, KvError> {
  for (let rest = range; rest !== undefined;) {
    const { end }: CachedRegion = yield* visit(rest)
    rest = end.length === 0 ? undefined : nonEmpty(end, rest.end)
  }
})

const nothing = (): undefined => undefined
