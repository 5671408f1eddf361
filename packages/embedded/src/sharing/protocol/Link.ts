/**
 * The connection between the owner of a directory and one guest. A frame is a header and a body:
 *
 *    length of the body (4 bytes) │ kind (1) │ part of the store (1) │ id of the request (4)
 *
 * Requests to the store use the same protobuf messages as in a cluster. The header and the `hello` frame never change,
 * so that any two releases can exchange their protocol versions.
 */
import type { Duplex } from "node:stream"
import { realTimers } from "@reefkv/client"
import { PacedWriter, type ReplyAccount, SMALL_REPLY_BYTES } from "@reefkv/wire"

/**
 * The protocol version, which owner and guest must share. Increase it when a frame changes its meaning. A new kind of
 * frame needs only a flag in `Welcome`.
 */
export const protocol = 1

export const Kind = {
  /** JSON: Hello of the guest, Welcome of the owner. */
  hello: 0,
  /** One request of BatchCommands. */
  batched: 1,
  /** The path of a method, a line feed, and its request. */
  unary: 2,
  /** JSON: the name of a method of the scheduler, and its arguments. */
  scheduler: 3,
  reply: 4,
  /** JSON: Failure. The request was not run, or its feed has ended. */
  failure: 5,
  /** A request or an event of the change feed with this id. */
  feed: 6,
  feedCancel: 7,
  /** Text: the number of milliseconds for which the guest needs old versions. */
  history: 8,
  /**
   * The owner closes the store. It has not run the requests after this id. The body is one byte if the owner yields to a
   * guest with a backup, and otherwise empty.
   */
  leaving: 9,
  /** JSON: Registration. The reply has the outcomes of its lost writes. */
  registration: 10,
  /** JSON: WriteHeader. The next frame is a raw write, which the owner records. */
  writeHeader: 11,
  /** JSON: GivenHistory. */
  givenHistory: 12
} as const

export interface Frame {
  readonly kind: number
  readonly part: number
  readonly id: number
  readonly body: Uint8Array
}

export interface LinkListener {
  readonly frame: (frame: Frame) => void
  /** Called when the backpressure has ended, after `send` returned false. */
  readonly writable: () => void
  /** Called once, when the connection has closed. */
  readonly ended: () => void
}

const headerBytes = 10
export const bodyBytesMax = 256 * 1_048_576
/** The highest request id. After it, ids wrap around to 1. */
export const idMax = 2 ** 32 - 1

export class Link {
  private readonly socket: Duplex
  private readonly listener: LinkListener
  private chunks: Array<Buffer> = []
  private received = 0
  /** The bytes needed to deliver the next frame. Until its header has arrived, this is the size of a header. */
  private needed = headerBytes
  private output: Array<Uint8Array> = []
  private outputBytes = 0
  private isFull = false
  private readonly writer: PacedWriter
  private readonly account: ReplyAccount | undefined
  private drains = 0
  private isPaused = false

  /** `account` counts the frames that are not sent yet. */
  constructor(socket: Duplex, listener: LinkListener, account?: ReplyAccount) {
    this.account = account
    this.socket = socket
    this.listener = listener
    socket.on("data", (chunk: Buffer) => this.onData(chunk))
    const onProgress = (): void => {
      this.drains++
      this.onRoom()
    }
    this.writer = new PacedWriter(socket, { account, onProgress })
    // Every error means that the other side is gone, and `close` follows it.
    socket.on("error", () => socket.destroy())
    socket.on("close", listener.ended)
  }

  /** Frames of one event-loop tick are written together. Returns false for backpressure; the frame is queued anyway. */
  send(kind: number, part: number, id: number, body: Uint8Array): boolean {
    const header = Buffer.allocUnsafe(headerBytes)
    header.writeUInt32BE(body.length, 0)
    header[4] = kind
    header[5] = part
    header.writeUInt32BE(id, 6)
    if (this.output.push(header, body) === 2) realTimers.setImmediate(() => this.flush())
    this.outputBytes += headerBytes + body.length
    this.account?.hold(headerBytes + body.length)
    this.isFull ||=
      this.outputBytes + this.writer.bytes + this.socket.writableLength > this.socket.writableHighWaterMark
    return !this.isFull
  }

  /** A counter that changes whenever the other side reads bytes. Undefined if no bytes are waiting to be sent. */
  get progress(): number | undefined {
    return this.writer.bytes > 0 ? this.drains : undefined
  }

  /** Delivers no further frame until `resume`. */
  pause(): void {
    this.isPaused = true
    this.socket.pause()
  }

  resume(): void {
    if (!this.isPaused) return
    this.isPaused = false
    this.socket.resume()
    this.deliver()
  }

  /** Ends the connection after the frames that were sent. */
  end(): void {
    this.flush()
    this.writer.end(() => this.socket.end())
  }

  destroy(): void {
    this.socket.destroy()
  }

  private flush(): void {
    const { output } = this
    this.output = []
    this.account?.hold(-this.outputBytes)
    this.outputBytes = 0
    if (output.length === 0 || !this.socket.writable) return
    // Concatenate small frames. Write a large body separately, so that it is not copied and its memory can be freed on
    // its own.
    let from = 0
    for (let i = 1; i < output.length; i += 2) {
      if (output[i]!.length <= SMALL_REPLY_BYTES) continue
      this.writer.write(Buffer.concat(output.slice(from, i)))
      this.writer.write(output[i]!)
      from = i + 1
    }
    if (from < output.length) this.writer.write(Buffer.concat(from === 0 ? output : output.slice(from)))
    this.onRoom()
  }

  private onRoom(): void {
    if (!this.isFull || this.writer.bytes > 0) return
    this.isFull = false
    this.listener.writable()
  }

  private onData(chunk: Buffer): void {
    this.chunks.push(chunk)
    this.received += chunk.length
    this.deliver()
  }

  private deliver(): void {
    if (this.isPaused || this.received < this.needed) return
    let rest = this.chunks.length === 1 ? this.chunks[0]! : Buffer.concat(this.chunks)
    for (;;) {
      const length = rest.length < headerBytes ? 0 : rest.readUInt32BE(0)
      if (length > bodyBytesMax) this.destroy()
      if (this.socket.destroyed) return
      this.needed = headerBytes + length
      if (rest.length < this.needed || this.isPaused) break
      const body = new Uint8Array(rest.buffer, rest.byteOffset + headerBytes, length)
      const frame = { kind: rest.readUInt8(4), part: rest.readUInt8(5), id: rest.readUInt32BE(6), body }
      rest = rest.subarray(this.needed)
      this.listener.frame(frame)
    }
    this.chunks = rest.length === 0 ? [] : [rest]
    this.received = rest.length
  }
}
