/**
 * The server side of one HTTP/2 connection (RFC 9113): turns received bytes into events of streams, and sends their
 * responses. Independent of gRPC.
 *
 * States: greeting (waits for the client's preface and settings) → open → closed. After `goAway` new streams are
 * rejected and open ones finish. Headers open a stream. It is removed when both sides have ended it or one side has
 * reset it.
 *
 * Flow control: the client may send `receiveWindow` bytes on each stream and on the connection before it must wait. The
 * connection's window is refilled when data arrives, a stream's window when its listener has taken the data. So a slow
 * listener stops only its own stream, which buffers at most one window. Responses that exceed the client's windows wait
 * in their stream.
 *
 * A violation of the protocol ends the stream or the connection, as RFC 9113 defines. A client can make the server keep
 * at most: `streamsMax` streams, one incomplete frame, and `headerBytesMax` of an incomplete header block.
 *
 * Why the server has its own HTTP/2: the runtime's HTTP/2 with a gRPC library creates a stream object, several event
 * emitters and a dozen callbacks for each call. Without them, a unary get takes a fifth of the CPU time and a put a
 * third (`bench cluster`). The client uses @grpc/grpc-js, because it must work with many kinds of servers.
 *
 * HTTP/2 has a history of denial-of-service attacks. So everything that a client can make the server keep in memory has
 * a named limit. After a change, test the server with `h2spec`, grpc-go, gRPC's C core and grpc-js.
 *
 * Rejected: a native add-on. Users should need to install only the runtime.
 */
import type { Duplex } from "node:stream"
import { FrameReader } from "./FrameReader.ts"
import {
  ConnectionError,
  ErrorCode,
  Flag,
  Frame,
  frameBytesMax,
  receiveWindow,
  Setting,
  tableBytesDefault,
  unpadded,
  windowDefault,
  windowMax
} from "./frames.ts"
import { type HeaderList, HpackDecoder, HpackError } from "./HpackDecoder.ts"
import { Http2Stream, type StreamOwner } from "./Http2Stream.ts"
import { contentLengthOf, isRequest } from "./requestHeaders.ts"
import { Sender } from "./Sender.ts"

export const headerBytesMax = 64 * 1024
/** The most frames of one header block. Without this limit a client could send empty CONTINUATION frames for ever. */
const headerFramesMax = 64
/**
 * While data arrives, a WINDOW_UPDATE for the connection is sent at least this often, as a sign of life. On a slow link
 * the client's keepalive ping is queued behind its data, so the client would otherwise receive nothing, and close the
 * connection.
 */
const windowUpdateMs = 1_000
/** A client that sends pings or settings but does not read the answers is disconnected at this many unsent bytes. */
const unreadBytesMax = 16 * 1024 * 1024

export interface SessionHandler {
  /** The handler must call `stream.listen`, or answer the stream completely, before it returns. */
  request(stream: Http2Stream, headers: HeaderList): void
  closed(session: Http2Session): void
}

export interface SessionOptions {
  readonly streamsMax: number
}

export class Http2Session implements StreamOwner {
  private readonly socket: Duplex
  private readonly handler: SessionHandler
  private readonly options: SessionOptions
  private readonly sender: Sender
  private readonly reader: FrameReader
  private readonly hpack = new HpackDecoder()
  private readonly streams = new Map<number, Http2Stream>()
  private state: "greeting" | "open" | "closed" = "greeting"
  private goingAway = false
  private lastStreamId = 0
  /**
   * The last valid header list. The decoder returns the same object for repeated blocks, so it is checked only once.
   */
  private goodHeaders: HeaderList | undefined
  private goodLength: number | undefined
  private receiveWindow = receiveWindow
  private nextUpdateMs = performance.now() + windowUpdateMs
  private credit = 0
  /** An incomplete header block; only its CONTINUATION frames may follow. */
  private block: { readonly streamId: number; readonly endStream: boolean; bytes: Buffer; frames: number } | undefined

  constructor(socket: Duplex, handler: SessionHandler, options: SessionOptions) {
    this.socket = socket
    this.handler = handler
    this.options = options
    this.sender = new Sender(socket, true)
    this.reader = new FrameReader((type, flags, streamId, payload) => {
      this.onFrame(type, flags, streamId, payload)
      // A handler may have closed the connection.
      return this.state !== "closed"
    })
    socket.on("data", (chunk: Buffer) => this.onChunk(chunk))
    socket.on("drain", () => this.sender.drained())
    socket.on("end", () => socket.end())
    socket.on("close", () => this.onClosed())
    this.sender.settings([
      [Setting.maxStreams, options.streamsMax],
      [Setting.initialWindow, receiveWindow],
      [Setting.maxHeaderList, headerBytesMax]
    ])
    this.sender.windowUpdate(0, receiveWindow - windowDefault)
  }

