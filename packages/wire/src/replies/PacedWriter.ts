/**
 * Passes bytes to a socket in pieces, as the socket takes them. A single large write would show no progress until its end, so a slow
 * reader could not be told from one that has stopped. The account counts each buffer until all of it is sent.
 */
import type { ReplyAccount } from "./ReplyAccount.ts"

const pieceBytes = 64 * 1024

interface Writable {
  write(bytes: Uint8Array): boolean
  on(event: "drain", listener: () => void): unknown
}

export interface PacedWriterOptions {
  readonly account?: ReplyAccount | undefined
  /** The socket has taken a piece that had to wait. */
  readonly onProgress: () => void
}

export class PacedWriter {
  /** The size of the buffers that are not sent completely. */
  bytes = 0
  private readonly target: Writable
  private readonly options: PacedWriterOptions
  private readonly buffers: Array<Uint8Array> = []
  /** The bytes of the first buffer that the target has been given. */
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

  /** `bytes` must not change afterwards. */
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
