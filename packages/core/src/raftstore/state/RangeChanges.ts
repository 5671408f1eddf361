/** The indexes of the split and merge entries that a leader has proposed in its term. */
export class RangeChanges {
  /** Ascending. Applied entries are dropped at the next proposal, so the open proposals bound this list. */
  private readonly indexes: ReadonlyArray<number>

  private constructor(indexes: ReadonlyArray<number>) {
    this.indexes = indexes
  }

  static readonly none: RangeChanges = new RangeChanges([])

  with(index: number, appliedIndex: number): RangeChanges {
    return new RangeChanges([...this.indexes.filter((one) => one > appliedIndex), index])
  }

  /** True if one of the entries is in `(appliedIndex, upTo]`. */
  hasUnapplied(appliedIndex: number, upTo = Number.POSITIVE_INFINITY): boolean {
    for (const index of this.indexes) if (index > appliedIndex) return index <= upTo
    return false
  }
}
