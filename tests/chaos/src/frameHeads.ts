/** Finds the frame headers in an HTTP/2 byte stream (RFC 9113, section 4.1), so that one can be overwritten. */

const headBytes = 9
/** The connection preface of a client. */
const prefaceBytes = 24

/**
 * The header of a SETTINGS frame with a length of 16 MiB - 1. That is above every receiver's limit and never valid for
 * SETTINGS.
 */
export const spoiledHead = Buffer.from([0xff, 0xff, 0xff, 4, 0, 0, 0, 0, 0])

export class FrameHeads {
  /** Bytes until the next header. */
  private skip: number
  /** The first bytes of a header that is split between two pieces of data. */
  private readonly partial: Array<number> = []

  constructor(fromClient: boolean) {
    this.skip = fromClient ? prefaceBytes : 0
  }

  /** Reads the next piece of data. Returns the offset of the first header that is completely inside it. */
  firstIn(data: Buffer): number | undefined {
    let first: number | undefined
    let at = 0
    while (at < data.length) {
      if (this.skip > 0) {
        const skipped = Math.min(this.skip, data.length - at)
        this.skip -= skipped
        at += skipped
      } else if (this.partial.length === 0 && data.length - at >= headBytes) {
        first ??= at
        this.skip = data.readUIntBE(at, 3)
        at += headBytes
      } else {
        this.partial.push(data[at++]!)
        if (this.partial.length < headBytes) continue
        this.skip = (this.partial[0]! << 16) | (this.partial[1]! << 8) | this.partial[2]!
        this.partial.length = 0
      }
    }
    return first
  }
}
