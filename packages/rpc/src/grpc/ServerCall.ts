/**
 * One call on the server. It connects an HTTP/2 stream with a binding.
 *
 *    headers ─▶ rejected, or started (request streams), or waiting for its single request
 *    started ─▶ ended by the handler, cancelled by the client, or aborted by the server
 *
 * A call is open until it has a status or the client is gone. Its HTTP/2 stream may exist longer, until all responses
 * are sent.
 *
 * Unsent responses count against the process's ReplyMemory. While a client is over its share, its new calls wait before they start,
 * and its streams with unsent responses deliver no requests. Client streams, which carry Raft's traffic, never wait.
 *
 * Source: grpc `doc/PROTOCOL-HTTP2.md` and `doc/compression.md`. Compressed requests are accepted; responses are not
 * compressed.
 */

import { type ReplyAccount, requestTooLarge, stalledText, type WaitEnd, waitersText } from "@reefkv/wire"
import type { Binding, Call, Flow, Inbound, Outbound, Reply, Sink } from "./Binding.ts"
import { codeTrailer, drainHeader } from "./drain.ts"
import { GrpcCode } from "./GrpcStatus.ts"
import type { Http2Stream, StreamListener } from "./http2/Http2Stream.ts"
import { headerBlock } from "./http2/headerBlock.ts"
import { MessageReader, type MessageReceiver } from "./MessageReader.ts"
import { type Decompress, decompressors, type NewCall, type Peer } from "./requestHeaders.ts"
import { headersBlock, notStartedHeader, okBlock, responseHeaders, statusHeaders } from "./responseHeaders.ts"

/** What a call reports to its server. See Calls.ts. */
export interface CallOwner {
  /** The incomplete requests of all calls exceed their limit. */
  readonly isFull: boolean
  /** Counts bytes of requests whose handler has not started. A negative number releases them. */
  holdRequests(bytes: number): void
  /** Counts bytes of unsent responses. A negative number releases them. */
  holdResponses(bytes: number): void
  /** The call has a status, or its client is gone. */
  onFinished(call: ServerCall): void
  /** The call's HTTP/2 stream is closed. */
  onOver(): void
}

const heldTooMuch = "the server holds too many incomplete requests; try again later"

const lateText = "timed out while the client had too many unread responses"

/** The prefix of a sent message: one flag byte and the length. Reused, so a receiver that keeps it must copy it. */
const messageHead = Buffer.alloc(5)

/** Shared by all calls without waiting messages. */
const noMessages: Array<Uint8Array> = []

export class ServerCall implements StreamListener, MessageReceiver, Reply<Uint8Array>, Sink<Uint8Array>, Flow {
  private readonly calls: CallOwner
  private readonly stream: Http2Stream
  private readonly binding: Binding
  private readonly call: Call
  private readonly peer: Peer
  private readonly replies: ReplyAccount
  private readonly reader: MessageReader
  private readonly decompress: Decompress | undefined
  private readonly receiveBytesMax: number
  /** True once the call has a status or the client is gone. */
  private finished = false
  private headersSent = false
  /** The handler's callbacks, if it wants notifications. */
  private told: Outbound | undefined
  /** The handler of a request stream. */
  private inbound: Inbound<Uint8Array> | undefined
  /** The single request of a unary or serverStream call. */
  private request: Uint8Array | undefined
  /** True if the handler has paused the requests, or `isHeldBack`. */
  private paused = false
  private isPausedByHandler = false
  /**
   * True while requests are held back because the client exceeds its share of the reply memory. They resume when the
   * client has read this stream's responses.
   */
  private isHeldBack = false
  private onBytes: (() => void) | undefined
  private messages = noMessages
  /**
   * The bytes held for a request that has not reached its handler. `responsesHeld` counts the bytes of responses that
   * are not yet sent.
   */
  private requestHeld = 0
  private responsesHeld = 0
  /** Bytes received while paused; they are returned to the client's window after `resume`. */
  private withheld = 0
  /** The client has ended its requests. The handler is notified once, after it has received all of them. */
  private halfClosed = false
  private halfCloseTold = false

  constructor(
    calls: CallOwner,
    stream: Http2Stream,
    binding: Binding,
    call: NewCall,
    peer: Peer,
    encoding: string,
    receiveBytesMax: number
  ) {
    this.calls = calls
    this.stream = stream
    this.binding = binding
    this.call = call
    this.peer = peer
    this.replies = peer.replies.account(this)
    call.replies = this.replies
    this.decompress = decompressors[encoding]
    this.receiveBytesMax = receiveBytesMax
    this.reader = new MessageReader(receiveBytesMax)
  }

