/**
 * Sends the frames of one connection, within the client's flow-control windows. Data that exceeds them waits in its
 * stream. Waiting streams are served round robin, one frame at a time.
 */
import type { Duplex } from "node:stream"
import { ConnectionError, ErrorCode, Flag, Frame, frameBytesMax, windowDefault, windowMax } from "./frames.ts"
import { Output } from "./Output.ts"

const noBytes = new Uint8Array(0)
/** A dynamic table size update to 0 (RFC 7541, 6.3). No header block here uses that table. */
const emptyTable = 0x20
/** The most streams whose reset is remembered. */
const resetsMax = 1_024
/**
 * During a long reply, a ping (probe) is sent after every so many bytes. Its answer shows that a slow client is still
 * reading.
 */
const probeEveryBytes = 128 * 1024
const probe = new DataView(new ArrayBuffer(8))
const probeBytes = new Uint8Array(probe.buffer)

/** A stream that can wait for the windows. */
export interface Waiter {
  readonly id: number
  /** How many bytes the client accepts on this stream; updated by the sender. */
  sendWindow: number
  readonly isWaiting: boolean
  /** Sends one frame of the waiting data. Returns false if there is none or the windows are full. */
  sendNext(): boolean
}

export class Sender {
  private readonly output: Output
  /** Streams with waiting data, in round-robin order. */
  private readonly waiting = new Set<Waiter>()
  /** The ids of the streams that this side has reset, oldest first. */
  private readonly resets = new Set<number>()
  private window = windowDefault
  /**
   * True if the receiver has lowered the size limit of the HPACK table. The next header block must then begin with a
   * table size update (RFC 7541, 4.2).
   */
  owesTableSize = false
  /** The initial window of a new stream. */
  streamWindow = windowDefault
  /** The number of data bytes sent on all streams. */
  sentBytes = 0
  /** How many of `sentBytes` the client has confirmed by answering a probe. */
  receivedBytes = 0
  private probedBytes = 0
  private longRepliesEnd = 0

  private readonly hasProbes: boolean

  /**
   * `hasProbes` turns probes on. Only a server should use them, because gRPC servers disconnect a client that sends
   * many pings.
   */
  constructor(socket: Duplex, hasProbes = false) {
    this.hasProbes = hasProbes
    this.output = new Output(socket)
  }

  get waitingStreams(): number {
    return this.waiting.size
  }

  get isCongested(): boolean {
    return this.output.congested
  }

  /**
   * Records that the data sent so far includes a part of a long reply, which is a reply that had to wait for the
   * flow-control windows.
   */
  onLongReply(): void {
    this.longRepliesEnd = this.sentBytes
  }

  /**
   * True while the client has not confirmed all long replies that were sent. A client may reopen the windows of its
   * streams only after it has read all of those replies.
   */
  get isDelivering(): boolean {
    return this.receivedBytes < this.longRepliesEnd
  }

  // ---- frames

