/**
 * The data of a cluster as sorted pages, for backups. Transactional data is read at one timestamp. Raw keys have no versions, so each
 * is read as it is at that moment.
 *
 * With API version V1 both kinds are in the same regions, and a store cannot tell them apart. `findKind` looks at the form of the
 * keys that the regions begin and end with, and refuses a mixture.
 */

import type {
  Block,
  BlockSince,
  CallOptions,
  Clients,
  Entry,
  KvError,
  RawClientService,
  Transaction,
  TxnClientService
} from "@reefkv/client"
import { type OpenCommitFeed, openCommitFeedOf } from "@reefkv/client/internal"
import {
  type ApiVersion,
  type Item,
  isMemcomparable,
  type KeyRange,
  keyText,
  nextKey,
  physicalMsOf
} from "@reefkv/wire"
import { Clock, Effect, type Scope, Stream } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { Batch } from "../common/Batch.ts"
import type { DataKind, Kind } from "../common/Kind.ts"
import type { Pages } from "../common/pages.ts"
import { withRetries } from "../common/withRetries.ts"
import { holdInScope } from "./holdInScope.ts"
import { inSmallParts, smallAtOnce } from "./smallTransactions.ts"

const pageItems = 512
/** A page ends early at this size, so that large values do not fill the memory. */
export const pageBytesMax = 8 * 1024 * 1024
/** Calls for single keys at the same time. */
const callsMax = 64
const timestampBytes = 8
/** `findKind` looks at so many keys from the starts of all regions together, and as many from their ends. */
const sampleKeys = 256

export interface KeyForm {
  readonly apiVersion: ApiVersion
  /** With V2; otherwise undefined. */
  readonly keyspace: { readonly id: number; readonly name: string } | undefined
}

export interface KindData<K extends DataKind = Kind> {
  readonly kind: K
  readonly pages: (range: KeyRange, timestamp: bigint) => Pages<KvError>
  /** Faster than `pages`, but TiKV's stores do not have it. */
  readonly block?: (range: KeyRange, timestamp: bigint, since?: BlockSince) => Effect.Effect<Block, KvError>
  /** Stores the values of the items, and returns how many. It deletes the keys without a value, and leaves out expired ones. */
  readonly write: (items: ReadonlyArray<Item>) => Effect.Effect<number, KvError>
  /** Like `write`, but not atomic. It stores an item only if `check` succeeds, and no other transaction has written its key since then. */
  readonly writeIf?: (
    items: ReadonlyArray<Item>,
    check: Effect.Effect<unknown, KvError>
  ) => Effect.Effect<number, KvError>
}

export interface ClusterData {
  readonly form: KeyForm
  /** The stores are TiKV's, whose settings have other names. */
  readonly isTikv?: boolean
  /** With API version V1 only the kind that the cluster has. */
  readonly kinds: ReadonlyArray<KindData>
  /** For an empty cluster, which can take either kind. */
  readonly kindsFor: (kinds: ReadonlyArray<Kind>) => ReadonlyArray<KindData>
  /** The further column families of raw keys, if the API version has them. With V1 they belong to either kind. */
  readonly families: ReadonlyArray<KindData<DataKind>>
  readonly timestamp: Effect.Effect<bigint, KvError>
  /** How far the newest timestamp is ahead of the clock. Absent means 0. */
  readonly leadMs?: Effect.Effect<number, KvError>
  /** A new timestamp, whose versions in the range are kept until the scope closes. */
  readonly heldTimestamp: (range: KeyRange) => Effect.Effect<bigint, KvError, Scope.Scope>
  /** For a continuous backup. Undefined if the client is not one of ours. */
  readonly openCommitFeed: OpenCommitFeed | undefined
  /** The commit timestamp of the value that a key has at a timestamp, if it has one. */
  readonly commitTsAt?: TxnClientService["commitTsAt"]
  /** The time of the cluster, by which keys expire. The clock of this machine may differ. */
  readonly nowSeconds: () => number
}