  /** Starts the handler of a request stream. Other handlers start when their request is complete. */
  begin(): void {
    const { binding } = this
    if (binding.kind === "clientStream") this.follow(binding.start(this, this, this.call))
    else if (binding.kind === "bidi") this.follow(binding.start(this, this, this.call))
  }

  stop(): void {
    if (this.told?.stopping !== undefined) this.told.stopping()
    else if (this.inbound === undefined && (!this.halfClosed || this.request !== undefined))
      this.fail(GrpcCode.unavailable, "the server is stopping", true)
    else this.abort(GrpcCode.unavailable, "the server is stopping")
  }

  /** Fails a call that its handler has not ended, and notifies the handler, so that it releases what it holds. */
  private abort(code: number, message: string): void {
    if (this.finished) return
    this.fail(code, message)
    this.told?.cancelled?.()
  }

  // ---- Events from the HTTP/2 stream

  data(content: Buffer): void {
    if (this.paused) this.withheld += content.length
    else this.stream.taken(content.length)
    if (this.finished) return
    this.onBytes?.()
    this.reader.read(content, this)
    // A message can end the call. `over` may then have run already, and nothing would release the bytes.
    if (this.finished) return
    const held = this.reader.heldBytes + (this.request?.length ?? 0)
    if (held !== this.requestHeld) this.holdRequest(held)
  }

  private holdRequest(bytes: number): void {
    this.calls.holdRequests(bytes - this.requestHeld)
    this.requestHeld = bytes
    if (bytes > 0 && this.calls.isFull) this.abort(GrpcCode.resourceExhausted, heldTooMuch)
  }
  private releaseResponses(): void {
    this.calls.holdResponses(-this.responsesHeld)
    this.replies.hold(-this.responsesHeld)
    this.responsesHeld = 0
  }

  onTooLarge(bytes: number): void {
    this.abort(GrpcCode.resourceExhausted, requestTooLarge(bytes, this.receiveBytesMax))
  }

  onMessage(bytes: Uint8Array, compressed: boolean): void {
    if (this.finished) return
    const message = compressed ? this.decompressed(bytes) : bytes
    if (message === undefined) return
    if (this.inbound === undefined) {
      if (this.request === undefined) this.request = message
      else this.abort(GrpcCode.internal, "the call has more than one request")
    } else if (this.paused) {
      if (this.messages === noMessages) this.messages = []
      this.messages.push(message)
    } else this.inbound.message(message)
  }

  private decompressed(bytes: Uint8Array): Uint8Array | undefined {
    if (this.decompress === undefined) {
      this.abort(GrpcCode.internal, "a compressed request in a call without grpc-encoding")
      return undefined
    }
    try {
      return this.decompress(bytes, this.receiveBytesMax)
    } catch (error) {
      const tooLarge = error instanceof RangeError
      this.abort(
        tooLarge ? GrpcCode.resourceExhausted : GrpcCode.internal,
        tooLarge ? "a decompressed request is too large" : "a compressed request cannot be decompressed"
      )
      return undefined
    }
  }

  ended(): void {
    if (this.finished) return
    if (!this.reader.isEmpty) {
      this.abort(GrpcCode.internal, "the last request is incomplete")
      return
    }
    this.halfClosed = true
    const { request } = this
    if (this.inbound !== undefined) {
      // Wait until the end of the event-loop tick: a client that cancels a call may send a half-close just before the reset.
      if (!this.paused) setImmediate(() => this.tellHalfClosed())
      return
    }
    if (request === undefined) {
      this.abort(GrpcCode.internal, "the call has no request")
      return
    }
    if (this.replies.isOverShare) this.awaitShare(request)
    else this.start(request)
  }

  private awaitShare(request: Uint8Array): void {
    const { deadlineEpochMs = Number.POSITIVE_INFINITY } = this.call
    const resume = (end: WaitEnd): void => {
      if (this.finished) return
      if (end === "ready") this.start(request)
      else if (end === "late") this.fail(GrpcCode.deadlineExceeded, lateText, true)
      else this.fail(GrpcCode.resourceExhausted, waitersText, true)
    }
    this.replies.awaitShare(resume, () => Date.now() > deadlineEpochMs)
  }

  private start(request: Uint8Array): void {
    const { binding } = this
    this.request = undefined
    this.holdRequest(0)
    if (binding.kind === "unary") this.follow(binding.start(request, this, this.call))
    else if (binding.kind === "serverStream") this.follow(binding.start(request, this, this.call))
  }

