/**
 * One BatchCommands stream to one store. Many requests are sent in one message, and responses are matched by id.
 *
 * A request is queued until the end of the current event-loop tick. Then all queued requests are sent in
 * messages of up to `batchMax`, and are in flight until their responses arrive. While the transport's buffer is full,
 * the queue waits for `writable`. When the stream ends, all queued and sent requests fail with `onLost`, and the next
 * request opens a new stream. This is the client's hot path, so it uses no Effect.
 */

import { drainOptions, type GrpcChannel, GrpcCode, GrpcError, RECEIVE_BYTES_MAX, type RequestStream } from "@reefkv/rpc"
import { lastAcceptedIdIn, requestBytes, requestTooLarge, services, type tikvpb } from "@reefkv/wire"
import type { Defer } from "../time/Defer.ts"

export type BatchedRequest = NonNullable<tikvpb.BatchCommandsRequest_Request["cmd"]>
export type BatchedReply = NonNullable<tikvpb.BatchCommandsResponse_Response["cmd"]>
export type RequestOf<Name> = Extract<BatchedRequest, { readonly case: Name }>["value"]
export type ReplyOf<Name> = Extract<BatchedReply, { readonly case: Name }>["value"]

/** Receives the response. Exactly one of the two methods is called for each ticket, unless it is withdrawn. */
export interface BatchWaiter {
  onReply(reply: BatchedReply | undefined): void
  /** Called if the stream ended before the response. `sent` is true if the store may have received the request. */
  onLost(error: GrpcError | undefined, sent: boolean): void
}

/** A request with the waiter for its response. It is sent once; the lane sets `id`. */
export interface Ticket {
  waiter: BatchWaiter | undefined
  readonly request: BatchedRequest
  id: number
}

/** Sends requests to one store on a BatchCommands stream. */
export interface Lane {
  /** Sends a request. Its response may arrive before this method returns. */
  send(ticket: Ticket): void
  /** Withdraws a request, so that its response is ignored. Returns true if the store may have received it. */
  withdraw(ticket: Ticket): boolean
  /** A progress counter: it grows whenever the store answers a request of this lane or accepts more requests. */
  readonly heard?: number
  /**
   * The `StoreFeature` bits that the store has announced on the current connection. They hold for every queued request,
   * because those fail when the connection ends.
   */
  readonly features?: number
}

const BatchCommands = services.Tikv.methods.BatchCommands
const sweepMin = 1_024
/**
 * A message is closed once it reaches this size. A limit on the number of requests is not enough: stores reject
 * messages above 64 MiB, which 128 values of 1 MiB would exceed.
 */
const messageBytesMax = 1024 * 1024
/**
 * The largest request that is sent. A larger one could make the store end the stream, which would fail all other
 * requests too.
 */
const requestBytesMax = RECEIVE_BYTES_MAX - 2 * messageBytesMax

export class BatchLane implements Lane {
  private readonly channel: Pick<GrpcChannel, "bidi">
  private readonly defer: Defer
  private readonly batchMax: number
  private readonly drains: boolean
  private queue: Array<Ticket> = []
  private readonly inFlight = new Map<number, Ticket>()
  private stream: RequestStream<tikvpb.BatchCommandsRequest> | undefined
  private flushing = false
  private full = false
  private closed = false
  private lastId = 0
  /**
   * The id of the last request that a stopping store has accepted, from its drain notice. It will not run later
   * requests of the current stream.
   */
  private lastAcceptedId = Number.POSITIVE_INFINITY
  heard = 0
  features = 0
  /** While the transport is full, withdrawn requests are removed from the queue when it reaches this length. */
  private sweepAt = sweepMin

  /**
   * `drains` is true for a ReefKV store, which is asked to report the requests that it has accepted before it ends the
   * stream.
   */
  constructor(channel: BatchLane["channel"], defer: Defer, batchMax: number, drains = true) {
    this.drains = drains
    this.channel = channel
    this.defer = defer
    this.batchMax = batchMax
  }

  get waiting(): number {
    return this.queue.length + this.inFlight.size
  }

