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

import { gunzipSync, inflateSync } from "node:zlib"
import { requestTooLarge } from "@reefkv/wire"
import {
  type ReplyAccount,
  type ReplyClient,
  stalledText,
  type WaitEnd,
  waitersText
} from "@reefkv/wire/internal/replies"
import type { Binding, Call, Flow, Inbound, Outbound, Reply, Sink } from "./Binding.ts"
import { codeTrailer, drainHeader, notStartedTrailer } from "./drain.ts"
import { GrpcCode } from "./GrpcStatus.ts"
import type { HeaderList } from "./http2/HpackDecoder.ts"
import type { Http2Stream, StreamListener } from "./http2/Http2Stream.ts"
import { headerBlock } from "./http2/headerBlock.ts"
import { MessageReader, type MessageReceiver } from "./MessageReader.ts"
import { refuseAsNotGrpc } from "./notGrpc.ts"

// ---- header blocks

const responseHeaders = [
  [":status", "200"],
  ["content-type", "application/grpc"],
  ["grpc-accept-encoding", "identity,deflate,gzip"]
] as const
const headersBlock = headerBlock(responseHeaders)
const okBlock = headerBlock([["grpc-status", String(GrpcCode.ok)]])

/** The longest status message; longer ones are truncated, because headers must fit into one frame. */
const messageBytesMax = 4_096

