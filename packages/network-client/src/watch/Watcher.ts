/**
 * The feed of one range: registers each part of the watched range at the leader of its region, and again after every error, from the last
 * resolved timestamp. So no change is lost, and ChangeOrder drops what arrives twice.
 *
 * States of a span: locating (its region, then the store) ─▶ registered ─▶ checked (no change since its timestamp can have been
 * deleted) ─▶ … ─▶ at the ceiling, while the reader has enough to do ─▶ locating …
 *
 * A watch has a stream of its own to each store. When one region has sent a commit, the others are asked to resolve its timestamp:
 * idle regions would do so only after seconds. FeedMonitor.ts finds the registrations whose store cannot report an error.
 */
import { GrpcCode, type GrpcError, isDenial } from "@reefkv/grpc"
import { TokenRetries } from "@reefkv/grpc/internal"
import { cdcpb, compareEnds, errorpb, type kvrpcpb, type metapb, type StoreId } from "@reefkv/wire"
import { Effect, type Fiber, Result } from "effect"
import { own } from "../contract/Bytes.ts"
import { codeOfStatus } from "../contract/grpcTexts.ts"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import { isReefKv } from "../contract/Servers.ts"
import { followRegionError } from "../routing/followRegionError.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import type { FeedRequests } from "../store/StoreCall.ts"
import type { StoreConnection } from "../store/Stores.ts"
import { backoffs } from "../time/backoff.ts"
import { type Held, someKey } from "../txn/Holds.ts"
import { gcSafePointOf } from "../txn/safePoints.ts"
import { ChangeOrder, type OrderedRow, type Span } from "./ChangeOrder.ts"
import type { FeedMonitor, QuietFeed } from "./FeedMonitor.ts"
import { rangeDeletionError } from "./rangeDeletion.ts"
import { SpanFinder } from "./SpanFinder.ts"
import { type Blocked, unblock } from "./unblock.ts"

/** The longest wait for the scheduler's safe point before it is asked again. */
const safePointMs = 5_000

const { ChangeDataRequest, ChangeDataRequest_NotifyTxnStatus, Event_LogType, Event_Row_OpType, TxnStatus } = cdcpb

export interface WatcherParts {
  readonly routing: Routing
  readonly random: () => number
  readonly monitor: Pick<FeedMonitor, "isSilent">
  /** Ends locks of transactions that do not run any more, up to a timestamp. Returns a lock that stays. */
  readonly clearLocks: (range: Range, ts: bigint) => Effect.Effect<kvrpcpb.LockInfo | undefined, KvError>
  readonly onLongWait?: Blocked["onLongWait"]
}

/**
 * For a reader that takes changes in large batches. The stores then resolve timestamps only after `Watcher.demand`. Keys and values
 * are not copied, so the reader must not change them.
 */
export interface OnDemand {
  readonly bytesMax: number
  /** Called after each message of a store, and when the watch fails. */
  readonly onProgress: () => void
}

interface StoreStream {
  readonly storeId: StoreId
  readonly connection: StoreConnection
  readonly requests: FeedRequests
  readonly registrations: Map<number, Registration>
  /** The highest timestamp that the store was asked to resolve. */
  askedTs: bigint
}

interface Registration {
  readonly span: Span
  readonly requestId: number
  readonly stream: StoreStream
  readonly region: CachedRegion
  readonly peer: metapb.Peer
  isChecked: boolean
  /** The last resolved timestamp, which counts once the registration is checked. */
  resolvedTs: bigint
  /** The store resolves the timestamps of its own commits without being asked. */
  sentTs: bigint
  /** `resolvedTs` at the last tick of the monitor. */
  monitoredTs: bigint
}

export class Watcher {
  private readonly parts: WatcherParts
  private readonly order: ChangeOrder
  private readonly finder: SpanFinder
  private readonly streams = new Map<StoreId, StoreStream>()
  private readonly registered = new Map<Span, Registration>()
  private readonly fibers = new Set<Fiber.Fiber<void>>()
  private unchecked: Array<Registration> = []
  private isChecking = false
  private isUnblocking = false
  /** Since a store has accepted the last registration. */
  private tokenRetries = new TokenRetries()
  private requestId = 0
  private failure: KvError | undefined
  private isClosed = false
  private reader: (() => void) | undefined
  private readonly onDemand: OnDemand | undefined
  private demandedTs = 0n