  private tellHalfClosed(): void {
    if (this.finished || this.paused || this.halfCloseTold || this.messages.length > 0) return
    this.halfCloseTold = true
    this.inbound?.halfClosed()
  }

  reset(): void {
    if (this.finish()) this.told?.cancelled?.()
  }

  writable(): void {
    this.releaseResponses()
    const { isHeldBack } = this
    this.isHeldBack = false
    if (!this.finished) this.told?.writable?.()
    if (isHeldBack) this.deliver()
  }

  over(): void {
    // The connection may have failed without a reset of this stream.
    this.reset()
    this.releaseResponses()
    this.calls.holdRequests(-this.requestHeld)
    this.requestHeld = 0
    this.replies.close()
    this.calls.onOver()
  }

  // ---- Calls from ReplyMemory

  progress(): number | undefined {
    return this.stream.progress
  }

  kernelQueue(): number | undefined {
    return this.stream.isBehindSocket ? this.peer.kernelQueue() : undefined
  }

  cutOff(): void {
    const wasOpen = this.finish()
    // End a stream with UNAVAILABLE, after which clients reopen it. Any other status would permanently end the watches
    // of etcd's clients.
    const code = this.binding.kind === "unary" ? GrpcCode.resourceExhausted : GrpcCode.unavailable
    this.stream.abandon(headerBlock(statusHeaders(code, stalledText)))
    if (wasOpen) this.told?.cancelled?.()
  }

  // ---- Calls from the handler

  /** Sends the single response and ends the call. */
  send(response: Uint8Array): void {
    if (this.finished) return
    // Send before finishing: `response` is in a reused buffer, and finishing the call runs other code that may
    // overwrite it.
    this.respond(response)
    this.finish()
    this.stream.trailers(okBlock)
  }

  /** Sends one response of a stream. */
  write(response: Uint8Array): boolean {
    return this.finished || this.respond(response)
  }

  end(): void {
    if (!this.finish()) return
    this.sendHeaders()
    this.stream.trailers(okBlock)
  }

  fail(code: number, message: string, notStarted = false): void {
    if (!this.finish()) return
    const keepsResponses = this.headersSent && this.call.metadata(drainHeader) !== undefined
    const status = statusHeaders(keepsResponses ? GrpcCode.ok : code, message)
    if (keepsResponses) status.push([codeTrailer, String(code)])
    if (notStarted) status.push(notStartedHeader)
    if (this.headersSent) this.stream.trailers(headerBlock(status))
    else this.stream.headers(headerBlock([...responseHeaders, ...status]), true)
  }

  watchBytes(onBytes: () => void): void {
    this.onBytes = onBytes
  }

  pause(): void {
    this.isPausedByHandler = true
    this.paused = true
  }

  resume(): void {
    this.isPausedByHandler = false
    this.deliver()
  }

  /** Resumes the stream unless there is still a reason to pause, and delivers the queued requests. */
  private deliver(): void {
    if (!this.paused || this.isPausedByHandler || this.isHeldBack) return
    this.paused = false
    const { messages } = this
    this.messages = noMessages
    for (let i = 0; i < messages.length; i++) {
      if (this.finished) return
      if (this.paused) {
        // This message made the handler pause again: put the rest before the messages that arrived meanwhile.
        this.messages = [...messages.slice(i), ...this.messages]
        return
      }
      this.inbound?.message(messages[i]!)
    }
    if (this.paused || this.finished) return
    const { withheld } = this
    this.withheld = 0
    this.stream.taken(withheld)
    if (this.halfClosed) setImmediate(() => this.tellHalfClosed())
  }

  private respond(response: Uint8Array): boolean {
    this.sendHeaders()
    messageHead.writeUInt32BE(response.length, 1)
    if (this.stream.send(messageHead, response)) return true
    this.responsesHeld += response.length
    this.calls.holdResponses(response.length)
    this.replies.hold(response.length)
    if (this.binding.kind === "bidi" && this.replies.isOverShare) {
      this.isHeldBack = true
      this.paused = true
    }
    return false
  }

  private sendHeaders(): void {
    if (this.headersSent) return
    this.headersSent = true
    this.stream.headers(headersBlock, false)
  }

  /** Returns true only for the first caller, which then decides how the call ends. */
  private finish(): boolean {
    if (this.finished) return false
    this.finished = true
    this.messages = noMessages
    this.calls.onFinished(this)
    return true
  }

  private follow(handler: Outbound | Inbound<Uint8Array> | undefined): void {
    this.told = handler
    if (handler !== undefined && "message" in handler) this.inbound = handler
  }
}