/** Reads a range with one request after another. `start` is given as a bound also if it is empty. */
export const pagesOf = (
  range: KeyRange,
  scan: (page: {
    readonly start: Uint8Array
    readonly end?: Uint8Array
    readonly limit: number
  }) => Stream.Stream<Entry, KvError>,
  itemsOf: (entries: ReadonlyArray<Entry>) => Effect.Effect<ReadonlyArray<Item>, KvError>
): Pages<KvError> => {
  let start: Uint8Array | undefined = range.start
  const end = range.end.length === 0 ? {} : { end: range.end }
  return Effect.gen(function* () {
    if (start === undefined) return undefined
    const page = scan({ start, ...end, limit: pageItems })
    const { entries, isFull } = yield* withRetries(
      Effect.suspend(() => {
        let bytes = 0
        const isLast = ([key, value]: Entry): boolean => {
          bytes += key.length + value.length
          return bytes >= pageBytesMax
        }
        return Effect.map(Stream.runCollect(Stream.takeUntil(page, isLast)), (found) => ({
          entries: found,
          isFull: bytes >= pageBytesMax
        }))
      })
    )
    const last = entries.at(-1)
    start = last === undefined || (entries.length < pageItems && !isFull) ? undefined : nextKey(last[0])
    return yield* itemsOf(entries)
  })
}

const writeInto = (own: Transaction, items: ReadonlyArray<Item>): number => {
  for (const { key, value } of items) {
    if (value === undefined) own.delete(key)
    else own.put(key, value)
  }
  return items.filter(({ value }) => value !== undefined).length
}

const txnData = (txn: TxnClientService): KindData => ({
  kind: "txn",
  pages: (range, timestamp) =>
    pagesOf(range, txn.snapshot({ timestamp }).scan, (entries) =>
      Effect.succeed(entries.map(([key, value]) => ({ key, value, expiresAt: 0 })))
    ),
  block: (range, timestamp, since) => withRetries(txn.readBlock(range, timestamp, since)),
  write: (items) => withRetries(txn.transaction((own) => Effect.sync(() => writeInto(own, items)))),
  writeIf: (items, check) => {
    const writePart = (part: ReadonlyArray<Item>) =>
      withRetries(
        // The start timestamp comes first, so that every write after the check is a conflict.
        txn.transaction((own) => Effect.map(Effect.andThen(own.timestamp, check), () => writeInto(own, part)))
      )
    return Effect.map(Effect.forEach(inSmallParts(items), writePart, { concurrency: smallAtOnce }), (counts) =>
      counts.reduce((sum, count) => sum + count, 0)
    )
  }
})

/** `family`: the options that name a column family. */
const rawData = (
  raw: RawClientService,
  hasTtl: boolean,
  nowSeconds: () => number,
  family: CallOptions = {}
): Pick<KindData, "pages" | "write"> => ({
  pages: (range) =>
    pagesOf(
      range,
      (page) => raw.scan({ ...page, ...family }),
      (entries) => {
        if (!hasTtl) return Effect.succeed(entries.map(([key, value]) => ({ key, value, expiresAt: 0 })))
        return Effect.map(
          Effect.forEach(entries, ([key]) => withRetries(raw.getKeyTtl(key, family)), { concurrency: callsMax }),
          (ttls) =>
            entries.flatMap(([key, value], i) => {
              const ttl = ttls[i]
              // It has expired or was deleted since the scan.
              if (ttl === undefined) return []
              return [{ key, value, expiresAt: Number.isFinite(ttl) ? nowSeconds() + ttl : 0 }]
            })
        )
      }
    ),
  write: (items) => {
    const lasting: Array<readonly [Uint8Array, Uint8Array]> = []
    const expiring: Array<readonly [key: Uint8Array, value: Uint8Array, ttlSeconds: number]> = []
    const deleted: Array<Uint8Array> = []
    for (const { expiresAt, key, value } of items) {
      if (value === undefined) deleted.push(key)
      else if (expiresAt === 0) lasting.push([key, value])
      else if (expiresAt > nowSeconds()) expiring.push([key, value, expiresAt - nowSeconds()])
    }
    return Effect.as(
      Effect.all([
        deleted.length === 0 ? Effect.void : withRetries(raw.batchDelete(deleted, family)),
        lasting.length === 0 ? Effect.void : withRetries(raw.batchPut(lasting, family)),
        Effect.forEach(
          expiring,
          ([key, value, ttlSeconds]) => withRetries(raw.put(key, value, { ...family, ttlSeconds })),
          { concurrency: callsMax, discard: true }
        )
      ]),
      lasting.length + expiring.length
    )
  }
})

/** A value of a transaction is stored under its key in memcomparable form, with a timestamp. */
export const isOfTransaction = (key: Uint8Array): boolean =>
  key.length > timestampBytes && isMemcomparable(key.subarray(0, -timestampBytes))

