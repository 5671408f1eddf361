/**
 * The client side of one HTTP/2 connection with a single stream, which lasts as long as the connection. It is
 * independent of gRPC. Only RequestLink uses it; all other calls use `GrpcChannel`.
 *
 * States: open → closed. The stream's headers are sent right after the preface, without waiting for the server. The
 * connection is closed when the stream has ended, when the server violates the protocol, or when the server does not
 * answer a ping.
 */
import type { Duplex } from "node:stream"
import { FrameReader } from "./FrameReader.ts"
import {
  ConnectionError,
  ErrorCode,
  Flag,
  Frame,
  preface,
  receiveWindow,
  Setting,
  unpadded,
  windowDefault,
  windowMax
} from "./frames.ts"
import { type HeaderList, HpackDecoder, HpackError } from "./HpackDecoder.ts"
import { headerBytesMax } from "./Http2Session.ts"
import { Http2Stream, type StreamOwner } from "./Http2Stream.ts"
import { Sender } from "./Sender.ts"

/** The first stream that a client may open, and here the only one. */
const streamId = 1
const pingPayload = Buffer.from("reefkv-1", "latin1")
const markPayload = Buffer.from("reefkv-2", "latin1")

export interface ClientHandler {
  /** The response's headers, and later its trailers. */
  headers(headers: HeaderList): void
  /** `content` is a view that is only valid during the call. */
  data(content: Buffer): void
  /** All waiting data has been sent, after `send` returned false. */
  writable(): void
  /** The stream and its connection have ended. Called exactly once, after all other callbacks. */
  closed(why: string): void
}

export interface ClientSessionOptions {
  /** A connection on which the server sends nothing for this long gets a ping. Infinity: never. */
  readonly keepaliveMs: number
  /** The connection is closed if the server sends nothing for this long after the ping. */
  readonly keepaliveTimeoutMs: number
}

export class ClientSession implements StreamOwner {
  readonly stream: Http2Stream
  private readonly socket: Duplex
  private readonly handler: ClientHandler
  private readonly options: ClientSessionOptions
  private readonly sender: Sender
  private readonly reader: FrameReader
  private readonly hpack = new HpackDecoder()
  private credit = 0
  private block: Buffer | undefined
  private closed = false
  /** True if the server has sent anything since the last keepalive check. */
  private heard = false
  private pinged = false
  /** The callers of `ping` that wait for their answers, oldest first. */
  private readonly marks: Array<() => void> = []
  private timer: ReturnType<typeof setTimeout> | undefined

  /** `socket` must be connected; for TLS, after its handshake. The session closes it. */
  constructor(socket: Duplex, headers: Uint8Array, handler: ClientHandler, options: ClientSessionOptions) {
    this.socket = socket
    this.handler = handler
    this.options = options
    this.sender = new Sender(socket)
    this.reader = new FrameReader((type, flags, id, payload) => {
      this.onFrame(type, flags, id, payload)
      return !this.closed
    }, "client")
    socket.on("data", (chunk: Buffer) => this.onChunk(chunk))
    socket.on("drain", () => this.sender.drained())
    socket.on("error", (error: Error) => this.close(error.message))
    socket.on("end", () => this.close("the server closed the connection"))
    socket.on("close", () => this.close("the connection was closed"))
    socket.write(preface)
    this.sender.settings([
      [Setting.enablePush, 0],
      [Setting.initialWindow, receiveWindow]
    ])
    this.sender.windowUpdate(0, receiveWindow - windowDefault)
    this.stream = new Http2Stream(streamId, this.sender, this)
    this.stream.listen({
      data: (content) => handler.data(content),
      ended: () => {},
      reset: () => {},
      writable: () => handler.writable(),
      over: () => {}
    })
    this.stream.headers(headers, false)
    this.sender.flush()
    this.watch()
    // A socket that is already destroyed emits no more events, so none of the listeners above would be called.
    if (socket.destroyed) queueMicrotask(() => this.close("the connection was closed"))
  }

  /** Passes everything that was sent to the socket, without waiting for the end of the event-loop tick. */
  flush(): void {
    this.sender.flush()
  }

  /** Calls back when the server has received all data that has been passed to the socket. */
  ping(onAnswer: () => void): void {
    if (this.closed) return
    this.marks.push(onAnswer)
    this.sender.ping(markPayload)
    this.sender.flush()
  }

  /** Ends stream and connection. Data that has not been sent is dropped. */
  close(why: string): void {
    if (this.closed) return
    this.closed = true
    clearTimeout(this.timer)
    if (!this.stream.gone) this.stream.reset(ErrorCode.cancel)
    this.sender.flush()
    this.socket.end()
    // A server that does not close its side must not keep the socket open.
    setTimeout(() => this.socket.destroy(), lingerMs).unref()
    this.handler.closed(why)
  }

  // ---- Received frames