  constructor(parts: WatcherParts, range: Range, sinceTs: bigint, onDemand?: OnDemand) {
    this.parts = parts
    this.onDemand = onDemand
    this.order = new ChangeOrder(range, sinceTs, onDemand?.bytesMax ?? parts.routing.settings.watchBytesMax)
    this.finder = new SpanFinder({
      ...parts,
      fork: (effect) => this.fork(effect),
      onFound: (span, found, connection) => this.register(span, found, connection),
      onFailure: (error) => this.fail(error)
    })
    this.start(this.order.spans[0] as Span)
  }

  /**
   * Returns the next changes, at least one, or the error that has ended the watch. If there are no changes yet, it returns
   * undefined, and calls `onReady` once when it is worth asking again.
   */
  take(onReady: () => void): ReadonlyArray<OrderedRow> | KvError | undefined {
    if (this.failure !== undefined) return this.failure
    if (!this.order.advance()) {
      this.reader = onReady
      return undefined
    }
    const taken = this.order.take()
    this.resumeSpans()
    return taken
  }

  /** See `ChangeOrder.takenTs`. */
  get takenTs(): bigint {
    return this.order.takenTs
  }
  /** All changes up to this timestamp have arrived. It also rises while nothing changes. */
  get orderedTs(): bigint {
    return this.order.orderedTs
  }
  get waitingBytes(): number {
    return this.order.size
  }
  /** See `ChangeOrder.isFull`. */
  get isFull(): boolean {
    return this.order.isFull
  }
  /** Asks the stores to resolve a timestamp of the scheduler. Only for a Watcher with `OnDemand`. */
  demand(ts: bigint): void {
    if (ts > this.demandedTs) this.demandedTs = ts
    this.askOthers()
  }

  get hasEnded(): boolean {
    return this.isClosed
  }
  /** True if the stores have sent the older changes of all spans, and send new ones as they happen. */
  get isServed(): boolean {
    return this.order.spans.every((span) => {
      const registration = this.registered.get(span)
      return registration?.isChecked === true && !this.parts.monitor.isSilent(registration.stream.storeId)
    })
  }

  /** The stores hold the safe point for a watch that keeps up. This is for one that waits for a store, or whose reader is slow. */
  held(): Held | undefined {
    if (this.isClosed) return undefined
    const { neededTs, orderedTs, spans } = this.order
    const ts = neededTs ?? (this.isServed ? undefined : orderedTs)
    return ts === undefined ? undefined : { ts, key: keyIn(spans[0] as Span) }
  }

  quietFeeds(): ReadonlyArray<QuietFeed> {
    const quiet: Array<QuietFeed> = []
    for (const registration of this.registered.values()) {
      const { monitoredTs, region, resolvedTs, span, stream } = registration
      registration.monitoredTs = resolvedTs
      if (resolvedTs > monitoredTs) continue
      const move = () => this.move(registration)
      quiet.push({ region, connection: stream.connection, key: keyIn(span), move })
    }
    return quiet
  }

  close(): void {
    this.isClosed = true
    this.finder.close()
    const streams = [...this.streams.values()]
    this.streams.clear()
    this.registered.clear()
    for (const { requests } of streams) requests.cancel()
    for (const fiber of this.fibers) fiber.interruptUnsafe()
  }

  fail(error: KvError): void {
    if (this.isClosed) return
    this.failure = error
    this.close()
    this.wakeReader()
    this.onDemand?.onProgress()
  }

  // ---- a span gets its changes from a store

  private start(span: Span): void {
    const registration = this.registered.get(span)
    if (registration !== undefined) this.release(registration)
    this.finder.find(span)
  }

  private move(registration: Registration): void {
    const { span, stream } = registration
    if (this.registered.get(span) !== registration) return
    this.release(registration)
    this.order.restart(span)
    if (stream.registrations.size === 0) this.cancel(stream)
    this.finder.find(span)
  }

  /** Its spans register again. */
  private cancel(stream: StoreStream): void {
    this.streams.delete(stream.storeId)
    stream.requests.cancel()
    for (const { span } of stream.registrations.values()) {
      this.registered.delete(span)
      this.order.restart(span)
      this.finder.findLater(span, backoffs.noLeader)
    }
  }

