/**
 * `cdcpb.ChangeData/EventFeed`: the store's change feed, for the client's watches and for TiCDC. The feed itself is in
 * `packages/storage/src/feed`. `EventFeedV2` is the same here: both accept a region more than once, with different request ids.
 */
import { type Binding, bidi, type Call, type Flow, GrpcCode, type Inbound, type Sink } from "@reefkv/rpc"
import type { FeedInput } from "@reefkv/storage"
import { cdcpb, type KeyRange, services } from "@reefkv/wire"
import type { Client } from "../../access/Client.ts"
import { forwardedFeed } from "./forwarding/forwardedFeed.ts"
import { requestBound } from "./keyAccess.ts"
import type { TikvCalls } from "./TikvCalls.ts"

const { EventFeed, EventFeedV2 } = services.ChangeData.methods
const { ChangeDataEvent, Event } = cdcpb

export const changeDataBindings = (calls: TikvCalls): ReadonlyArray<Binding> =>
  [EventFeed, EventFeedV2].map((method) => bidi(method, (sink, flow, call) => new FeedCall(calls, sink, flow, call)))

class FeedCall implements Inbound<cdcpb.ChangeDataRequest> {
  private readonly calls: TikvCalls
  private readonly sink: Sink<cdcpb.ChangeDataEvent>
  private readonly feed: FeedInput
  private readonly call: Call
  private isOver = false
  /**
   * The client for which all registered ranges were last checked. After the access rules change, the lookup returns a
   * new object, which triggers a new check.
   */
  private checked: Client | string | undefined

  constructor(calls: TikvCalls, sink: Sink<cdcpb.ChangeDataEvent>, flow: Flow, call: Call) {
    this.calls = calls
    this.sink = sink
    this.call = call
    const write = (event: cdcpb.ChangeDataEvent) => !this.mayStillRead() || sink.write(event)
    const target = calls.forwardTargetOf(call)
    this.feed =
      typeof target === "object"
        ? forwardedFeed(target, { write, fail: (code, why) => sink.fail(code, why) }, flow)
        : calls.parts.storage.openFeed({
            write,
            fail: (why) => sink.fail(GrpcCode.resourceExhausted, why),
            account: call.replies
          })
    if (typeof target === "string") {
      this.isOver = true
      this.feed.close()
      sink.fail(GrpcCode.unavailable, target)
    }
    calls.count("EventFeed")
  }

  message(request: cdcpb.ChangeDataRequest): void {
    if (!this.mayStillRead()) return
    const isRegistration = request.request === undefined || request.request.case === "register"
    if (isRegistration && !this.mayRead([{ start: request.startKey, end: request.endKey }])) return
    const sent = request.header?.clusterId ?? 0n
    const { clusterId } = this.calls.parts
    if (sent === 0n || sent === clusterId) {
      this.feed.request(request)
      return
    }
    const { regionId, requestId } = request
    const error = cdcpb.Error.create({ clusterIdMismatch: { current: clusterId, request: sent } })
    const event = Event.create({ regionId, requestId, event: { case: "error", value: error } })
    this.sink.write(ChangeDataEvent.create({ events: [event] }))
  }
  /** Checks all registered ranges again if the client's rights have changed. */
  private mayStillRead(): boolean {
    if (this.isOver) return false
    const client = this.calls.parts.clients?.of(this.call)
    if (client === this.checked) return true
    this.checked = client
    return this.mayRead(this.feed.ranges())
  }
  /**
   * Checks that the client may watch these ranges. If not, ends the whole stream, because the protocol has no
   * per-region error for missing rights.
   */
  private mayRead(stored: ReadonlyArray<KeyRange>): boolean {
    const client = this.checked
    if (client === undefined) return true
    const { apiVersion } = this.calls.parts.storage.config
    const ranges = stored.map(({ end, start }) => ({
      start: requestBound(apiVersion, start),
      end: requestBound(apiVersion, end)
    }))
    const isUnknown = typeof client === "string"
    const refusal = isUnknown ? client : client.refusalOfKeys(apiVersion, "read", [], ranges)
    if (refusal === undefined) return true
    this.isOver = true
    this.sink.fail(isUnknown ? GrpcCode.unauthenticated : GrpcCode.permissionDenied, refusal)
    // Close the feed later, because this check may run in the middle of the feed's own write.
    queueMicrotask(() => this.feed.close())
    return false
  }
  writable(): void {
    this.feed.writable()
  }
  halfClosed(): void {
    this.feed.close()
    this.sink.end()
  }
  cancelled(): void {
    this.feed.close()
  }
}
