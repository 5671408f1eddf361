/**
 * Estimates how many of the bytes that were put into a region have only replaced older values. It looks up the old value
 * of an occasional put, and takes the result for all puts since the previous lookup.
 */

/** A lookup is due after puts of 1/32 of `regionSplitBytes`, which is 3 MiB by default. */
const lookupDivisor = 32
const lookupEveryBytesMin = 32 * 1024
/** The lookup of a larger value waits for puts of 40 times its size, so that lookups read at most 2.5% of the bytes. */
const smallValueBytesMax = 64 * 1024
const largeValueFactor = 40

export class OverwriteSampler {
  private sampledBytes = 0
  /** Bytes put since the last lookup. */
  private pendingBytes = 0
  /** The share of the last sampled put that replaced older data, from 0 to 1. */
  private share = 0

  /** The estimated bytes that have replaced older values. It never exceeds the bytes that were put. */
  get replacedBytes(): number {
    return Math.floor(this.sampledBytes + this.pendingBytes * this.share)
  }

  /** Returns true if the caller should look up what this put replaces, and call `onLookup`. */
  onPut(bytes: number, regionSplitBytes: number): boolean {
    this.pendingBytes += bytes
    const bytesMin = bytes > smallValueBytesMax ? largeValueFactor * bytes : lookupEveryBytesMin
    return this.pendingBytes >= Math.max(bytesMin, regionSplitBytes / lookupDivisor)
  }

  onLookup(oldBytes: number, newBytes: number): void {
    this.share = Math.min(1, oldBytes / Math.max(1, newBytes))
    this.sampledBytes += this.pendingBytes * this.share
    this.pendingBytes = 0
  }

  /** Resets the estimate after a scan has measured the region. `laterBytes` were put after the scan began. */
  onMeasured(laterBytes: number): void {
    this.sampledBytes = 0
    this.pendingBytes = laterBytes
  }

  /** Adds the estimate of a region that merges into this region. */
  add(other: OverwriteSampler): void {
    this.sampledBytes += other.replacedBytes
  }
}