/** Which kind of data a cluster with API version V1 has; `txn` if it is empty. */
export const findKind = Effect.fnUntraced(function* (raw: RawClientService) {
  const ranges = (yield* raw.regions()).map(({ end, start }) => ({ start, ...(end.length === 0 ? {} : { end }) }))
  const eachLimit = Math.ceil(sampleKeys / ranges.length)
  const sample = (options: { readonly reverse: boolean }) =>
    raw.scanBatch(ranges, { ...options, eachLimit, keysOnly: true })
  const keys = [...(yield* sample({ reverse: false })), ...(yield* sample({ reverse: true }))]
    .flat()
    .map(([key]) => key)
  // In this order: a transaction writes its value together with a lock, which then becomes a write record.
  const first = (columnFamily: string) => Stream.runCollect(raw.scan({ columnFamily, limit: 1, keysOnly: true }))
  const [[lock], [write]] = [yield* first("lock"), yield* first("write")]
  // Raw keys can be in these column families too.
  const rawLock = lock === undefined || isMemcomparable(lock[0]) ? undefined : lock[0]
  const rawWrite = write === undefined || isOfTransaction(write[0]) ? undefined : write[0]
  const hasTxn = (lock !== undefined && rawLock === undefined) || (write !== undefined && rawWrite === undefined)
  if (!hasTxn) return keys.length > 0 || (lock ?? write) !== undefined ? "raw" : "txn"
  const rawKey = keys.find((key) => !isOfTransaction(key)) ?? rawLock ?? rawWrite
  if (rawKey !== undefined) {
    return yield* new BackupError({
      message: `the cluster has raw and transactional keys in the same regions. With API version V1 they cannot be told apart. One raw key is ${keyText(rawKey)}`
    })
  }
  return "txn"
})

export const dataOf = Effect.fnUntraced(function* (
  form: KeyForm,
  { raw, txn }: Clients,
  { hasFamilies = form.apiVersion !== "V2" } = {}
) {
  const ofTxn = txnData(txn)
  const clock = yield* Clock.Clock
  const monotonicMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  let origin = 0
  // Each timestamp sets the time again, because a restore can move it.
  const timestamp = Effect.tap(withRetries(Effect.suspend(() => txn.snapshot().timestamp)), (now) =>
    Effect.sync(() => {
      origin = physicalMsOf(now) - monotonicMs()
    })
  )
  yield* timestamp
  const nowSeconds = () => Math.floor((origin + monotonicMs()) / 1_000)
  const hasTtl = form.apiVersion !== "V1"
  const ofRaw: KindData = {
    kind: "raw",
    ...rawData(raw, hasTtl, nowSeconds),
    block: (range, timestamp, since) => withRetries(raw.readBlock(range, since, timestamp))
  }
  const isRaw = form.apiVersion === "V1TTL" || (form.apiVersion === "V1" && (yield* findKind(raw)) === "raw")
  const cluster: ClusterData = {
    form,
    nowSeconds,
    kinds: form.apiVersion === "V2" || form.apiVersion === "DUAL" ? [ofTxn, ofRaw] : [isRaw ? ofRaw : ofTxn],
    kindsFor: (wanted) => [ofTxn, ofRaw].filter(({ kind }) => wanted.includes(kind)),
    openCommitFeed: openCommitFeedOf(txn),
    commitTsAt: txn.commitTsAt,
    families: (hasFamilies ? (["lock", "write"] as const) : []).map((columnFamily) => ({
      kind: `raw-${columnFamily}` as const,
      ...rawData(raw, hasTtl, nowSeconds, { columnFamily })
    })),
    timestamp,
    leadMs: withRetries(Effect.suspend(() => txn.snapshot().leadMs ?? Effect.succeed(0))),
    heldTimestamp: ({ start }) =>
      Effect.suspend(() => {
        const snapshot = txn.snapshot()
        return Effect.andThen(holdInScope(snapshot, start), withRetries(snapshot.timestamp))
      })
  }
  return cluster
})

/** Writes pages of any size. `onItems` does not count expired keys. */
export const writeAll = Effect.fnUntraced(function* <E>(
  data: Pick<KindData, "write">,
  pages: Pages<E>,
  onItems: (items: number) => void
) {
  const batch = new Batch()
  for (let page = yield* pages; page !== undefined; page = yield* pages) {
    for (const item of page) {
      if (!batch.hasRoomFor(item)) onItems(yield* data.write(batch.take()))
      batch.add(item)
    }
    if (page.length > 0) onItems(yield* data.write(batch.take()))
  }
})
