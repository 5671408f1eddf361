/**
 * Counts the writes that this store has accepted and not yet answered. Raft limits the uncommitted bytes of one region.
 * This class limits the total over all regions, so that many clients with large values cannot exhaust the memory.
 */
import { commandBytes } from "../codec/commandCodec.ts"
import type { Answer, WriteCommand, WriteDone } from "../contract/Router.ts"

export class OpenWrites {
  bytes = 0
  count = 0
  private readonly bytesMax: number

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  /**
   * Returns a wrapper of `answer`, which must be called once to release the write's bytes. Returns undefined if the
   * write would exceed the store's limit or `diskBytesMax`. If no other write is open, a write may have any size.
   */
  begin(
    commands: ReadonlyArray<WriteCommand>,
    answer: Answer<WriteDone>,
    diskBytesMax = this.bytesMax
  ): Answer<WriteDone> | undefined {
    let bytes = 0
    for (const command of commands) bytes += commandBytes(command)
    if (this.bytes > 0 && this.bytes + bytes > Math.min(this.bytesMax, diskBytesMax)) return undefined
    this.bytes += bytes
    this.count++
    return (result) => {
      this.bytes -= bytes
      this.count--
      answer(result)
    }
  }
}