  private register(whole: Span, region: CachedRegion, connection: StoreConnection): void {
    const { codec } = this.parts.routing
    let span = whole
    if (compareEnds(region.end, whole.range.end) < 0) {
      const [left, right] = this.order.split(whole, region.end)
      span = left
      this.start(right)
    }
    const { joined, replaced } = this.order.join(span, region)
    span = joined
    for (const one of replaced) {
      const registration = this.registered.get(one)
      if (registration !== undefined) this.release(registration)
      this.finder.forget(one)
    }
    const stream = this.streamTo(connection)
    const { peer } = region
    const requestId = ++this.requestId
    const { resolvedTs } = span
    const registration: Registration = {
      span,
      requestId,
      stream,
      region,
      peer,
      isChecked: false,
      resolvedTs,
      sentTs: resolvedTs,
      monitoredTs: resolvedTs
    }
    stream.registrations.set(requestId, registration)
    // It does not know what the store was asked before.
    stream.askedTs = 0n
    this.registered.set(span, registration)
    const { end, start } = codec.encodeRegionRange(span.range)
    stream.requests.write(
      ChangeDataRequest.create({
        regionId: region.id,
        regionEpoch: region.region.regionEpoch,
        checkpointTs: resolvedTs,
        startKey: start,
        endKey: end,
        wantsRangeDeletions: isReefKv(this.parts.routing),
        requestId
      })
    )
  }

  private streamTo(connection: StoreConnection): StoreStream {
    const { storeId } = connection
    const known = this.streams.get(storeId)
    if (known?.connection === connection) return known
    if (known !== undefined) this.cancel(known)
    const requests = connection.feed({
      message: (message) => {
        if (this.streams.get(storeId) === stream) this.onMessage(stream, message)
      },
      ended: (error) => {
        if (this.streams.get(storeId) === stream) this.onLost(stream, error)
      }
    })
    const stream: StoreStream = { storeId, connection, requests, registrations: new Map(), askedTs: 0n }
    this.streams.set(storeId, stream)
    // Before the first registration, so that the store sends commits only.
    this.ask(stream, undefined)
    return stream
  }

  // ---- what stores send

  private onMessage(stream: StoreStream, { events, resolvedTs: batch }: cdcpb.ChangeDataEvent): void {
    for (const { event, requestId } of events) {
      const registration = stream.registrations.get(requestId)
      if (registration === undefined || event === undefined) continue
      if (event.case === "entries") for (const row of event.value.entries) this.onRow(registration, row)
      else if (event.case === "resolvedTs") this.onResolved(registration, event.value)
      else if (event.case === "error") this.onError(registration, event.value)
    }
    // TiKV's form for many regions.
    for (const regionId of batch?.regions ?? []) {
      for (const registration of stream.registrations.values()) {
        if (registration.region.id === regionId) this.onResolved(registration, batch?.ts ?? 0n)
      }
    }
    if (!this.isClosed) this.advance()
  }

  private advance(): void {
    if (this.order.advance()) this.wakeReader()
    this.askOthers()
    this.onDemand?.onProgress()
  }

  private onRow(registration: Registration, row: cdcpb.Event_Row): void {
    const { commitTs, key, opType, startTs, type, value } = row
    if (type === Event_LogType.INITIALIZED) {
      this.finder.succeeded(registration.span)
      this.tokenRetries = new TokenRetries()
      this.check(registration)
      return
    }
    // TiKV sends the long value of a COMMIT with the prewrite. It can be read later, so prewrites need no memory here.
    if (type !== Event_LogType.COMMIT && type !== Event_LogType.COMMITTED) return
    const isPut = opType === Event_Row_OpType.PUT
    const hasValue = isPut && (type === Event_LogType.COMMITTED || value.length > 0)
    if (this.onDemand === undefined && commitTs > registration.sentTs) registration.sentTs = commitTs
    this.order.add(registration.span, {
      type: isPut ? "put" : "delete",
      key: this.keep(this.parts.routing.codec.decodeKey(key)),
      value: hasValue ? this.keep(value) : undefined,
      startTs,
      commitTs
    })
  }

  /** A program may change the bytes that it gets, or keep one row and with it the memory of a whole message. */
  private keep(bytes: Uint8Array): Uint8Array {
    return this.onDemand === undefined ? own(bytes) : bytes
  }

