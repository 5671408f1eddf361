/**
 * Estimates how many of the bytes that were put into a region have only replaced older values. It looks up the old value
 * of an occasional put, and takes the result for all puts of the same size class since the previous lookup.
 *
 * Within a class, the chance that a put is looked up must be proportional to its size. Otherwise a small counter that
 * is overwritten after each large new value would hide all growth, and the scheduler would merge a full region.
 */

/** A lookup is due after puts of 1/32 of `regionSplitBytes`, which is 3 MiB by default. */
const lookupDivisor = 32
const lookupEveryBytesMin = 32 * 1024
/** The lookup of a larger value waits for puts of 40 times its size, so that lookups read at most 2.5% of the bytes. */
const smallValueBytesMax = 64 * 1024
const largeValueFactor = 40
/** Each interval is longer by up to this share, so that the lookups do not always hit the same put of a cycle. */
const jitterMax = 0.25
/** The multiples of the golden ratio are spread evenly and have no period. */
const goldenRatio = (1 + Math.sqrt(5)) / 2

interface SizeClass {
  /** Bytes put since the last lookup. */
  pendingBytes: number
  /** The share of the last sampled put that replaced older data, from 0 to 1. */
  share: number
  /** The interval that the largest put so far demands. */
  intervalBytesMin: number
  /** The next interval is longer by this share. */
  jitter: number
}

export class OverwriteSampler {
  private sampledBytes = 0
  private lookups = 0
  /** One class for all small puts, and one for each power of two above them. */
  private readonly classes = new Map<number, SizeClass>()

  /** The estimated bytes that have replaced older values. It never exceeds the bytes that were put. */
  get replacedBytes(): number {
    let bytes = this.sampledBytes
    for (const { pendingBytes, share } of this.classes.values()) bytes += pendingBytes * share
    return Math.floor(bytes)
  }

  /** Returns true if the caller should look up what this put replaces, and call `onLookup`. */
  onPut(bytes: number, regionSplitBytes: number): boolean {
    const puts = this.classOf(bytes)
    puts.pendingBytes += bytes
    if (bytes > smallValueBytesMax) puts.intervalBytesMin = Math.max(puts.intervalBytesMin, largeValueFactor * bytes)
    return puts.pendingBytes >= Math.max(puts.intervalBytesMin, regionSplitBytes / lookupDivisor) * (1 + puts.jitter)
  }

  onLookup(oldBytes: number, newBytes: number): void {
    const puts = this.classOf(newBytes)
    puts.share = Math.min(1, oldBytes / Math.max(1, newBytes))
    this.sampledBytes += puts.pendingBytes * puts.share
    puts.pendingBytes = 0
    puts.jitter = ((++this.lookups * goldenRatio) % 1) * jitterMax
  }

  /**
   * A scan has measured the region. `laterShare` of the bytes since the previous scan were put after it began, and are
   * assumed to be like the others.
   */
  onMeasured(laterShare: number): void {
    this.sampledBytes *= laterShare
    for (const puts of this.classes.values()) puts.pendingBytes *= laterShare
  }

  /** Adds the estimate of a region that merges into this region. */
  add(other: OverwriteSampler): void {
    this.sampledBytes += other.replacedBytes
  }

  private classOf(bytes: number): SizeClass {
    const id = bytes > smallValueBytesMax ? Math.clz32(bytes) : 0
    let puts = this.classes.get(id)
    if (puts === undefined) {
      puts = { pendingBytes: 0, share: 0, intervalBytesMin: lookupEveryBytesMin, jitter: 0 }
      this.classes.set(id, puts)
    }
    return puts
  }
}
