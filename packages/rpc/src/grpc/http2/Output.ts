/**
 * The output buffer of one connection: all frames of one event-loop tick are sent in one write. The buffer is reused
 * only after the kernel has taken its bytes, because until then the socket may still read them.
 */
import { Socket } from "node:net"
import type { Duplex } from "node:stream"
import { frameHeadBytes } from "./frames.ts"

/**
 * Each new buffer is twice as large as the one before, within these limits. So an idle connection needs little memory.
 */
const bufferBytesMin = 1024
const bufferBytesMax = 256 * 1024
/**
 * When the buffer is full, up to this many pending bytes are copied into the next buffer. More than that are passed to
 * the socket at once.
 */
const moveBytesMax = 4 * 1024

const noBuffer = Buffer.alloc(0)

export class Output {
  private readonly socket: Duplex
  private buffer = noBuffer
  private nextBytes = bufferBytesMin
  private from = 0
  private to = 0
  private flushDue = false
  private readonly flushNow = () => this.flush()
  /** True while the socket's buffer is full. Only frames that are exempt from flow control should be sent then. */
  congested = false

  constructor(socket: Duplex) {
    this.socket = socket
  }

  /** Writes the header of a frame and reserves space for the payload, which the caller writes next. */
  head(length: number, type: number, flags: number, streamId: number): void {
    this.room(frameHeadBytes + length)
    const { buffer, to } = this
    buffer[to] = length >>> 16
    buffer[to + 1] = length >>> 8
    buffer[to + 2] = length
    buffer[to + 3] = type
    buffer[to + 4] = flags
    buffer[to + 5] = streamId >>> 24
    buffer[to + 6] = streamId >>> 16
    buffer[to + 7] = streamId >>> 8
    buffer[to + 8] = streamId
    this.to = to + frameHeadBytes
    if (this.flushDue) return
    this.flushDue = true
    queueMicrotask(this.flushNow)
  }
  bytes(bytes: Uint8Array): void {
    this.buffer.set(bytes, this.to)
    this.to += bytes.length
  }
  uint8(value: number): void {
    this.buffer[this.to++] = value
  }
  uint16(value: number): void {
    this.to = this.buffer.writeUInt16BE(value, this.to)
  }
  uint32(value: number): void {
    this.to = this.buffer.writeUInt32BE(value, this.to)
  }

  /** Bytes not yet passed to the socket. */
  private get pendingBytes(): number {
    return this.to - this.from
  }

  /** Passes all frames to the socket; called automatically at the end of the event-loop tick. */
  flush(): void {
    this.flushDue = false
    const { from, to } = this
    if (from === to) return
    this.from = to
    if (!this.socket.destroyed && this.socket.writable) {
      if (!this.socket.write(this.buffer.subarray(from, to))) this.congested = true
    }
  }

  /**
   * Reuses the buffer from its start if all its bytes have been sent. This is safe only for a real socket, because
   * another Duplex may keep the chunks that it was given.
   */
  private rewind(): void {
    if (this.from !== this.to || !(this.socket instanceof Socket) || this.socket.writableLength > 0) return
    this.from = 0
    this.to = 0
  }

  /** Makes sure that `bytes` fit into the buffer; if not, allocates a new one. */
  private room(bytes: number): void {
    this.rewind()
    if (this.to + bytes <= this.buffer.length) return
    if (this.pendingBytes > moveBytesMax) this.flush()
    if (this.buffer.length >= bufferBytesMax) this.rewind()
    if (this.to + bytes <= this.buffer.length) return
    const waiting = this.buffer.subarray(this.from, this.to)
    this.buffer = Buffer.allocUnsafeSlow(Math.max(this.nextBytes, 2 * waiting.length, waiting.length + bytes))
    this.nextBytes = Math.min(2 * this.nextBytes, bufferBytesMax)
    this.from = 0
    this.to = 0
    this.bytes(waiting)
  }
}
