/**
 * Reads the frames of one connection, which the socket may divide anywhere. A server first reads the client's preface.
 * Keeps at most one incomplete frame.
 */
import { ConnectionError, ErrorCode, frameBytesMax, frameHeadBytes, preface } from "./frames.ts"

/**
 * Receives one frame. `payload` is a view that is only valid during the call. Return false to discard the remaining
 * input.
 */
export type OnFrame = (type: number, flags: number, streamId: number, payload: Buffer) => boolean

export class FrameReader {
  private readonly onFrame: OnFrame
  private greeted: boolean
  private rest: Buffer | undefined

  constructor(onFrame: OnFrame, side: "server" | "client" = "server") {
    this.onFrame = onFrame
    this.greeted = side === "client"
  }

  /** Throws ConnectionError if the preface is wrong or a frame is too large. */
  read(chunk: Buffer): void {
    let at = 0
    // Append only the bytes that the incomplete frame lacks. The chunk may hold many more frames, which need not be
    // copied.
    while (this.rest !== undefined && at < chunk.length) {
      const next = chunk.subarray(at, at + this.missing(this.rest))
      at += next.length
      if (!this.readFrames(Buffer.concat([this.rest, next]))) return
    }
    if (at < chunk.length) this.readFrames(at === 0 ? chunk : chunk.subarray(at))
  }

  /** Returns how many bytes `rest` lacks to complete the preface, the frame's header, or the frame. */
  private missing(rest: Buffer): number {
    if (!this.greeted) return preface.length - rest.length
    return frameHeadBytes + (rest.length < frameHeadBytes ? 0 : rest.readUIntBE(0, 3)) - rest.length
  }

  /**
   * Passes each complete frame to `onFrame`, and keeps an incomplete one. Returns false if `onFrame` asked to discard
   * the remaining input.
   */
  private readFrames(bytes: Buffer): boolean {
    let at = this.greeted ? 0 : this.greet(bytes)
    while (this.greeted && at + frameHeadBytes <= bytes.length) {
      const length = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!
      if (length > frameBytesMax) throw new ConnectionError(ErrorCode.frameSize, `a frame of ${length} bytes`)
      const end = at + frameHeadBytes + length
      if (end > bytes.length) break
      const streamId = bytes.readUInt32BE(at + 5) & 0x7fffffff
      if (!this.onFrame(bytes[at + 3]!, bytes[at + 4]!, streamId, bytes.subarray(at + frameHeadBytes, end))) {
        this.rest = undefined
        return false
      }
      at = end
    }
    // Copied, because a view would keep the whole chunk alive.
    this.rest = at === bytes.length ? undefined : Buffer.from(bytes.subarray(at))
    return true
  }

  /** Checks the preface; returns the number of bytes to skip, or 0 while it is incomplete. */
  private greet(bytes: Buffer): number {
    const seen = Math.min(bytes.length, preface.length)
    if (bytes.compare(preface, 0, seen, 0, seen) !== 0) throw new ConnectionError(ErrorCode.protocol, "no preface")
    if (seen < preface.length) return 0
    this.greeted = true
    return seen
  }
}
