/**
 * Multiplexes all Watchers of a client over one stream to a TiKV store, because a connection allows at most
 * `server.grpc-concurrent-stream` calls. Each Watcher sees its own stream, which behaves like a stream from a ReefKV
 * store. Source: tikv `components/cdc/src/{service,delegate}.rs`.
 */
import type { GrpcError } from "@reefkv/rpc"
import { cdcpb, EMPTY, encodeMemcomparable, mapKey, type RegionId } from "@reefkv/wire"
import { own } from "../../contract/Bytes.ts"
import type { FeedListener, FeedRequests } from "../../store/StoreCall.ts"
import type { StoreConnection } from "../../store/Stores.ts"

const { ChangeDataRequest, Event, Event_LogType } = cdcpb

/**
 * The TiCDC version that the client claims to be. It makes TiKV batch its resolved timestamps, and check the cluster
 * id.
 */
const ticdcVersion = "7.5.0"
/**
 * Returns a key above all keys, given that TiKV's `storage.max-key-size` is 8 KiB. It is never below `start`, because
 * an end below the start would crash TiKV.
 */
const aboveAllKeys = (start: Uint8Array) => new Uint8Array(Math.max(8_193, start.length)).fill(0xff)
/** The longest value that a COMMIT row contains. A longer value is only in the PREWRITE row. */
const shortValueBytesMax = 255
/**
 * The memory limit for prewritten values that wait for their COMMIT row. Beyond it the oldest are dropped, and the
 * watch reads them from the store instead.
 */
export const prewrittenBytesMax = 8 * 1_048_576

/** A Watcher's subscription to one region. It routes TiKV's events for that subscription back to the Watcher. */
interface Route {
  readonly user: User
  /** The request id that the Watcher uses. `requestId` is the id that is sent to TiKV. */
  readonly ownId: number
  readonly requestId: number
  readonly regionId: RegionId
  isInitialized: boolean
}

interface User {
  readonly listener: FeedListener
  /** The Watcher's registrations, indexed by `ownId`. */
  readonly routes: Map<number, Route>
}

const streams = new WeakMap<StoreConnection, TikvStream>()

export const openTikvFeed = (connection: StoreConnection, clusterId: bigint, listener: FeedListener): FeedRequests =>
  (streams.get(connection) ?? new TikvStream(connection, clusterId)).add(listener)

class TikvStream {
  private readonly connection: StoreConnection
  private readonly header: cdcpb.Header
  private readonly requests: FeedRequests
  private readonly users = new Set<User>()
  private readonly routes = new Map<string, Route>()
  private readonly prewritten = new Map<string, Uint8Array>()
  private prewrittenBytes = 0
  private lastId = 0

  constructor(connection: StoreConnection, clusterId: bigint) {
    this.connection = connection
    this.header = { clusterId, ticdcVersion }
    streams.set(connection, this)
    // Ask for `stream-multiplexing`. Without it, a batch of resolved timestamps does not say which registration of a
    // region it belongs to.
    this.requests = connection.feed(
      { message: (message) => this.onMessage(message), ended: (error) => this.onEnded(error) },
      "stream-multiplexing"
    )
  }

  add(listener: FeedListener): FeedRequests {
    const user: User = { listener, routes: new Map() }
    this.users.add(user)
    // Reuse one request id for many regions, because TiKV batches resolved timestamps by request id. A region never
    // gets the same id twice, so that late events of an old registration are dropped.
    let requestId = ++this.lastId
    const regions = new Set<RegionId>()
    return {
      write: (request) => {
        const { endKey, regionId, requestId: ownId, startKey } = request
        if (request.request?.case === "deregister") return this.deregister(user.routes.get(ownId))
        if (regions.has(regionId)) {
          requestId = ++this.lastId
          regions.clear()
        }
        regions.add(regionId)
        const route = { user, ownId, requestId, regionId, isInitialized: false }
        user.routes.set(ownId, route)
        this.routes.set(idOf(route), route)
        return this.requests.write({
          ...request,
          header: this.header,
          requestId,
          // Replace empty bounds, because TiKV cannot decode an empty bound and then ignores both bounds.
          startKey: startKey.length > 0 ? startKey : encodeMemcomparable(EMPTY),
          endKey: endKey.length > 0 ? endKey : encodeMemcomparable(aboveAllKeys(startKey))
        })
      },
      cancel: () => {
        if (!this.users.delete(user)) return
        if (this.users.size > 0) for (const route of user.routes.values()) this.deregister(route)
        else {
          streams.delete(this.connection)
          this.requests.cancel()
        }
        listener.ended(undefined)
      }
    }
  }

  private deregister(route: Route | undefined): boolean {
    if (route === undefined) return true
    this.forget(route)
    const { regionId, requestId } = route
    const request = { case: "deregister", value: {} } as const
    return this.requests.write(ChangeDataRequest.create({ header: this.header, regionId, requestId, request }))
  }

  private forget(route: Route): void {
    route.user.routes.delete(route.ownId)
    this.routes.delete(idOf(route))
  }

  private onEnded(error: GrpcError | undefined): void {
    if (streams.get(this.connection) === this) streams.delete(this.connection)
    for (const user of this.users) {
      this.users.delete(user)
      user.listener.ended(error)
    }
  }

  private onMessage({ events, resolvedTs: batch }: cdcpb.ChangeDataEvent): void {
    const resolved = batch?.regions.map((regionId) =>
      Event.create({ regionId, requestId: batch.requestId, event: { case: "resolvedTs", value: batch.ts } })
    )
    const byUser = new Map<User, Array<cdcpb.Event>>()
    for (const one of resolved ?? events) {
      const route = this.routes.get(idOf(one))
      if (route === undefined) continue
      let { event } = one
      if (event?.case === "error") this.forget(route)
      else if (event?.case === "entries") {
        event = { case: "entries", value: { entries: event.value.entries.map((row) => this.withValue(route, row)) } }
      }
      const own = byUser.getOrInsert(route.user, [])
      own.push({ ...one, requestId: route.ownId, event })
    }
    for (const [user, events] of byUser) {
      if (this.users.has(user)) user.listener.message({ events, resolvedTs: undefined })
    }
  }

  /**
   * Adds to a COMMIT row the long value from its PREWRITE row. That is only done after INITIALIZED, when the last
   * PREWRITE of a key has the committed value. Before that, rows of the initial scan can arrive after newer rows.
   */
  private withValue(route: Route, row: cdcpb.Event_Row): cdcpb.Event_Row {
    const { key, startTs, type, value } = row
    if (type === Event_LogType.INITIALIZED) route.isInitialized = true
    if (!route.isInitialized || type === Event_LogType.COMMITTED) return row
    const id = `${idOf(route)} ${startTs} ${mapKey(key)}`
    const earlier = this.takePrewritten(id)
    if (type === Event_LogType.COMMIT && earlier !== undefined) return { ...row, value: earlier }
    if (type !== Event_LogType.PREWRITE || value.length <= shortValueBytesMax) return row
    this.prewritten.set(id, own(value))
    this.prewrittenBytes += id.length + value.length
    for (const oldest of this.prewritten.keys()) {
      if (this.prewrittenBytes <= prewrittenBytesMax) break
      this.takePrewritten(oldest)
    }
    return row
  }

  private takePrewritten(id: string): Uint8Array | undefined {
    const value = this.prewritten.get(id)
    if (value !== undefined) this.prewrittenBytes -= id.length + value.length
    this.prewritten.delete(id)
    return value
  }
}

const idOf = ({ regionId, requestId }: Pick<Route, "regionId" | "requestId">): string => `${requestId} ${regionId}`
