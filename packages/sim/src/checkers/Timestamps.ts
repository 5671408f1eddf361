/**
 * Checks that timestamps are unique, and that a request gets a larger timestamp than all that were received before it
 * was sent.
 */
interface Span {
  readonly first: bigint
  readonly last: bigint
}

export class Timestamps {
  count = 0
  private newest = 0n
  /** All timestamps received so far, in ascending order. */
  private readonly given: Array<Span> = []

  /** Returns the newest timestamp received so far. A request that is sent now must get a larger timestamp. */
  floor(): bigint {
    return this.newest
  }
  /** `last` is the newest of `count` consecutive timestamps, as `physical << 18 | logical`. */
  onAnswer(world: { fail(message: string): void }, floor: bigint, last: bigint, count: number): void {
    const first = last - BigInt(count - 1)
    if (first <= floor) {
      world.fail(`timestamp ${first} is not above ${floor}, which was received before the request was sent`)
    }
    // Answers arrive almost in order, so the position is near the end.
    let at = this.given.length
    while (at > 0 && this.given[at - 1]!.first > first) at--
    const before = this.given[at - 1]
    const after = this.given[at]
    if (before !== undefined && before.last >= first) world.fail(`timestamp ${first} was given twice`)
    if (after !== undefined && after.first <= last) world.fail(`timestamp ${after.first} was given twice`)
    this.given.splice(at, 0, { first, last })
    this.count += count
    if (last > this.newest) this.newest = last
  }
}