  /** The client has sent its preface and its settings. */
  get isGreeted(): boolean {
    return this.state !== "greeting"
  }
  get openStreams(): number {
    return this.streams.size
  }
  /** Streams with data that does not fit the client's windows yet. */
  get waitingStreams(): number {
    return this.sender.waitingStreams
  }

  /** Rejects new streams; open ones continue. */
  goAway(): void {
    if (this.goingAway || this.state === "closed") return
    this.goingAway = true
    this.sender.goAway(this.lastStreamId, ErrorCode.none)
  }

  /** Sends all pending frames and closes the connection. */
  end(): void {
    this.sender.flush()
    this.socket.end()
  }

  // ---- Received frames

  private onChunk(chunk: Buffer): void {
    if (this.state === "closed") return
    try {
      this.reader.read(chunk)
    } catch (error) {
      if (error instanceof ConnectionError) this.fail(error.code)
      else if (error instanceof HpackError) this.fail(ErrorCode.compression)
      else throw error
    }
    this.sender.flush()
    if (this.socket.writableLength > unreadBytesMax) this.socket.destroy()
  }

  private onFrame(type: number, flags: number, streamId: number, payload: Buffer): void {
    if (this.state === "greeting") {
      if (type !== Frame.settings || (flags & Flag.ack) !== 0) {
        throw new ConnectionError(ErrorCode.protocol, "the first frame must be SETTINGS")
      }
      this.state = "open"
    }
    if (this.block !== undefined && type !== Frame.continuation) {
      throw new ConnectionError(ErrorCode.protocol, "expected CONTINUATION")
    }
    switch (type) {
      case Frame.data:
        this.onData(flags, streamId, payload)
        return
      case Frame.headers:
        this.onHeaders(flags, streamId, payload)
        return
      case Frame.priority:
        this.onPriority(streamId, payload)
        return
      case Frame.reset:
        this.onReset(streamId, payload)
        return
      case Frame.settings:
        this.onSettings(flags, streamId, payload)
        return
      case Frame.pushPromise:
        throw new ConnectionError(ErrorCode.protocol, "PUSH_PROMISE from a client")
      case Frame.ping:
        this.onPing(flags, streamId, payload)
        return
      case Frame.goAway:
        if (streamId !== 0) throw new ConnectionError(ErrorCode.protocol, "GOAWAY on a stream")
        return
      case Frame.windowUpdate:
        this.onWindowUpdate(streamId, payload)
        return
      case Frame.continuation:
        this.onContinuation(flags, streamId, payload)
        return
    }
    // RFC 9113, 4.1: frames of unknown types must be ignored.
  }

  private onData(flags: number, streamId: number, payload: Buffer): void {
    this.assertNotIdle(streamId)
    this.receiveWindow -= payload.length
    if (this.receiveWindow < 0) throw new ConnectionError(ErrorCode.flowControl, "data exceeds the connection's window")
    this.giveBack(payload.length)
    const stream = this.streams.get(streamId)
    if (stream === undefined) {
      // The stream is closed. If the server has reset it, the client may have sent this frame before it received the
      // reset, so ignore it. Otherwise the frame is an error.
      if (!this.sender.hasReset(streamId)) this.sender.reset(streamId, ErrorCode.streamClosed)
      return
    }
    if (stream.remoteEnded) {
      this.resetStream(stream, ErrorCode.streamClosed)
      return
    }
    stream.receiveWindow -= payload.length
    if (stream.receiveWindow < 0) {
      this.resetStream(stream, ErrorCode.flowControl)
      return
    }
    const content = unpadded(flags, payload)
    const overhead = payload.length - content.length
    if (overhead > 0) stream.taken(overhead)
    if (stream.contentLeft !== undefined) {
      stream.contentLeft -= content.length
      if (stream.contentLeft < 0) {
        this.resetStream(stream, ErrorCode.protocol)
        return
      }
    }
    if (content.length > 0) stream.listener?.data(content)
    if ((flags & Flag.endStream) !== 0) this.onRemoteEnd(stream)
  }