  private onResolved(registration: Registration, ts: bigint): void {
    if (ts > registration.resolvedTs) registration.resolvedTs = ts
    if (registration.isChecked) this.resolve(registration)
  }

  private resolve(registration: Registration): void {
    const { resolvedTs, span } = registration
    this.order.resolve(span, resolvedTs)
    if (this.order.isAtCeiling(span)) this.release(registration)
  }

  private release({ region, requestId, span, stream }: Registration): void {
    stream.requests.write(
      ChangeDataRequest.create({ regionId: region.id, requestId, request: { case: "deregister", value: {} } })
    )
    stream.registrations.delete(requestId)
    this.registered.delete(span)
  }

  private onError(registration: Registration, error: cdcpb.Error): void {
    const { peer, region, requestId, span, stream } = registration
    const { cache, stores } = this.parts.routing
    stream.registrations.delete(requestId)
    this.registered.delete(span)
    this.order.restart(span)
    const { congested, epochNotMatch, notLeader, regionNotFound, serverIsBusy } = error
    if (error.rangeDeleted !== undefined) {
      this.fail(rangeDeletionError(span.resolvedTs))
      return
    }
    if (congested !== undefined) {
      this.finder.findLater(span, backoffs.notReady)
      return
    }
    if ([epochNotMatch, notLeader, regionNotFound, serverIsBusy].every((known) => known === undefined)) {
      const required = error.compatibility?.requiredVersion
      const why = required === undefined ? JSON.stringify(error, showBigints) : `it needs ${required}`
      this.fail(new KvError({ reason: "refused", message: `watch: store ${stream.storeId} refuses it: ${why}` }))
      return
    }
    const regional = errorpb.Error.create({ epochNotMatch, notLeader, regionNotFound, serverIsBusy })
    const next = followRegionError(cache, stores, region, peer, regional)
    if (next.kind === "wait") this.finder.findLater(span, next.backoff, next.minimumMs)
    else this.finder.findLater(span, backoffs.noLeader)
  }

  private onLost(stream: StoreStream, error: GrpcError | undefined): void {
    const { cache, stores } = this.parts.routing
    this.streams.delete(stream.storeId)
    if (error?.code === GrpcCode.unimplemented) {
      const message = `watch: store ${stream.storeId} has no change feed: ${error.message}`
      this.fail(new KvError({ reason: "refused", message, cause: error }))
      return
    }
    const isDenied = error !== undefined && isDenial(error)
    if (isDenied && !this.mayRenewToken(error)) {
      const message = `watch: store ${stream.storeId}: ${error.message}`
      this.fail(new KvError({ reason: "denied", code: codeOfStatus(error), message, cause: error }))
      return
    }
    // A store that refuses an old token is well, and still leads its regions.
    if (!isDenied) stores.suspect(stream.storeId)
    for (const { peer, region, span } of stream.registrations.values()) {
      this.registered.delete(span)
      this.order.restart(span)
      if (!isDenied && region.live && !cache.nextPeer(region, peer)) cache.drop(region)
      this.finder.findLater(span, backoffs.storeUnreachable)
    }
  }

  /** True if a new token may help. The spans wait before their next attempt, and longer each time. */
  private mayRenewToken(error: GrpcError): boolean {
    const renew = this.tokenRetries.after(error, this.parts.routing.renewToken)
    if (renew === undefined) return false
    this.fork(
      Effect.catch(renew, ({ message }) =>
        Effect.sync(() =>
          this.fail(new KvError({ reason: "denied", message: `watch: there is no new token: ${message}` }))
        )
      )
    )
    return true
  }

  private resumeSpans(): void {
    if (this.order.resume()) for (const span of [...this.order.spans]) this.start(span)
  }

  // ---- no change since the span's timestamp can have been deleted

  private check(registration: Registration): void {
    this.unchecked.push(registration)
    if (this.isChecking) return
    this.isChecking = true
    this.fork(this.checks)
  }

