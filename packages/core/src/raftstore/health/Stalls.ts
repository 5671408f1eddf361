/**
 * Detects repeated long stalls of a disk or a thread. A median hides stalls, because the quick samples between them
 * outnumber them. A healthy machine stalls occasionally, but a machine that stalls repeatedly cannot be relied on in an
 * election.
 */

/** A stall counts as repeated if it begins within this time of the previous one. It is then reported for this long. */
const repeatMs = 10_000

export class Stalls {
  private lastMs = 0
  private lastEndedMs = Number.NEGATIVE_INFINITY
  private shorterMs = 0
  private readonly stallMsMin: number

  constructor(stallMsMin: number) {
    this.stallMsMin = stallMsMin
  }

  onWait(ms: number, endedMs: number): void {
    if (ms < this.stallMsMin) return
    this.shorterMs = endedMs - ms - this.lastEndedMs <= repeatMs ? Math.min(ms, this.lastMs) : 0
    this.lastMs = ms
    this.lastEndedMs = endedMs
  }

  /** The shorter one of the last two stalls, or 0 if no stall was repeated lately. */
  repeatedMs(nowMs: number): number {
    return nowMs - this.lastEndedMs <= repeatMs ? this.shorterMs : 0
  }
}
