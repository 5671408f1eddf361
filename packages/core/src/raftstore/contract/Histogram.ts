/**
 * Counts durations in buckets whose upper bounds double, as TiKV's metrics do. It is cheap enough for every request: it
 * allocates nothing and searches nothing.
 */
export class Histogram {
  /** The upper bound of the first bucket. */
  readonly firstMs: number
  /** The number of durations in each bucket (not cumulative). The last bucket has no upper bound. */
  readonly counts: Array<number>
  sumMs = 0

  constructor(options: { readonly firstMs: number; readonly buckets: number }) {
    this.firstMs = options.firstMs
    this.counts = new Array<number>(options.buckets + 1).fill(0)
  }

  observe(ms: number, times = 1): void {
    const units = ms / this.firstMs
    // Above 1, the bucket is ceil(log2(units)): (1, 2] is 1, (2, 4] is 2, (4, 8] is 3.
    const bucket = units <= 1 ? 0 : Math.min(this.counts.length - 1, 32 - Math.clz32(Math.ceil(units) - 1))
    this.counts[bucket]! += times
    this.sumMs += ms * times
  }

  get total(): number {
    return this.counts.reduce((sum, count) => sum + count, 0)
  }
}