  /** The safe point is read after the scan. So what was scanned has every change after it. */
  private readonly checks: Effect.Effect<void> = Effect.suspend(() => {
    const registrations = this.unchecked
    this.unchecked = []
    if (registrations.length === 0) {
      this.isChecking = false
      return Effect.void
    }
    const { routing } = this.parts
    return Effect.flatMap(Effect.result(gcSafePointOf(routing, routing.runner.nowMs() + safePointMs)), (answer) => {
      if (Result.isSuccess(answer)) this.onChecked(registrations, answer.success)
      else if (answer.failure.reason === "unavailable") this.unchecked.push(...registrations)
      else this.fail(answer.failure)
      return this.checks
    })
  })

  private onChecked(registrations: ReadonlyArray<Registration>, safePoint: bigint): void {
    for (const registration of registrations) {
      const { span } = registration
      if (this.registered.get(span) !== registration) continue
      if (span.resolvedTs < safePoint) {
        const message = `watch: the stores have deleted changes after revision ${span.resolvedTs}; they have those after ${safePoint}. Read the data again, and watch from the timestamp of that snapshot`
        this.fail(new KvError({ reason: "too-old", code: "history-collected", message }))
        return
      }
      registration.isChecked = true
      this.resolve(registration)
    }
    this.advance()
  }

  // ---- changes that wait for other regions

  private askOthers(): void {
    const { order } = this
    const awaitedTs = this.onDemand === undefined ? order.awaitedTs : order.reachable(this.demandedTs)
    if (awaitedTs === undefined || awaitedTs <= order.orderedTs || this.isClosed) return
    for (const stream of this.streams.values()) {
      let lowestTs = awaitedTs
      let isWanted = false
      for (const { resolvedTs, sentTs } of stream.registrations.values()) {
        if (resolvedTs < lowestTs) lowestTs = resolvedTs
        if (resolvedTs < awaitedTs && sentTs < awaitedTs) isWanted = true
      }
      // One question at a time.
      if (isWanted && lowestTs >= stream.askedTs) this.ask(stream, awaitedTs)
    }
    if (this.isUnblocking) return
    this.isUnblocking = true
    const unblocked = unblock({
      routing: this.parts.routing,
      ranges: () => this.spansBelow(awaitedTs).map(({ range }) => range),
      onLongWait: this.parts.onLongWait,
      clearLocks: (range) => this.parts.clearLocks(range, awaitedTs),
      offer: (schedulerTs) => {
        const streams = this.spansBelow(awaitedTs).flatMap((span) => this.registered.get(span)?.stream ?? [])
        for (const stream of new Set(streams)) this.ask(stream, awaitedTs, schedulerTs)
      }
    })
    this.fork(
      Effect.map(unblocked, () => {
        this.isUnblocking = false
        this.askOthers()
      })
    )
  }

  private spansBelow(ts: bigint): ReadonlyArray<Span> {
    const { order } = this
    return order.orderedTs >= order.reachable(ts) ? [] : order.spans.filter(({ resolvedTs }) => resolvedTs < ts)
  }

  /** Without `ts` it is the first request of a stream. For that and for `schedulerTs`, see `notify_txn_status` in the store's ChangeFeed.ts. */
  private ask(stream: StoreStream, ts: bigint | undefined, schedulerTs = 0n): void {
    // This request ends the process of a TiKV store, which resolves timestamps by itself. Source: tikv `cdc/src/service.rs`.
    if (!isReefKv(this.parts.routing)) return
    if (ts !== undefined && ts > stream.askedTs) stream.askedTs = ts
    const first = this.onDemand === undefined ? [] : [TxnStatus.create({ isRolledBack: true })]
    const txnStatus = ts === undefined ? first : [TxnStatus.create({ commitTs: ts, startTs: schedulerTs })]
    const value = ChangeDataRequest_NotifyTxnStatus.create({ txnStatus })
    stream.requests.write(ChangeDataRequest.create({ request: { case: "notifyTxnStatus", value } }))
  }

  private wakeReader(): void {
    const { reader } = this
    this.reader = undefined
    reader?.()
  }

  private fork(effect: Effect.Effect<void>): void {
    const fiber = this.parts.routing.fork(effect)
    this.fibers.add(fiber)
    fiber.addObserver(() => this.fibers.delete(fiber))
  }
}

export const keyIn = ({ range: { start } }: Pick<Span, "range">): Uint8Array => (start.length === 0 ? someKey : start)

const showBigints = (_: string, value: unknown): unknown => (typeof value === "bigint" ? String(value) : value)
