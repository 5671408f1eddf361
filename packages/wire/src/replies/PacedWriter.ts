/**
 * Writes to a socket in small pieces, following the socket's backpressure. A single large write would show no progress
 * until its end, so a slow reader would look the same as a stalled reader. Each buffer is counted in the reply account
 * until all of it is sent.
 */
import type { ReplyAccount } from "./ReplyAccount.ts"

const pieceBytes = 64 * 1024

interface Writable {
  write(bytes: Uint8Array): boolean
  on(event: "drain", listener: () => void): unknown
}

export interface PacedWriterOptions {
  readonly account?: ReplyAccount | undefined
  /** Called when the socket has drained and accepts more data. */
  readonly onProgress: () => void
}

export class PacedWriter {
  /** The size of the buffers that are not sent completely. */
  bytes = 0
  private readonly target: Writable
  private readonly options: PacedWriterOptions
  private readonly buffers: Array<Uint8Array> = []
  /** How many bytes of the first buffer have been passed to the target. */
  private offset = 0
  private isFull = false
  private onSent: (() => void) | undefined

  constructor(target: Writable, options: PacedWriterOptions) {
    this.target = target
    this.options = options
    target.on("drain", () => {
      this.isFull = false
      this.pump()
      options.onProgress()
    })
  }

  /** Queues bytes for sending. They must not be changed afterwards. */
  write(bytes: Uint8Array): void {
    this.buffers.push(bytes)
    this.count(bytes.length)
    this.pump()
  }

  /** Calls `onSent` when everything has been sent. */
  end(onSent: () => void): void {
    this.onSent = onSent
    this.pump()
  }

  private pump(): void {
    for (let first = this.buffers[0]; first !== undefined; first = this.buffers[0]) {
      if (this.isFull) return
      if (this.offset < first.length) {
        const piece = first.length <= pieceBytes ? first : first.subarray(this.offset, this.offset + pieceBytes)
        this.offset += piece.length
        this.isFull = !this.target.write(piece)
      } else {
        this.buffers.shift()
        this.offset = 0
        this.count(-first.length)
      }
    }
    const { onSent } = this
    this.onSent = undefined
    onSent?.()
  }

  private count(bytes: number): void {
    this.bytes += bytes
    this.options.account?.hold(bytes)
  }
}
