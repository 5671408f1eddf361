/**
 * TiKV's change feed. Each registration is a stream of its own to ReefKV's store, which sends rows as TiKV does. That store also ends
 * expired locks, which TiKV does not. Source: tikv `components/cdc/src/{service,endpoint,delegate}.rs`.
 */
import type { GrpcError } from "@reefkv/rpc"
import { cdcpb, decodeMemcomparable, EMPTY, kvrpcpb, WireError } from "@reefkv/wire"
import type { Behaviour, Listener, OnStream, Requests, Tikv } from "./Behaviour.ts"

const { ChangeDataEvent, ChangeDataRequest, Event, Event_LogType: Log, Event_Row: Row, TxnStatus } = cdcpb
type Open = (listener: Listener<cdcpb.ChangeDataEvent>) => Requests<cdcpb.ChangeDataRequest>

/** ReefKV's store is asked at most so long before the resolved timestamps are due. */
const leadMsMax = 10

interface Downstream {
  readonly regionId: number
  readonly requestId: number
  readonly store: Requests<cdcpb.ChangeDataRequest>
  isInitialized: boolean
  resolvedTs: bigint
}

/** The feed takes such a key for a raw one, whatever the API version. */
const looksRaw = (key: Uint8Array): boolean => key[0] === 0x72

const isKey = (bound: Uint8Array): boolean => {
  try {
    decodeMemcomparable(bound)
    return bound.length > 0
  } catch (error) {
    if (error instanceof WireError) return false
    throw error
  }
}

const isAtLeast = (version: string, least: string): boolean =>
  /^\d+\.\d+\.\d+/.test(version) && Bun.semver.order(version, least) >= 0

/** One stream of a client. */
class Conn {
  readonly downstreams = new Set<Downstream>()
  private readonly tikv: Tikv
  private readonly client: Listener<cdcpb.ChangeDataEvent>
  private readonly open: Open
  private readonly isMultiplexed: boolean
  /** That of the first request. */
  private version: string | undefined

  constructor(tikv: Tikv, client: Listener<cdcpb.ChangeDataEvent>, open: Open, isMultiplexed: boolean) {
    this.tikv = tikv
    this.client = client
    this.open = open
    this.isMultiplexed = isMultiplexed
  }

  onRequest(request: cdcpb.ChangeDataRequest): void {
    const { header, regionId, requestId } = request
    this.version ??= header?.ticdcVersion ?? ""
    const kind = request.request?.case ?? "register"
    const same = [...this.downstreams].filter(
      (one) => one.requestId === requestId && (regionId === 0 || one.regionId === regionId)
    )
    if (kind === "notifyTxnStatus") throw this.tikv.forbid("notify_txn_status ends a TiKV store")
    if (kind === "deregister") for (const one of same) this.end(one, { regionNotFound: { regionId: one.regionId } })
    else if (request.kvApi === cdcpb.ChangeDataRequest_KvAPI.TxnKV) {
      this.sendError(request, { compatibility: { requiredVersion: "6.2.0" } })
    } else if (same.length > 0) this.sendError(request, { duplicateRequest: { regionId } })
    else this.register(request, isAtLeast(this.version, "5.3.0"))
  }

  end(downstream: Downstream, error: Partial<cdcpb.Error>): void {
    this.downstreams.delete(downstream)
    downstream.store.cancel()
    this.sendError(downstream, error)
  }

  close(): void {
    const all = [...this.downstreams]
    this.downstreams.clear()
    for (const { store } of all) store.cancel()
  }

  ask(): void {
    for (const { isInitialized, resolvedTs, store } of this.downstreams) {
      const value = { txnStatus: [TxnStatus.create({ commitTs: resolvedTs + 1n })] }
      if (isInitialized) store.write(ChangeDataRequest.create({ request: { case: "notifyTxnStatus", value } }))
    }
  }

  /** Also those that have not risen. */
  sendResolved(): void {
    const all = [...this.downstreams].filter(({ isInitialized }) => isInitialized)
    if (!isAtLeast(this.version ?? "", "4.0.8")) {
      // One registration of each region gets it. A multiplexed stream gets none.
      const lastOfRegion = new Map(this.isMultiplexed ? [] : all.map((one) => [one.regionId, one]))
      for (const one of lastOfRegion.values()) this.send(one, { case: "resolvedTs", value: one.resolvedTs })
      return
    }
    for (const [requestId, group] of Map.groupBy(all, (one) => (this.isMultiplexed ? one.requestId : 0))) {
      group.sort((a, b) => Number(a.resolvedTs - b.resolvedTs))
      // The slowest regions first, in growing batches. Each batch has the lowest timestamp of its regions.
      for (let count = 8; group.length > 0; count *= 4) {
        const batch = group.splice(0, count)
        const regions = [...new Set(batch.map(({ regionId }) => regionId))]
        this.client.message(ChangeDataEvent.create({ resolvedTs: { regions, requestId, ts: batch[0].resolvedTs } }))
      }
    }
  }

