/**
 * The change feed of one range. The range is divided into spans, and each span is registered at the leader of its
 * region. After an error, the span registers again from its last resolved timestamp. So no change is lost, and
 * ChangeOrder drops duplicates.
 *
 * States of a span: locating (its region, then the store) ─▶ registered ─▶ checked (garbage collection cannot have
 * deleted a change that it needs) ─▶ … ─▶ paused at the ceiling, while the buffer is full ─▶ locating …
 *
 * StoreAsker.ts requests resolved timestamps from ReefKV's stores, and the folder `tikv` has what differs on TiKV.
 * FeedMonitor.ts finds the registrations whose store cannot report an error. SpanHistories.ts tracks whether the stores
 * still have what they sent.
 */
import { GrpcCode, type GrpcError, isDenial, TokenRetries } from "@reefkv/rpc"
import { cdcpb, compareEnds, errorpb, type StoreId } from "@reefkv/wire"
import { Effect, type Fiber } from "effect"
import { codeOfStatus } from "../contract/grpcTexts.ts"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import { TokenOutage } from "../contract/tokenOutage.ts"
import { followRegionError } from "../routing/followRegionError.ts"
import type { CachedRegion } from "../routing/RegionCache.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import type { FeedListener } from "../store/StoreCall.ts"
import type { StoreConnection } from "../store/Stores.ts"
import { backoffs } from "../time/backoff.ts"
import { type Held, someKey } from "../txn/history/Holds.ts"
import { ChangeOrder, type OrderedRow, type Span } from "./ChangeOrder.ts"
import type { QuietFeed } from "./FeedMonitor.ts"
import { collectedError, finalError } from "./feedErrors.ts"
import { changeIn, deregisterRequest, registerRequest } from "./feedMessages.ts"
import type { Registration, StoreStream, WatcherParts } from "./Registration.ts"
import { SafePointCheck } from "./SafePointCheck.ts"
import { SpanFinder } from "./SpanFinder.ts"
import { type ReadPosition, SpanHistories } from "./SpanHistories.ts"
import { StoreAsker } from "./StoreAsker.ts"
import { TikvSpans } from "./tikv/TikvSpans.ts"
import { openTikvFeed } from "./tikv/TikvStream.ts"

const { Event_LogType } = cdcpb

/** What the stores have said about raw writes, by region id. */
export interface RawWriteNotes {
  /** The regions that may have had raw writes. The reader removes them. */
  readonly regions: Set<number>
  /** The regions whose present leader reports raw writes. */
  readonly reporting: Set<number>
}

/**
 * The options for a reader that takes changes in large batches. The stores then resolve timestamps only after
 * `Watcher.demand`. Keys and values are not copied, so the reader must not change them.
 */
export interface OnDemand {
  readonly bytesMax: number
  /** Called after each message of a store, and when the watch fails. */
  readonly onProgress: () => void
  readonly rawWrites: RawWriteNotes
}

export class Watcher {
  readonly histories: SpanHistories
  private readonly parts: WatcherParts
  private readonly order: ChangeOrder
  private readonly finder: SpanFinder
  private readonly streams = new Map<StoreId, StoreStream>()
  private readonly registered = new Map<Span, Registration>()
  private readonly fibers = new Set<Fiber.Fiber<void>>()
  private readonly asker: StoreAsker
  private readonly tikv: TikvSpans
  private readonly safePoint: SafePointCheck
  /** The token renewals since a store last accepted a registration. */
  private tokenRetries = new TokenRetries()
  /** `failed` means that the token function has an outage. The next refusal of the old token calls it again. */
  private renewal: "running" | "failed" | undefined
  private requestId = 0
  private failure: KvError | undefined
  private isClosed = false
  private reader: (() => void) | undefined
  private readonly onDemand: OnDemand | undefined