  private onHeaders(flags: number, streamId: number, payload: Buffer): void {
    if (streamId === 0 || streamId % 2 === 0) throw new ConnectionError(ErrorCode.protocol, `headers on ${streamId}`)
    let block = unpadded(flags, payload)
    if ((flags & Flag.priority) !== 0) {
      if (block.length < 5) throw new ConnectionError(ErrorCode.frameSize, "HEADERS with an incomplete priority")
      this.assertNotOwnParent(streamId, block)
      block = block.subarray(5)
    }
    const endStream = (flags & Flag.endStream) !== 0
    if ((flags & Flag.endHeaders) !== 0) this.onBlock(streamId, block, endStream)
    else this.block = { streamId, endStream, bytes: Buffer.from(block), frames: 1 }
  }

  private onContinuation(flags: number, streamId: number, payload: Buffer): void {
    const { block } = this
    if (block === undefined || block.streamId !== streamId) {
      throw new ConnectionError(ErrorCode.protocol, "CONTINUATION without HEADERS")
    }
    block.frames++
    if (block.frames > headerFramesMax || block.bytes.length + payload.length > headerBytesMax)
      throw new ConnectionError(ErrorCode.calm, "headers too large")
    block.bytes = Buffer.concat([block.bytes, payload])
    if ((flags & Flag.endHeaders) === 0) return
    this.block = undefined
    this.onBlock(streamId, block.bytes, block.endStream)
  }

  private onBlock(streamId: number, block: Buffer, endStream: boolean): void {
    // Decode every block, even if the stream is rejected: it may change the table for later blocks.
    const headers = this.hpack.decode(block, headerBytesMax)
    const known = this.streams.get(streamId)
    if (known !== undefined) {
      if (known.remoteEnded) {
        this.resetStream(known, ErrorCode.streamClosed)
        return
      }
      // Trailers of a request. gRPC uses none, but they must end the stream.
      if (!endStream || headers.some(([name]) => name.startsWith(":"))) {
        this.resetStream(known, ErrorCode.protocol)
        return
      }
      this.onRemoteEnd(known)
      return
    }
    // Trailers of a stream that the server has already ended.
    if (streamId <= this.lastStreamId) {
      if (endStream && !headers.some(([name]) => name.startsWith(":"))) return
      throw new ConnectionError(ErrorCode.streamClosed, `stream ${streamId} is already closed`)
    }
    this.lastStreamId = streamId
    if (this.goingAway || this.streams.size >= this.options.streamsMax) {
      this.sender.reset(streamId, ErrorCode.refused)
      return
    }
    if (headers !== this.goodHeaders) {
      if (!isRequest(headers)) {
        this.sender.reset(streamId, ErrorCode.protocol)
        return
      }
      this.goodHeaders = headers
      this.goodLength = contentLengthOf(headers)
    }
    const stream = new Http2Stream(streamId, this.sender, this)
    stream.contentLeft = this.goodLength
    this.streams.set(streamId, stream)
    this.handler.request(stream, headers)
    if (endStream) this.onRemoteEnd(stream)
  }

  private onRemoteEnd(stream: Http2Stream): void {
    // RFC 9113, 8.1.1: a request that is shorter than its `content-length` is malformed.
    if (!stream.gone && (stream.contentLeft ?? 0) > 0) {
      this.resetStream(stream, ErrorCode.protocol)
      return
    }
    stream.remoteEnded = true
    if (!stream.gone) stream.listener?.ended()
    if (stream.localEnded && !stream.isWaiting) this.forget(stream, false)
  }

  private onPriority(streamId: number, payload: Buffer): void {
    if (streamId === 0) throw new ConnectionError(ErrorCode.protocol, "PRIORITY on the connection")
    if (payload.length !== 5) {
      this.streamError(streamId, ErrorCode.frameSize)
      return
    }
    this.assertNotOwnParent(streamId, payload)
  }
  private assertNotOwnParent(streamId: number, priority: Buffer): void {
    if ((priority.readUInt32BE(0) & 0x7fffffff) === streamId) {
      throw new ConnectionError(ErrorCode.protocol, `stream ${streamId} depends on itself`)
    }
  }

  private onReset(streamId: number, payload: Buffer): void {
    this.assertNotIdle(streamId)
    if (payload.length !== 4) throw new ConnectionError(ErrorCode.frameSize, "RST_STREAM")
    const stream = this.streams.get(streamId)
    if (stream !== undefined) this.forget(stream, true)
  }