  private register(request: cdcpb.ChangeDataRequest, checksCluster: boolean): void {
    const { checkpointTs, endKey, header, regionId, requestId, startKey } = request
    // Source: `on_min_ts` passes the bounds to `BTreeMap::range`, which panics.
    if (isKey(startKey) && isKey(endKey) && Buffer.compare(startKey, endKey) > 0) {
      throw this.tikv.forbid("a feed whose start is above its end ends a TiKV store")
    }
    const store = this.open({
      message: ({ events }) => {
        for (const { event } of events) if (this.downstreams.has(downstream)) this.onEvent(downstream, event)
      },
      ended: (error) => {
        if (!this.downstreams.has(downstream)) return
        this.close()
        this.client.ended(error)
      }
    })
    const downstream = { regionId, requestId, store, isInitialized: false, resolvedTs: checkpointTs }
    this.downstreams.add(downstream)
    store.write({
      ...request,
      // ReefKV's store checks each id but 0.
      header: checksCluster ? { clusterId: header?.clusterId || 1n, ticdcVersion: "" } : undefined,
      ...(isKey(startKey) && isKey(endKey) ? {} : { startKey: EMPTY, endKey: EMPTY }),
      extraOp: kvrpcpb.ExtraOp.ReadOldValue,
      wantsRangeDeletions: false
    })
  }

  private onEvent(downstream: Downstream, event: cdcpb.Event["event"]): void {
    if (event?.case === "error") this.end(downstream, event.value)
    else if (event?.case === "resolvedTs") downstream.resolvedTs = event.value
    else if (event?.case === "entries") {
      const entries: Array<cdcpb.Event_Row> = []
      for (const row of event.value.entries) {
        const isOfScan = !downstream.isInitialized && row.type !== Log.COMMIT && row.type !== Log.ROLLBACK
        if (isOfScan || !looksRaw(row.key)) entries.push(row)
        if (row.type !== Log.INITIALIZED) continue
        downstream.isInitialized = true
        // TiKV can send a row without a type and key, for the commit of a key that was only locked.
        entries.push(Row.create())
      }
      if (entries.length > 0) this.send(downstream, { case: "entries", value: { entries } })
    }
  }

  private sendError(to: Pick<Downstream, "regionId" | "requestId">, error: Partial<cdcpb.Error>): void {
    this.send(to, { case: "error", value: cdcpb.Error.create(error) })
  }

  private send({ regionId, requestId }: Pick<Downstream, "regionId" | "requestId">, event: cdcpb.Event["event"]): void {
    this.client.message(ChangeDataEvent.create({ events: [Event.create({ regionId, requestId, event })] }))
  }
}

export interface FeedHooks {
  /** Sets `cdc.min-ts-interval`, which is 1,000 ms at first. With Infinity nothing is resolved. */
  resolveEvery(ms: number): void
  /** Ends all registrations with this error. */
  endFeeds(error: Partial<cdcpb.Error>): void
  /** How many registrations have finished their scan. */
  liveFeeds(): number
}

export const feed: Behaviour<FeedHooks> = (tikv) => {
  const conns = new Set<Conn>()
  let intervalMs = 1_000
  let cancelTimer = (): void => {}
  const restartTimer = (): void => {
    cancelTimer()
    if (conns.size === 0 || intervalMs === Number.POSITIVE_INFINITY) return
    const leadMs = Math.min(leadMsMax, intervalMs / 2)
    cancelTimer = tikv.setTimer(intervalMs - leadMs, () => {
      for (const conn of conns) conn.ask()
      cancelTimer = tikv.setTimer(leadMs, () => {
        for (const conn of conns) conn.sendResolved()
        restartTimer()
      })
    })
  }
  const endFeeds = (error: Partial<cdcpb.Error>, regionId?: number): void => {
    for (const conn of conns) {
      for (const one of [...conn.downstreams]) if (one.regionId === (regionId ?? one.regionId)) conn.end(one, error)
    }
  }

  const onFeed: OnStream<cdcpb.ChangeDataRequest, cdcpb.ChangeDataEvent> = (client, open, { features, method }) => {
    const asked = method.name === "EventFeedV2" ? (features?.split(",").map((one) => one.trim()) ?? []) : []
    const unknown = asked.filter((one) => one !== "stream-multiplexing").join()
    const cancel = (): void => {
      conn.close()
      conns.delete(conn)
    }
    const ended = (error?: GrpcError): void => {
      cancel()
      client.ended(error)
    }
    const conn = new Conn(tikv, { ...client, ended }, open, asked.length > 0)
    conns.add(conn)
    if (conns.size === 1) restartTimer()
    const write = (request: cdcpb.ChangeDataRequest): void => {
      if (unknown !== "") throw tikv.forbid(`the feature ${unknown} of the change feed`)
      conn.onRequest(request)
    }
    return { write, end: ended, cancel }
  }

  return {
    streams: { EventFeed: onFeed, EventFeedV2: onFeed },
    calls: {
      // The feed decodes the record as a raw value, which fails unless its last byte is a valid set of flags. That byte is mostly
      // the last one of the value. Source: tikv `components/api_version/src/api_v2.rs`, `decode_raw_value`.
      KvPrewrite: async (request, next) => {
        const reply = await next(request)
        const regionId = request.context?.regionId ?? 0
        const isMisread = request.mutations.some(({ key, value }) => looksRaw(key) && (value.at(-1) ?? 4) > 3)
        if (isMisread) endFeeds({ regionNotFound: { regionId } }, regionId)
        return reply
      }
    },
    hooks: {
      resolveEvery: (ms) => {
        intervalMs = ms
        restartTimer()
      },
      endFeeds,
      liveFeeds: () => [...conns].flatMap((conn) => [...conn.downstreams]).filter((one) => one.isInitialized).length
    }
  }
}
