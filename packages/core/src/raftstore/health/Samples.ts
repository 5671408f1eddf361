/** The last few values of a measurement. */
export class Samples {
  private readonly values: Array<number> = []
  private readonly size: number

  constructor(size: number) {
    this.size = size
  }

  add(value: number): void {
    if (this.values.push(value) > this.size) this.values.shift()
  }
  get count(): number {
    return this.values.length
  }
  get last(): number {
    return this.values.at(-1) ?? 0
  }
  get sum(): number {
    return this.values.reduce((sum, value) => sum + value, 0)
  }
  /**
   * The `rank`-th largest value; rank 1 is the maximum. Returns 0 while there are fewer than `rank` values, so a few
   * outliers never count.
   */
  largest(rank: number, ofLast = this.size): number {
    return this.values.slice(-ofLast).sort((a, b) => b - a)[rank - 1] ?? 0
  }
}