  private onSettings(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocol, "SETTINGS on a stream")
    if ((flags & Flag.ack) !== 0) {
      if (payload.length > 0) throw new ConnectionError(ErrorCode.frameSize, "an acknowledgement with content")
      return
    }
    if (payload.length % 6 !== 0) throw new ConnectionError(ErrorCode.frameSize, "SETTINGS")
    for (let at = 0; at < payload.length; at += 6)
      this.onSetting(payload.readUInt16BE(at), payload.readUInt32BE(at + 2))
    this.sender.settingsTaken()
    this.sender.sendAllWaiting()
  }

  private onSetting(name: number, value: number): void {
    switch (name) {
      case Setting.headerTable:
        if (value < tableBytesDefault) this.sender.owesTableSize = true
        return
      case Setting.enablePush:
        if (value > 1) throw new ConnectionError(ErrorCode.protocol, "ENABLE_PUSH")
        return
      case Setting.initialWindow:
        if (value > windowMax) throw new ConnectionError(ErrorCode.flowControl, "INITIAL_WINDOW_SIZE")
        this.sender.setStreamWindow(value, this.streams.values())
        return
      case Setting.maxFrame:
        // The server never sends frames above the default size, so a larger limit makes no difference.
        if (value < frameBytesMax || value > 2 ** 24 - 1)
          throw new ConnectionError(ErrorCode.protocol, "MAX_FRAME_SIZE")
    }
  }

  private onPing(flags: number, streamId: number, payload: Buffer): void {
    if (streamId !== 0) throw new ConnectionError(ErrorCode.protocol, "PING on a stream")
    if (payload.length !== 8) throw new ConnectionError(ErrorCode.frameSize, "PING")
    if ((flags & Flag.ack) !== 0) this.sender.onProbeAnswered(payload)
    else this.sender.pong(payload)
  }

  private onWindowUpdate(streamId: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(ErrorCode.frameSize, "WINDOW_UPDATE")
    const bytes = payload.readUInt32BE(0) & 0x7fffffff
    if (streamId === 0) {
      if (bytes === 0) throw new ConnectionError(ErrorCode.protocol, "WINDOW_UPDATE of 0")
      this.sender.widen(bytes)
      return
    }
    this.assertNotIdle(streamId)
    const stream = this.streams.get(streamId)
    if (stream === undefined) return
    if (bytes === 0) {
      this.resetStream(stream, ErrorCode.protocol)
      return
    }
    stream.sendWindow += bytes
    if (stream.sendWindow > windowMax) {
      this.resetStream(stream, ErrorCode.flowControl)
      return
    }
    if (stream.isWaiting) this.sender.sendWaiting(stream)
  }

  private assertNotIdle(streamId: number): void {
    if (streamId === 0 || streamId > this.lastStreamId || streamId % 2 === 0) {
      throw new ConnectionError(ErrorCode.protocol, `a frame on stream ${streamId}, which is not open`)
    }
  }

  private giveBack(bytes: number): void {
    this.credit += bytes
    const nowMs = performance.now()
    if (this.credit === 0 || (this.credit < receiveWindow / 2 && nowMs < this.nextUpdateMs)) return
    this.nextUpdateMs = nowMs + windowUpdateMs
    this.receiveWindow += this.credit
    this.sender.windowUpdate(0, this.credit)
    this.credit = 0
  }

  // ---- Closing streams and the connection

  /** Resets a stream, whether it is open or not. */
  private streamError(streamId: number, code: number): void {
    const stream = this.streams.get(streamId)
    if (stream !== undefined) this.resetStream(stream, code)
    else this.sender.reset(streamId, code)
  }
  private resetStream(stream: Http2Stream, code: number): void {
    this.sender.reset(stream.id, code)
    this.forget(stream, true)
  }

  /**
   * Called when the server has ended its side of the stream. If the client is still sending, a reset tells it to stop.
   */
  afterLocalEnd(stream: Http2Stream): void {
    if (!stream.remoteEnded) this.sender.reset(stream.id, ErrorCode.none)
    this.forget(stream, false)
  }

  forget(stream: Http2Stream, isReset: boolean): void {
    if (stream.gone) return
    stream.gone = true
    stream.dropWaiting()
    this.streams.delete(stream.id)
    this.sender.forget(stream)
    if (isReset) stream.listener?.reset()
    stream.listener?.over()
  }

  private fail(code: number): void {
    this.sender.goAway(this.lastStreamId, code)
    this.sender.flush()
    this.onClosed()
    // `end` sends GOAWAY with the error code first. A client that does not close its side is disconnected after
    // `lingerMs`.
    this.socket.end()
    this.socket.resume()
    setTimeout(() => this.socket.destroy(), lingerMs).unref()
  }

  private onClosed(): void {
    if (this.state === "closed") return
    this.state = "closed"
    for (const stream of [...this.streams.values()]) this.forget(stream, true)
    this.handler.closed(this)
  }
}

/** How long a client has to read the GOAWAY of a failed connection. */
const lingerMs = 1_000
