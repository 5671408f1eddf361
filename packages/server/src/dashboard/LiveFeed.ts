/**
 * `GET /dashboard/api/live`: the cluster as a stream, to any number of pages.
 *
 *   no page ─▶ the first page connects: observe the regions, open the stores' event streams ─▶ a change every 250 ms
 *      ▲                                                                                           │
 *      └── the last page has been gone for `lingerMs`: nothing is observed, and nothing is kept ◀──┘
 *
 * A page that connects again within that time gets the changes that it missed.
 *
 * With `?once`, the response ends after those changes, or after the state. Browsers poll in this way, because all their
 * tabs share six connections to a host, and a stream would hold one of them.
 */
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Clock, Effect, FiberHandle, type Scope } from "effect"
import { CLUSTER_VERSION } from "../contract/clusterVersion.ts"
import { CHANGE_INTERVAL_MS, type EventRow } from "../contract/dashboard.ts"
import type { Recorded } from "../events/EventRing.ts"
import { eventRow } from "../events/eventRow.ts"
import type { ProcessEvent, ProcessEvents } from "../events/ProcessEvent.ts"
import { memberRows, problemsWithRisks } from "../monitoring/memberRows.ts"
import { eventBatch, eventStream, lastEventId, messageText } from "../port/eventStream.ts"
import type { HttpRequest, HttpResponse, HttpStream } from "../port/HttpServer.ts"
import { type HttpRefusal, refuse } from "../port/Routes.ts"
import { type Change, ChangeLog } from "./ChangeLog.ts"
import { ClusterEvents } from "./ClusterEvents.ts"
import { backupRow, operatorRow, regionRow, replicationRow, schedulerRow, storeRow } from "./rows.ts"
import { Snapshot } from "./Snapshot.ts"
import { makeStoreStreams } from "./StoreStreams.ts"
import type { Traffic } from "./Traffic.ts"

const lingerMs = 30_000
/** Finding problems looks at every region, so it is done in every fourth iteration only. */
const problemsEvery = 4
const pagesMax = 64
/** Short, so that a reader can soon tell a quiet scheduler from a frozen one. */
const pingMs = 2_000
const rowsAtOnce = 512

export interface LiveFeed {
  readonly open: (request: HttpRequest) => Effect.Effect<HttpResponse, HttpRefusal>
  /**
   * The known events, oldest first. Events of stores are known only for the periods in which a page was connected, and
   * shortly before.
   */
  readonly events: () => ReadonlyArray<EventRow>
}