  send(ticket: Ticket): void {
    if (this.full && this.queue.length >= this.sweepAt) {
      this.queue = this.queue.filter(({ waiter }) => waiter !== undefined)
      this.sweepAt = Math.max(sweepMin, 2 * this.queue.length)
    }
    this.queue.push(ticket)
    if (!this.flushing && !this.full) {
      this.flushing = true
      this.defer(this.onLoopTickEnd)
    }
  }

  withdraw(ticket: Ticket): boolean {
    ticket.waiter = undefined
    return this.inFlight.delete(ticket.id) && ticket.id <= this.lastAcceptedId
  }

  /** Fails all requests with `onLost`. The next request opens a new stream. */
  abandon(): void {
    const { stream } = this
    this.onEnded(
      new GrpcError({
        code: GrpcCode.unavailable,
        message: "the client has switched to another connection to the store"
      })
    )
    stream?.cancel()
  }

  /** Fails all requests, and all later ones, with `onLost`. */
  close(): void {
    this.closed = true
    this.onEnded(undefined)
  }

  private readonly onLoopTickEnd = (): void => {
    this.flushing = false
    this.flush()
  }

  private flush(): void {
    if (this.closed) {
      this.onEnded(undefined)
      return
    }
    const queue = this.queue
    let next = 0
    while (next < queue.length && !this.full) {
      const requests: Array<tikvpb.BatchCommandsRequest_Request> = []
      const requestIds: Array<number> = []
      let bytes = 0
      for (; next < queue.length && requests.length < this.batchMax && bytes < messageBytesMax; next++) {
        const ticket = queue[next] as Ticket
        if (ticket.waiter === undefined) continue
        const size = requestBytes(ticket.request.value)
        if (size > requestBytesMax) {
          const message = requestTooLarge(size, requestBytesMax)
          ticket.waiter.onLost(new GrpcError({ code: GrpcCode.resourceExhausted, message }), false)
          continue
        }
        ticket.id = ++this.lastId
        this.inFlight.set(ticket.id, ticket)
        requests.push({ cmd: ticket.request })
        requestIds.push(ticket.id)
        bytes += size
      }
      if (requests.length === 0) break
      this.stream ??= this.open()
      if (!this.stream.write({ requests, requestIds, clientSendTimeNs: 0n })) this.full = true
    }
    this.queue = next === queue.length ? [] : queue.slice(next)
  }

  private open(): RequestStream<tikvpb.BatchCommandsRequest> {
    const stream: RequestStream<tikvpb.BatchCommandsRequest> = this.channel.bidi(
      BatchCommands,
      {
        message: (message) => {
          const id = lastAcceptedIdIn(message)
          if (this.stream === stream) this.features = message.features
          if (id === undefined) this.onMessage(message)
          else if (this.stream === stream) {
            this.lastAcceptedId = Math.min(this.lastAcceptedId, id)
            // Stop writing, because a failed write would end the stream before its last responses are read.
            this.full = true
            stream.end()
          }
        },
        writable: () => {
          if (this.stream !== stream || Number.isFinite(this.lastAcceptedId)) return
          this.heard++
          this.full = false
          this.flush()
        },
        // Ignore the end of an old stream: a newer one may be open.
        ended: (error) => {
          if (this.stream === stream) this.onEnded(error)
        }
      },
      this.drains ? drainOptions : {}
    )
    return stream
  }

  private readonly onMessage = (message: tikvpb.BatchCommandsResponse): void => {
    this.heard++
    const { responses, requestIds } = message
    for (let i = 0; i < requestIds.length; i++) {
      const id = requestIds[i] as number
      const ticket = this.inFlight.get(id)
      // The request was withdrawn, or the store answered it twice.
      if (ticket === undefined) continue
      this.inFlight.delete(id)
      ticket.waiter?.onReply(responses[i]?.cmd)
    }
  }

  private onEnded(error: GrpcError | undefined): void {
    this.stream = undefined
    this.features = 0
    this.full = false
    const { lastAcceptedId } = this
    this.lastAcceptedId = Number.POSITIVE_INFINITY
    const sent = [...this.inFlight.values()]
    const unsent = this.queue
    this.inFlight.clear()
    this.queue = []
    for (const ticket of sent) ticket.waiter?.onLost(error, ticket.id <= lastAcceptedId)
    for (const ticket of unsent) ticket.waiter?.onLost(error, false)
  }
}
