/**
 * One stream: passes received data to its listener, and sends the response. Data that does not fit the client's windows
 * waits here, in order, followed by the trailers.
 */
import { keepBorrowed } from "@reefkv/wire"
import { frameBytesMax, receiveWindow } from "./frames.ts"
import type { Sender, Waiter } from "./Sender.ts"

/** Receives the events of a stream. After `reset` only `over` is called. */
export interface StreamListener {
  /** `content` is a view that is only valid during the call. */
  data(content: Buffer): void
  /** The client has ended its side. */
  ended(): void
  /**
   * The stream ended before both sides had ended it: reset by the client, an error of the protocol, or a lost
   * connection.
   */
  reset(): void
  /** All waiting data has been sent, after `send` returned false. */
  writable(): void
  /** The stream has been removed. Called exactly once, after all other callbacks. */
  over(): void
}

/** The session, which owns the streams of a connection. */
export interface StreamOwner {
  /** The server has ended its side. */
  afterLocalEnd(stream: Http2Stream): void
  forget(stream: Http2Stream, isReset: boolean): void
}

const noBytes = new Uint8Array(0)

export class Http2Stream implements Waiter {
  readonly id: number
  private readonly sender: Sender
  private readonly owner: StreamOwner
  listener: StreamListener | undefined
  /** The client has ended its side. */
  remoteEnded = false
  /** The server has ended its side, or will when the waiting data is sent. */
  localEnded = false
  gone = false
  sendWindow: number
  receiveWindow = receiveWindow
  /** Bytes that the request's `content-length` has announced and that have not arrived; undefined without that header. */
  contentLeft: number | undefined
  private credit = 0
  /** Data that does not fit the client's windows yet, in order. */
  private waiting: Array<Uint8Array> = []
  private waitingTrailers: Uint8Array | undefined
  private toldFull = false
  /** How many bytes have been sent from `waiting`. */
  private sentBytes = 0

  constructor(id: number, sender: Sender, owner: StreamOwner) {
    this.id = id
    this.sender = sender
    this.owner = owner
    this.sendWindow = sender.streamWindow
  }

  listen(listener: StreamListener): void {
    this.listener = listener
  }

  /** Sends a header block; with `end` it is the whole response. */
  headers(block: Uint8Array, end: boolean): void {
    if (this.gone || this.localEnded) return
    if (end) this.localEnded = true
    this.sender.headers(this.id, block, end)
    if (end) this.owner.afterLocalEnd(this)
  }

  /**
   * Sends `head` followed by `body`. Returns false if a part must wait; `writable` is then called when everything has
   * been sent. The caller may reuse both buffers after the call.
   */
  send(head: Uint8Array, body: Uint8Array): boolean {
    if (this.gone || this.localEnded) return true
    const length = head.length + body.length
    if (this.waiting.length === 0 && length <= frameBytesMax && this.sender.takeWindow(this, length)) {
      this.sender.data(this.id, head, body)
      return true
    }
    this.sendOrKeep(head)
    this.sendOrKeep(body)
    if (this.waiting.length === 0) return true
    this.sender.sendWaiting(this)
    if (this.waiting.length === 0) return true
    this.toldFull = true
    return false
  }

  private sendOrKeep(bytes: Uint8Array): void {
    const sent = this.waiting.length === 0 ? this.sender.sendUpTo(this, bytes) : 0
    if (sent === bytes.length) return
    if (this.waiting.length === 0) this.sender.onLongReply()
    this.waiting.push(keepBorrowed(bytes.subarray(sent)))
  }

  /** Sends the trailers, after all waiting data, and ends the stream. */
  trailers(block: Uint8Array): void {
    if (this.gone || this.localEnded) return
    this.localEnded = true
    if (this.waiting.length > 0) {
      this.waitingTrailers = block
      return
    }
    this.sender.last(this.id, block)
    this.owner.afterLocalEnd(this)
  }

  /** Ends the stream without trailers. */
  end(): void {
    this.trailers(noBytes)
  }

  /** Returns this many received bytes to the client's window. */
  taken(bytes: number): void {
    if (this.gone || this.remoteEnded) return
    this.credit += bytes
    if (this.credit < receiveWindow / 2) return
    this.receiveWindow += this.credit
    this.sender.windowUpdate(this.id, this.credit)
    this.credit = 0
  }

  reset(code: number): void {
    if (this.gone) return
    this.sender.reset(this.id, code)
    this.owner.forget(this, false)
  }

  /**
   * A counter that changes whenever the client takes data; undefined if no data is waiting. If the stream is blocked by
   * the connection, the counter follows the whole connection. Otherwise it follows the stream's own window, which the
   * client opens as it reads.
   */
  get progress(): number | undefined {
    const { sender } = this
    if (this.waiting.length === 0) return undefined
    if (this.sendWindow <= 0 && sender.isDelivering) sender.probeAfter(1)
    return this.isBehindSocket ? sender.sentBytes + sender.receivedBytes : this.sentBytes
  }

  /**
   * True if the stream is blocked by the connection, not by a client that does not read this stream. It then waits for
   * its place in the round robin, for the socket, or for earlier long replies to reach the client.
   */
  get isBehindSocket(): boolean {
    return this.sendWindow > 0 || this.sender.isCongested || this.sender.isDelivering
  }

  /** Discards the waiting data, and ends the stream with these trailers instead of any that wait. */
  abandon(block: Uint8Array): void {
    if (this.gone) return
    this.dropWaiting()
    this.localEnded = false
    this.trailers(block)
  }

  // ---- Used by the sender and the session

  get isWaiting(): boolean {
    return this.waiting.length > 0
  }
  /** Sends one frame of the waiting data. Returns false if there is none or the windows are full. */
  sendNext(): boolean {
    const first = this.waiting[0]
    if (first === undefined) return false
    const bytes = this.sender.takeUpTo(this, Math.min(first.length, frameBytesMax))
    if (bytes === 0) return false
    this.sender.data(this.id, first.subarray(0, bytes), noBytes)
    this.sentBytes += bytes
    this.sender.onLongReply()
    if (bytes < first.length) this.waiting[0] = first.subarray(bytes)
    else this.waiting.shift()
    if (this.waiting.length === 0) this.onSent()
    return true
  }
  dropWaiting(): void {
    this.waiting = []
    this.waitingTrailers = undefined
  }
  private onSent(): void {
    if (this.waitingTrailers !== undefined) {
      const block = this.waitingTrailers
      this.waitingTrailers = undefined
      this.sender.last(this.id, block)
      this.owner.afterLocalEnd(this)
    } else if (this.toldFull) {
      this.toldFull = false
      this.listener?.writable()
    }
  }
}