export const makeLiveFeed = Effect.fnUntraced(function* (
  scheduler: SchedulerServiceShape,
  processEvents: ProcessEvents,
  traffic: Traffic
): Effect.fn.Return<LiveFeed, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const snapshot = new Snapshot((status) => regionRow(traffic.withRates(status)))
  const log = new ChangeLog(nowMs() * 1_000)
  const events = new ClusterEvents(nowMs)
  const streams = yield* makeStoreStreams((row) => events.add(row))
  const pages = new Set<HttpStream>()
  const running = yield* FiberHandle.make<void>()
  /** Stops observing regions and events. Undefined while the feed is not running. */
  let stopObserving: (() => void) | undefined
  let pageSeenMs = 0
  let iteration = 0
  /** The id of the last event of the scheduler itself that was added to `events`. */
  let ownEventId = 0
  const addOwnEvent = (recorded: Recorded<ProcessEvent>): void => {
    ownEventId = recorded.id
    events.add(eventRow(recorded))
  }

  const readLists = Effect.gen(function* () {
    const stores = yield* scheduler.stores
    yield* streams.set(
      stores
        .filter(({ store }) => store.statusAddress !== "" && store.state !== metapb.StoreState.Tombstone)
        .map(({ store }) => ({ storeId: store.id, statusAddress: store.statusAddress }))
    )
    const lists = {
      stores: stores.map(storeRow),
      members: yield* memberRows(scheduler),
      operators: (yield* scheduler.operators).map(operatorRow),
      schedulers: (yield* scheduler.schedulers).map(schedulerRow)
    }
    if (iteration++ % problemsEvery !== 0) return lists
    return {
      problems: yield* problemsWithRisks(scheduler),
      replication: replicationRow(yield* scheduler.replication),
      backups: (scheduler.backups?.all() ?? []).map(backupRow),
      ...lists
    }
  })

  /** Sends to all pages what has changed since the last call. */
  const sendChange = Effect.gen(function* () {
    const lists = yield* readLists
    for (const id of traffic.takeExpired()) {
      const region = yield* scheduler.region(id)
      if (region !== undefined) snapshot.onRegion(region, [])
    }
    const text = snapshot.change(nowMs(), lists, events.take())
    if (text === undefined) return
    const message = changeMessage(log.add(text))
    for (const page of pages) page.write(message)
  })

  const stop = Effect.andThen(
    // Reset the state synchronously, so that a page that connects during the shutdown restarts the feed.
    Effect.sync(() => {
      stopObserving?.()
      stopObserving = undefined
      snapshot.clear()
      log.clear()
      // Pages are still connected only if the feed has failed. They will reconnect.
      for (const page of pages) page.end()
    }),
    streams.set([])
  )
  const run = Effect.gen(function* () {
    while (nowMs() - pageSeenMs < lingerMs) {
      yield* Effect.sleep(CHANGE_INTERVAL_MS)
      yield* sendChange
      if (pages.size > 0) pageSeenMs = nowMs()
    }
  }).pipe(Effect.ensuring(stop))

  const start = Effect.suspend(() => {
    pageSeenMs = nowMs()
    if (stopObserving !== undefined) return Effect.void
    const stopRegions = scheduler.observeRegions((region, replaced) => snapshot.onRegion(region, replaced))
    for (const recorded of processEvents.after(ownEventId)) addOwnEvent(recorded)
    const stopEvents = processEvents.listen(addOwnEvent)
    stopObserving = () => {
      stopRegions()
      stopEvents()
    }
    return Effect.asVoid(FiberHandle.run(running, run))
  })

  const wholeState = Effect.gen(function* () {
    // The first page needs a new row for every region. Build the rows in batches and yield in between, so that
    // timestamp requests and heartbeats do not wait for 20,000 rows.
    const known = yield* scheduler.regions
    for (let at = 0; at < known.length; at += rowsAtOnce) {
      for (const region of known.slice(at, at + rowsAtOnce)) snapshot.rowOf(region)
      yield* Effect.yieldNow
    }
    iteration = 0
    yield* sendChange
    const replicas = (yield* scheduler.config).maxReplicas
    const regions = yield* scheduler.regions
    const head = { clusterId: String(scheduler.clusterId), version: CLUSTER_VERSION, nowMs: nowMs(), replicas }
    const data = `{"type":"state","state":${snapshot.state(head, regions, events.all())}}`
    const id = log.latest
    return { id, text: messageText({ id, data }) }
  })

  return {
    open: (request) =>
      Effect.gen(function* () {
        const isOnce = request.query.has("once")
        if (!isOnce && pages.size >= pagesMax) return yield* refuse(503, `${pagesMax} pages are connected already`)
        yield* start
        const last = lastEventId(request)
        const missed = last === undefined ? undefined : log.after(Number(last))
        const first =
          missed === undefined ? yield* wholeState : { id: log.latest, text: missed.map(changeMessage).join("") }
        if (isOnce) return eventBatch(first.text)
        return eventStream((stream) => {
          // Also send the changes that were made since `first` was built.
          stream.write([first.text, ...(log.after(first.id) ?? []).map(changeMessage)].join(""))
          pages.add(stream)
          return () => pages.delete(stream)
        }, pingMs)
      }),
    events: () => events.all()
  }
})

const changeMessage = ({ id, text }: Change): string => messageText({ id, data: `{"type":"change","change":${text}}` })