  constructor(parts: WatcherParts, range: Range, sinceTs: bigint, onDemand?: OnDemand) {
    this.parts = parts
    this.onDemand = onDemand
    this.order = new ChangeOrder(range, sinceTs, onDemand?.bytesMax ?? parts.routing.settings.watchBytesMax)
    this.histories = new SpanHistories(this.order.spans[0] as Span, parts.positions ?? [])
    const fork = (effect: Effect.Effect<void>) => this.fork(effect)
    const onFailure = (error: KvError) => this.fail(error)
    const { order, registered, streams } = this
    this.asker = new StoreAsker({ ...parts, fork, order, registered, streams, isOnDemand: onDemand !== undefined })
    this.tikv = new TikvSpans(parts)
    this.safePoint = new SafePointCheck({
      routing: parts.routing,
      fork,
      onRead: (registrations, safePoint) => this.onChecked(registrations, safePoint),
      onFailure
    })
    this.finder = new SpanFinder({
      ...parts,
      fork,
      onFound: (span, found, connection) => this.register(span, found, connection),
      onFailure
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

  /** `take` has returned all changes up to this timestamp, and no later change. */
  get takenTs(): bigint {
    return this.order.takenTs
  }
  /** All changes up to this timestamp have arrived. It also rises while nothing changes. */
  get orderedTs(): bigint {
    return this.order.orderedTs
  }
  get positions(): ReadonlyArray<ReadPosition> {
    return this.histories.of(this.order.spans)
  }
  requireContinuations(): void {
    this.histories.requireContinuations(this.order.spans)
  }
  get waitingBytes(): number {
    return this.order.size
  }
  /** True if the buffer is full, so that the feed makes no progress until the reader takes changes. */
  get isFull(): boolean {
    return this.order.isFull
  }
  /**
   * Asks the stores to resolve `ts`, which must come from the scheduler. Use this only on a Watcher with `OnDemand`.
   */
  demand(ts: bigint, isUrgent = false): void {
    if (!this.isClosed) this.asker.demand(ts, isUrgent)
  }
  /**
   * The timestamp of the newest commit that has arrived but is not ordered yet. It is only defined on TiKV, because
   * ReefKV's stores resolve a commit at once.
   */
  get unorderedTs(): bigint | undefined {
    return isKnownToHave(this.parts.routing, "resolveOnRequest") ? undefined : this.order.awaitedTs
  }

  get hasEnded(): boolean {
    return this.isClosed
  }
  get isRegistered(): boolean {
    return this.order.spans.every((span) => this.registered.has(span))
  }
  get slowestKey(): Uint8Array {
    return keyIn(this.order.spans.reduce((slowest, span) => (span.resolvedTs < slowest.resolvedTs ? span : slowest)))
  }
  /** True if the stores have sent the older changes of all spans, and send new ones as they happen. */
  get isServed(): boolean {
    return this.order.spans.every((span) => {
      const registration = this.registered.get(span)
      return registration?.isChecked === true && !this.parts.monitor.isSilent(registration.stream.storeId)
    })
  }

  /**
   * Returns the timestamp to protect from garbage collection while the watch waits for a store or its reader is slow.
   * For a watch that keeps up, the stores hold back the safe point themselves.
   */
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

  // ---- registering spans at stores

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

  /** Cancels a stream, and lets its spans register again. */
  private cancel(stream: StoreStream): void {
    this.histories.onEnded(stream.history)
    this.streams.delete(stream.storeId)
    stream.requests.cancel()
    for (const { span } of stream.registrations.values()) {
      this.registered.delete(span)
      this.order.restart(span)
      this.finder.findLater(span, backoffs.noLeader)
    }
  }

  private register(whole: Span, region: CachedRegion, connection: StoreConnection): void {
    const bounds = this.tikv.boundsOf(whole, region)
    let span = whole
    if (compareEnds(bounds.end, whole.range.end) < 0) {
      const [left, right] = this.order.split(whole, bounds.end)
      this.histories.onSplit(whole, left, right)
      span = left
      this.start(right)
    }
    const { joined, replaced } = this.order.join(span, bounds)
    this.histories.onJoin(joined, replaced)
    span = joined
    for (const one of replaced) {
      const registration = this.registered.get(one)
      if (registration !== undefined) this.release(registration)
      this.finder.forget(one)
    }
    const stream = this.streamTo(connection)
    const { peer } = region
    const requestId = ++this.requestId
    // On TiKV, start from the highest timestamp that was resolved before. Otherwise a reader that is catching up would
    // wait a whole interval for a resolved timestamp after each ceiling.
    const resolvedTs =
      isKnownToHave(this.parts.routing, "resolveOnRequest") || span.offeredTs < span.resolvedTs
        ? span.resolvedTs
        : span.offeredTs
    const registration: Registration = {
      span,
      requestId,
      stream,
      region,
      peer,
      isPolled: this.tikv.isPolled(span),
      isChecked: false,
      resolvedTs,
      sentTs: resolvedTs,
      monitoredTs: resolvedTs
    }
    stream.registrations.set(requestId, registration)
    // Reset `askedTs`, because earlier requests to resolve a timestamp do not cover the new registration.
    stream.askedTs = 0n
    this.registered.set(span, registration)
    if (registration.isPolled) this.poll(registration)
    else this.send(registration)
  }

  private poll(registration: Registration): void {
    const { span } = registration
    const isCurrent = () => this.registered.get(span) === registration
    const polling = Effect.match(this.tikv.fence(span), {
      onSuccess: (ts) => {
        registration.resolvedTs = ts
        if (isCurrent()) this.send(registration)
      },
      onFailure: (error) => {
        if (error.reason !== "unavailable" && error.reason !== "deadline") this.fail(error)
        else if (isCurrent()) {
          this.release(registration)
          this.finder.findLater(span, backoffs.notReady)
        }
      }
    })
    this.fork(polling)
  }

  private send(registration: Registration): void {
    const { span, stream } = registration
    stream.requests.write(registerRequest(this.parts.routing, registration, this.histories.toCheck(span)))
  }

  private streamTo(connection: StoreConnection): StoreStream {
    const { storeId } = connection
    const known = this.streams.get(storeId)
    if (known?.connection === connection) return known
    if (known !== undefined) this.cancel(known)
    const listener: FeedListener = {
      message: (message) => {
        if (this.streams.get(storeId) === stream) this.onMessage(stream, message)
      },
      ended: (error) => {
        if (this.streams.get(storeId) === stream) this.onLost(stream, error)
      }
    }
    const { routing } = this.parts
    const requests = isKnownToHave(routing, "plainFeed")
      ? connection.feed(listener)
      : openTikvFeed(connection, routing.pd.clusterId, listener)
    const history = this.histories.onOpened(storeId)
    const stream: StoreStream = { storeId, connection, requests, registrations: new Map(), askedTs: 0n, history }
    this.streams.set(storeId, stream)
    this.asker.greet(stream)
    return stream
  }

  // ---- what stores send

  private onMessage(stream: StoreStream, { events }: cdcpb.ChangeDataEvent): void {
    for (const envelope of events) {
      const { event, position, requestId } = envelope
      const registration = stream.registrations.get(requestId)
      if (registration === undefined || event === undefined) continue
      if (envelope.rawWritten) this.onDemand?.rawWrites.regions.add(registration.region.id)
      if (event.case === "entries") for (const row of event.value.entries) this.onRow(registration, row, envelope)
      else if (event.case === "resolvedTs") this.onResolved(registration, event.value, position)
      else if (event.case === "error") this.onError(registration, event.value)
    }
    if (this.isClosed) return
    this.advance()
  }

  private advance(): void {
    if (this.order.advance()) this.wakeReader()
    if (!this.isClosed) this.asker.askOthers()
    this.onDemand?.onProgress()
  }

  private onRow(
    registration: Registration,
    row: cdcpb.Event_Row,
    { historyKept, position, rawWritten }: cdcpb.Event
  ): void {
    const { commitTs, startTs, type } = row
    if (type === Event_LogType.INITIALIZED) {
      const isProved = this.histories.onAccepted(registration.span, registration.stream.history, position, historyKept)
      if (rawWritten) this.onDemand?.rawWrites.reporting.add(registration.region.id)
      else this.onDemand?.rawWrites.reporting.delete(registration.region.id)
      this.finder.succeeded(registration.span)
      this.tokenRetries = new TokenRetries()
      if (this.renewal === "failed") this.renewal = undefined
      this.safePoint.check(registration)
      const { onUnknownHistory } = this.parts
      // Call it outside this message, whose further events must not meet a closed Watcher.
      if (!isProved && onUnknownHistory !== undefined)
        this.parts.routing.fork(Effect.map(Effect.yieldNow, onUnknownHistory))
      return
    }
    if (type === Event_LogType.PREWRITE && registration.isPolled && startTs < registration.resolvedTs) {
      registration.resolvedTs = startTs
    }
    const change = changeIn(this.parts.routing, row, this.onDemand === undefined)
    if (change === undefined) return
    if (this.onDemand === undefined && commitTs > registration.sentTs) registration.sentTs = commitTs
    this.order.add(registration.span, change)
    if (this.unorderedTs !== undefined) this.parts.onUnordered?.(change)
  }

  private onResolved(registration: Registration, ts: bigint, position: cdcpb.Event["position"]): void {
    if (position !== undefined) this.histories.onPosition(registration.span, registration.stream.history, position)
    if (registration.isPolled) {
      if (!registration.isChecked) return
      this.order.restart(registration.span)
      this.start(registration.span)
      return
    }
    if (ts > registration.resolvedTs) registration.resolvedTs = ts
    else if (!isKnownToHave(this.parts.routing, "resolveOnRequest")) this.fork(this.tikv.unlock(registration))
    if (registration.isChecked) this.resolve(registration)
  }

  private resolve(registration: Registration): void {
    const { resolvedTs, span } = registration
    this.order.resolve(span, resolvedTs)
    if (this.order.isAtCeiling(span)) this.release(registration)
  }

  private release(registration: Registration): void {
    const { requestId, span, stream } = registration
    stream.requests.write(deregisterRequest(registration))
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
    const failure = finalError(registration, error) ?? this.tikv.starvation(registration, regionNotFound !== undefined)
    if (failure !== undefined) {
      this.fail(failure)
      return
    }
    if (congested !== undefined) {
      this.finder.findLater(span, backoffs.notReady)
      return
    }
    const regional = errorpb.Error.create({ epochNotMatch, notLeader, regionNotFound, serverIsBusy })
    const next = followRegionError(cache, stores, region, peer, regional)
    if (next.kind === "wait") this.finder.findLater(span, next.backoff, next.minimumMs)
    else this.finder.findLater(span, backoffs.noLeader)
  }

  private onLost(stream: StoreStream, error: GrpcError | undefined): void {
    if (error?.code === GrpcCode.unauthenticated) this.histories.onTokenRefused(stream.history)
    else this.histories.onEnded(stream.history)
    const backoff = this.renewal === undefined ? backoffs.storeUnreachable : backoffs.token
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
    // A store that refuses an expired token is healthy, and still leads its regions.
    if (!isDenied) stores.suspect(stream.storeId)
    for (const { peer, region, span } of stream.registrations.values()) {
      this.registered.delete(span)
      this.order.restart(span)
      if (!isDenied && region.live && !cache.nextPeer(region, peer)) cache.drop(region)
      this.finder.findLater(span, isDenied ? backoff : backoffs.storeUnreachable)
    }
  }

  /**
   * Starts to renew the token, and returns true, if a new token may help. The spans back off before their next attempt.
   */
  private mayRenewToken(error: GrpcError): boolean {
    const renew = this.tokenRetries.after(error, this.parts.routing.renewToken)
    if (renew === undefined) return false
    if (this.renewal === "running") return true
    this.renewal = "running"
    const renewing = Effect.match(renew, {
      onSuccess: () => {
        this.renewal = undefined
      },
      onFailure: (cause) => {
        this.renewal = "failed"
        if (cause instanceof TokenOutage) return
        this.fail(new KvError({ reason: "denied", message: `watch: there is no new token: ${cause.message}` }))
      }
    })
    this.fork(renewing)
    return true
  }

  private resumeSpans(): void {
    if (this.order.resume()) for (const span of [...this.order.spans]) this.start(span)
  }

  /**
   * Compares each span's position with the GC safe point, and fails the watch if changes that it needs may have been
   * deleted.
   */
  private onChecked(registrations: ReadonlyArray<Registration>, safePoint: bigint): void {
    for (const registration of registrations) {
      const { span } = registration
      if (this.registered.get(span) !== registration) continue
      if (span.resolvedTs < safePoint) {
        this.fail(collectedError(span.resolvedTs, safePoint))
        return
      }
      registration.isChecked = true
      this.resolve(registration)
    }
    this.advance()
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