/** Percent-encodes the UTF-8 bytes of the message, except printable ASCII other than `%`. */
const statusHeaders = (code: number, message: string): Array<readonly [string, string]> => {
  let text = ""
  for (const byte of Buffer.from(message, "utf8").subarray(0, messageBytesMax)) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25
    text += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`
  }
  return [
    ["grpc-status", String(code)],
    ["grpc-message", text]
  ]
}

const notStartedHeader = [notStartedTrailer, "1"] as const

// ---- all calls of a server

/** The client of a connection; see Call. */
export interface Peer {
  readonly address: string
  readonly certificateName: string | undefined
  /** The server has accepted one of its calls. */
  isAccepted: boolean
  readonly replies: ReplyClient
  /** See kernelQueue.ts. */
  readonly kernelQueue: () => number | undefined
}

export class Calls {
  private readonly bindings = new Map<string, Binding>()
  private readonly receiveBytesMax: number
  private readonly heldBytesMax: number
  private readonly refusalOf: ((call: Call) => string | undefined) | undefined
  /** See HELD_BYTES_MAX in GrpcServer.ts. */
  heldBytes = 0
  /** The responses that have not been sent completely. ReplyMemory bounds them. */
  unsentBytes = 0
  /** Calls without a status. */
  private readonly openCalls = new Set<ServerCall>()
  /** The number of HTTP/2 streams with a call, including those that still send responses. */
  private streams = 0
  stopping = false
  private onIdle = (): void => {}

  constructor(
    bindings: ReadonlyArray<Binding>,
    receiveBytesMax: number,
    heldBytesMax: number,
    refusalOf?: (call: Call) => string | undefined
  ) {
    this.receiveBytesMax = receiveBytesMax
    this.heldBytesMax = heldBytesMax
    this.refusalOf = refusalOf
    for (const binding of bindings) {
      if (this.bindings.has(binding.path)) throw new Error(`GrpcServer: ${binding.path} is bound twice`)
      this.bindings.set(binding.path, binding)
    }
  }

  get openCount(): number {
    return this.openCalls.size
  }
  get isFull(): boolean {
    return this.heldBytes > this.heldBytesMax
  }

  open(stream: Http2Stream, headers: HeaderList, peer: Peer): void {
    const path = valueOf(headers, ":path") ?? ""
    if (!isGrpc(headers)) {
      refuseAsNotGrpc(stream, valueOf(headers, ":method") === "HEAD")
      return
    }
    const binding = this.bindings.get(path)
    const encoding = valueOf(headers, "grpc-encoding") ?? "identity"
    if (this.stopping) {
      refuse(stream, GrpcCode.unavailable, "the server is stopping")
      return
    }
    if (binding === undefined) {
      refuse(stream, GrpcCode.unimplemented, `the server has no method ${path}`)
      return
    }
    if (!(encoding in decompressors)) {
      refuse(stream, GrpcCode.unimplemented, `requests compressed with ${encoding} are not supported`)
      return
    }
    const about = callOf(path, headers, peer)
    const refusal = this.refusalOf?.(about)
    if (refusal !== undefined) {
      refuse(stream, GrpcCode.unauthenticated, refusal)
      return
    }
    peer.isAccepted = true
    this.streams++
    const call = new ServerCall(
      this,
      stream,
      binding,
      about,
      peer,
      encoding,
      binding.receiveBytesMax ?? this.receiveBytesMax
    )
    this.openCalls.add(call)
    stream.listen(call)
    call.begin()
  }

  /** Notifies all open calls; calls `done` when the last stream is closed. */
  stop(done: () => void): void {
    this.stopping = true
    this.onIdle = done
    for (const call of [...this.openCalls]) call.stop()
    if (this.streams === 0) done()
  }

  onFinished(call: ServerCall): void {
    this.openCalls.delete(call)
  }
  onOver(): void {
    this.streams--
    if (this.streams === 0) this.onIdle()
  }
}

const heldTooMuch = "the server holds too many incomplete requests; try again later"

const lateText = "timed out while the client had too many unread responses"

const refuse = (stream: Http2Stream, code: number, message: string): void =>
  stream.headers(headerBlock([...responseHeaders, ...statusHeaders(code, message), notStartedHeader]), true)

const valueOf = (headers: HeaderList, name: string): string | undefined => {
  for (let i = 0; i < headers.length; i++) if (headers[i]![0] === name) return headers[i]![1]
  return undefined
}

const isGrpc = (headers: HeaderList): boolean => {
  if (valueOf(headers, ":method") !== "POST") return false
  const type = valueOf(headers, "content-type") ?? ""
  return type === "application/grpc" || type.startsWith("application/grpc+") || type.startsWith("application/grpc;")
}

/** It gets its account once the call is accepted. */
type NewCall = Omit<Call, "replies"> & { replies: ReplyAccount | undefined }

const callOf = (path: string, headers: HeaderList, peer: Peer): NewCall => {
  const { address, certificateName } = peer
  const timeoutMs = timeoutOf(valueOf(headers, "grpc-timeout"))
  return {
    path,
    peer: address,
    connection: peer,
    certificateName,
    metadata: (name) => valueOf(headers, name),
    deadlineEpochMs: timeoutMs === undefined ? undefined : Date.now() + timeoutMs,
    replies: undefined
  }
}

const timeoutUnitsMs: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 }
const timeoutOf = (text: string | undefined): number | undefined => {
  const match = text === undefined ? null : /^(\d{1,8})([HMSmun])$/.exec(text)
  return match === null ? undefined : Number(match[1]) * timeoutUnitsMs[match[2]!]!
}

type Decompress = (bytes: Uint8Array, bytesMax: number) => Uint8Array
const decompressors: Readonly<Record<string, Decompress | undefined>> = {
  identity: undefined,
  gzip: (bytes, maxOutputLength) => gunzipSync(bytes, { maxOutputLength }),
  deflate: (bytes, maxOutputLength) => inflateSync(bytes, { maxOutputLength })
}

// ---- one call

/** The prefix of a sent message: one flag byte and the length. Reused, so a receiver that keeps it must copy it. */
const messageHead = Buffer.alloc(5)

/** Shared by all calls without waiting messages. */
const noMessages: Array<Uint8Array> = []

export class ServerCall implements StreamListener, MessageReceiver, Reply<Uint8Array>, Sink<Uint8Array>, Flow {
  private readonly calls: Calls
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
  /** The handler, if it wants notifications. */
  private told: Outbound | undefined
  /** The handler of a request stream. */
  private inbound: Inbound<Uint8Array> | undefined
  /** The single request of a unary or serverStream call. */
  private request: Uint8Array | undefined
  /** True if the handler has paused the requests, or `isHeldBack`. */
  private paused = false
  private isPausedByHandler = false
  /** The client is over its share, so the requests wait until it has read this stream's responses. */
  private isHeldBack = false
  private onBytes: (() => void) | undefined
  private messages = noMessages
  /** What was received of a request that has not begun, and responses that the client has not read. */
  private requestHeld = 0
  private responsesHeld = 0
  /** Bytes received while paused; they are returned to the client's window after `resume`. */
  private withheld = 0
  /** The client has ended its requests. The handler is notified once, after it has received all of them. */
  private halfClosed = false
  private halfCloseTold = false

  constructor(
    calls: Calls,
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

  // ---- from the stream

  data(content: Buffer): void {
    if (this.paused) this.withheld += content.length
    else this.stream.taken(content.length)
    if (this.finished) return
    this.onBytes?.()
    this.reader.read(content, this)
    const held = this.reader.heldBytes + (this.request?.length ?? 0)
    if (held !== this.requestHeld) this.holdRequest(held)
  }

  private holdRequest(bytes: number): void {
    this.calls.heldBytes += bytes - this.requestHeld
    this.requestHeld = bytes
    if (bytes > 0 && this.calls.isFull) this.abort(GrpcCode.resourceExhausted, heldTooMuch)
  }
  private releaseResponses(): void {
    this.calls.unsentBytes -= this.responsesHeld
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
    this.calls.heldBytes -= this.requestHeld
    this.requestHeld = 0
    this.replies.close()
    this.calls.onOver()
  }

  // ---- from the memory for replies

  progress(): number | undefined {
    return this.stream.progress
  }

  kernelQueue(): number | undefined {
    return this.stream.isBehindSocket ? this.peer.kernelQueue() : undefined
  }

  cutOff(): void {
    const wasOpen = this.finish()
    // Clients open a stream again after UNAVAILABLE. Any other status would end the watches of etcd's clients for good.
    const code = this.binding.kind === "unary" ? GrpcCode.resourceExhausted : GrpcCode.unavailable
    this.stream.abandon(headerBlock(statusHeaders(code, stalledText)))
    if (wasOpen) this.told?.cancelled?.()
  }

  // ---- from the handler

  /** Sends the single response and ends the call. */
  send(response: Uint8Array): void {
    if (this.finished) return
    // First, because the bytes are borrowed, and the end of the call runs other code.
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

  /** Ends a pause that has no reason left, and delivers the requests that have waited. */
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
    this.calls.unsentBytes += response.length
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