  private onChunk(chunk: Buffer): void {
    if (this.closed) return
    this.heard = true
    if (this.pinged) this.watch()
    try {
      this.reader.read(chunk)
    } catch (error) {
      if (!(error instanceof ConnectionError || error instanceof HpackError)) throw error
      this.close(`the server broke the protocol: ${error.message}`)
    }
    this.sender.flush()
  }

  private onFrame(type: number, flags: number, id: number, payload: Buffer): void {
    if (this.block !== undefined && type !== Frame.continuation) {
      throw new ConnectionError(ErrorCode.protocol, "expected CONTINUATION")
    }
    switch (type) {
      case Frame.data:
        this.onData(flags, payload)
        return
      case Frame.headers:
        this.onHeaders(flags, withoutPriority(flags, unpadded(flags, payload)))
        return
      case Frame.continuation:
        if (this.block === undefined) throw new ConnectionError(ErrorCode.protocol, "CONTINUATION without HEADERS")
        this.onHeaders(flags, Buffer.concat([this.block, payload]))
        return
      case Frame.reset:
        this.close("the server reset the stream")
        return
      case Frame.settings:
        if ((flags & Flag.ack) === 0) this.onSettings(payload)
        return
      case Frame.ping:
        if (payload.length !== 8) throw new ConnectionError(ErrorCode.frameSize, "PING")
        if ((flags & Flag.ack) === 0) this.sender.pong(payload)
        else if (payload.equals(markPayload)) this.marks.shift()?.()
        return
      case Frame.windowUpdate:
        this.onWindowUpdate(id, payload)
        return
      case Frame.pushPromise:
        throw new ConnectionError(ErrorCode.protocol, "PUSH_PROMISE, which this client does not allow")
    }
    // GOAWAY needs no action: the server ends the stream when it stops. Frames of unknown types must be ignored.
  }

  private onData(flags: number, payload: Buffer): void {
    this.credit += payload.length
    if (this.credit >= receiveWindow / 2) {
      this.sender.windowUpdate(0, this.credit)
      this.credit = 0
    }
    this.stream.taken(payload.length)
    this.handler.data(unpadded(flags, payload))
    if ((flags & Flag.endStream) !== 0) this.close("the server ended the stream without trailers")
  }

  /**
   * Collects a header block, which may be continued in further frames. Passes the decoded headers to the handler once
   * the block is complete.
   */
  private onHeaders(flags: number, block: Buffer): void {
    if (block.length > headerBytesMax) throw new ConnectionError(ErrorCode.calm, "headers too large")
    if ((flags & Flag.endHeaders) === 0) {
      this.block = Buffer.from(block)
      return
    }
    this.block = undefined
    this.handler.headers(this.hpack.decode(block, headerBytesMax))
  }

  private onSettings(payload: Buffer): void {
    if (payload.length % 6 !== 0) throw new ConnectionError(ErrorCode.frameSize, "SETTINGS")
    for (let at = 0; at < payload.length; at += 6) {
      // The client never sends frames above the default size, and opens one stream. So only the window matters.
      if (payload.readUInt16BE(at) !== Setting.initialWindow) continue
      const bytes = payload.readUInt32BE(at + 2)
      if (bytes > windowMax) throw new ConnectionError(ErrorCode.flowControl, "INITIAL_WINDOW_SIZE")
      this.sender.setStreamWindow(bytes, [this.stream])
    }
    this.sender.settingsTaken()
    this.sender.sendAllWaiting()
  }

  private onWindowUpdate(id: number, payload: Buffer): void {
    if (payload.length !== 4) throw new ConnectionError(ErrorCode.frameSize, "WINDOW_UPDATE")
    const bytes = payload.readUInt32BE(0) & 0x7fffffff
    if (id === 0) {
      this.sender.widen(bytes)
      return
    }
    this.stream.sendWindow += bytes
    if (this.stream.isWaiting) this.sender.sendWaiting(this.stream)
  }

  // ---- StreamOwner

  afterLocalEnd(): void {}
  forget(stream: Http2Stream): void {
    stream.gone = true
    stream.dropWaiting()
    this.sender.forget(stream)
  }

  // ---- keepalive

  private watch(): void {
    this.heard = false
    this.pinged = false
    if (this.options.keepaliveMs === Number.POSITIVE_INFINITY) return
    this.after(this.options.keepaliveMs, () => {
      if (this.heard) {
        this.watch()
        return
      }
      this.pinged = true
      this.sender.ping(pingPayload)
      this.after(this.options.keepaliveTimeoutMs, () => {
        this.socket.destroy()
        this.close("the server does not answer pings")
      })
    })
  }
  private after(ms: number, run: () => void): void {
    clearTimeout(this.timer)
    this.timer = setTimeout(run, ms)
    this.timer.unref()
  }
}

/** How long the server may take to close its side. */
const lingerMs = 1_000

const withoutPriority = (flags: number, payload: Buffer): Buffer =>
  (flags & Flag.priority) === 0 ? payload : payload.subarray(5)