  settings(settings: ReadonlyArray<readonly [name: number, value: number]>): void {
    this.output.head(6 * settings.length, Frame.settings, 0, 0)
    for (const [name, value] of settings) {
      this.output.uint16(name)
      this.output.uint32(value)
    }
  }
  settingsTaken(): void {
    this.output.head(0, Frame.settings, Flag.ack, 0)
  }
  ping(payload: Uint8Array): void {
    this.output.head(8, Frame.ping, 0, 0)
    this.output.bytes(payload)
  }
  /**
   * Sends a probe, which is a ping with `sentBytes` as its payload. Does nothing unless at least `bytes` were sent
   * since the previous probe.
   */
  probeAfter(bytes: number): void {
    if (this.sentBytes - this.probedBytes < bytes) return
    this.probedBytes = this.sentBytes
    probe.setFloat64(0, this.sentBytes)
    this.ping(probeBytes)
  }
  onProbeAnswered(payload: Buffer): void {
    const bytes = payload.readDoubleBE(0)
    if (bytes > this.receivedBytes && bytes <= this.probedBytes) this.receivedBytes = bytes
  }
  pong(payload: Uint8Array): void {
    this.output.head(8, Frame.ping, Flag.ack, 0)
    this.output.bytes(payload)
  }
  headers(streamId: number, block: Uint8Array, end: boolean): void {
    const length = block.length + (this.owesTableSize ? 1 : 0)
    this.output.head(length, Frame.headers, Flag.endHeaders | (end ? Flag.endStream : 0), streamId)
    if (this.owesTableSize) this.output.uint8(emptyTable)
    this.owesTableSize = false
    this.output.bytes(block)
  }
  /** The last frame of a stream: the trailers, or empty data if there are none. */
  last(streamId: number, trailers: Uint8Array): void {
    if (trailers.length > 0) this.headers(streamId, trailers, true)
    else this.output.head(0, Frame.data, Flag.endStream, streamId)
  }
  /** Sends a DATA frame. The caller must already have reserved the bytes in the windows. */
  data(streamId: number, head: Uint8Array, body: Uint8Array): void {
    this.output.head(head.length + body.length, Frame.data, 0, streamId)
    this.sentBytes += head.length + body.length
    this.output.bytes(head)
    if (body.length > 0) this.output.bytes(body)
    if (this.hasProbes && head.length === frameBytesMax) this.probeAfter(probeEveryBytes)
  }
  reset(streamId: number, code: number): void {
    this.output.head(4, Frame.reset, 0, streamId)
    this.output.uint32(code)
    this.resets.add(streamId)
    if (this.resets.size > resetsMax) this.resets.delete(this.resets.values().next().value as number)
  }
  hasReset(streamId: number): boolean {
    return this.resets.has(streamId)
  }
  windowUpdate(streamId: number, bytes: number): void {
    this.output.head(4, Frame.windowUpdate, 0, streamId)
    this.output.uint32(bytes)
  }
  goAway(lastStreamId: number, code: number): void {
    this.output.head(8, Frame.goAway, 0, 0)
    this.output.uint32(lastStreamId)
    this.output.uint32(code)
  }
  flush(): void {
    this.output.flush()
  }

  // ---- windows

  /** Reserves all of `bytes` in the windows, or nothing. */
  takeWindow(stream: Waiter, bytes: number): boolean {
    if (this.output.congested || bytes > this.window || bytes > stream.sendWindow) return false
    this.window -= bytes
    stream.sendWindow -= bytes
    return true
  }
  /** Reserves as much of `bytes` as the windows allow. */
  takeUpTo(stream: Waiter, bytes: number): number {
    if (this.output.congested) return 0
    const allowed = Math.max(0, Math.min(bytes, this.window, stream.sendWindow))
    this.window -= allowed
    stream.sendWindow -= allowed
    return allowed
  }
  /** Sends as much of `bytes` as the windows and the socket allow; returns how much that was. */
  sendUpTo(stream: Waiter, bytes: Uint8Array): number {
    for (let sent = 0; ;) {
      const length = this.takeUpTo(stream, Math.min(bytes.length - sent, frameBytesMax))
      if (length === 0) return sent
      this.data(stream.id, bytes.subarray(sent, sent + length), noBytes)
      sent += length
    }
  }
  /** Handles a WINDOW_UPDATE for the connection. */
  widen(bytes: number): void {
    this.window += bytes
    if (this.window > windowMax) throw new ConnectionError(ErrorCode.flowControl, "a window above the maximum")
    this.sendAllWaiting()
  }
  /** The client has changed the initial window; this also changes the windows of open streams. */
  setStreamWindow(bytes: number, open: Iterable<Waiter>): void {
    const change = bytes - this.streamWindow
    this.streamWindow = bytes
    for (const stream of open) {
      stream.sendWindow += change
      if (stream.sendWindow > windowMax) throw new ConnectionError(ErrorCode.flowControl, "a window above the maximum")
    }
  }

  // ---- waiting

  /** Called when the socket can accept data again. */
  drained(): void {
    this.output.congested = false
    this.sendAllWaiting()
  }
  /** Sends as much of this stream as the windows allow; the rest waits. */
  sendWaiting(stream: Waiter): void {
    while (stream.sendNext());
    if (stream.isWaiting) this.waiting.add(stream)
    else this.waiting.delete(stream)
  }
  /** Sends one frame of each waiting stream in turn, so that a large response does not block the others. */
  sendAllWaiting(): void {
    for (let sent = true; sent && this.waiting.size > 0;) {
      sent = false
      for (const stream of [...this.waiting]) {
        if (stream.sendNext()) sent = true
        if (!stream.isWaiting) this.waiting.delete(stream)
      }
    }
  }
  forget(stream: Waiter): void {
    this.waiting.delete(stream)
  }
}
