/**
 * Reads gRPC messages from the content of a stream, which may be divided anywhere. Each message has a prefix of five
 * bytes with its length. A message is copied to memory of its own, because a view would keep the whole network buffer
 * alive. The memory of an incomplete message depends on what has been received, not on the announced length alone.
 */
const headBytes = 5
/** The buffer of an incomplete message grows to at most this multiple of the bytes received so far. */
const growth = 32

/** Receives the messages. After `onTooLarge` the reader must not be used any more. */
export interface MessageReceiver {
  onMessage(message: Uint8Array, compressed: boolean): void
  onTooLarge(bytes: number): void
}

const noBytes = new Uint8Array(0)

export class MessageReader {
  private readonly bytesMax: number
  /** A prefix that is divided between two pieces; allocated when needed. */
  private head: Buffer | undefined
  private headLength = 0
  private compressed = false
  /** The length of the current message; -1 until its prefix is complete. */
  private length = -1
  /** The buffer of the current message, if it arrives in several pieces. It has spare capacity for the next bytes. */
  private message = noBytes
  private received = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /** The size of the buffer for the current incomplete message. */
  get heldBytes(): number {
    return this.message.length
  }
  /** True between messages, and false while a message is partly received. */
  get isEmpty(): boolean {
    return this.headLength === 0 && this.length < 0
  }

  read(content: Buffer, receiver: MessageReceiver): void {
    let at = 0
    for (;;) {
      if (this.length < 0) {
        at = this.readHead(content, at)
        if (this.length < 0) return
        if (this.length > this.bytesMax) {
          receiver.onTooLarge(this.length)
          return
        }
      }
      const missing = this.length - this.received
      const next = content.subarray(at, at + missing)
      at += next.length
      if (next.length < missing) {
        if (next.length > 0) this.hold(next)
        return
      }
      let message: Uint8Array
      if (this.received === 0) message = new Uint8Array(next)
      else {
        this.hold(next)
        message = this.message
        this.message = noBytes
        this.received = 0
      }
      this.length = -1
      receiver.onMessage(message, this.compressed)
    }
  }

  private hold(next: Buffer): void {
    const held = this.received + next.length
    if (held > this.message.length) {
      // The buffer need not be zeroed, because every byte is written before the message is passed on.
      const larger = new Uint8Array(Buffer.allocUnsafeSlow(Math.min(this.length, held * growth)).buffer)
      larger.set(this.message.subarray(0, this.received))
      this.message = larger
    }
    this.message.set(next, this.received)
    this.received = held
  }

  /** Sets `length` once the prefix is complete. Returns the offset after the bytes that were read. */
  private readHead(content: Buffer, at: number): number {
    if (this.headLength === 0 && content.length - at >= headBytes) {
      this.compressed = content[at] !== 0
      this.length = content.readUInt32BE(at + 1)
      return at + headBytes
    }
    this.head ??= Buffer.allocUnsafeSlow(headBytes)
    const taken = Math.min(headBytes - this.headLength, content.length - at)
    content.copy(this.head, this.headLength, at, at + taken)
    this.headLength += taken
    if (this.headLength === headBytes) {
      this.headLength = 0
      this.compressed = this.head[0] !== 0
      this.length = this.head.readUInt32BE(1)
    }
    return at + taken
  }
}
