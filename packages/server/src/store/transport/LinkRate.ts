/**
 * Measures a slow link's rate from the spacing of arrivals (packet train dispersion). A full link delivers pieces evenly, and
 * further apart than they were sent.
 */

/** A pause of the receiver can cause one long gap, and two pauses two, but hardly more without a bunch between them. */
const evenGapsMin = 3
/** Closer arrivals are a bunch: a busy receiver has confirmed them together, or a traffic shaper has passed a burst. */
const gapMsMin = 1
/** A link can become faster, which a busy receiver then hides. */
export const rateAgeMsMax = 30_000

export class LinkRate {
  private measured = { atMs: 0, bytesPerMs: Number.POSITIVE_INFINITY }
  private evenGaps = 0
  private last = { sentMs: 0, arrivedMs: Number.NEGATIVE_INFINITY, bytesPerMs: 0 }

  /** Takes the pieces in the order in which they were sent. */
  add(bytes: number, sentMs: number, arrivedMs: number): void {
    const { last } = this
    const gapMs = arrivedMs - last.arrivedMs
    const bytesPerMs = bytes / gapMs
    const isStretched = gapMs >= gapMsMin && gapMs > sentMs - last.sentMs
    const isEven = bytesPerMs < 2 * last.bytesPerMs && last.bytesPerMs < 2 * bytesPerMs
    this.evenGaps = !isStretched ? 0 : isEven ? this.evenGaps + 1 : 1
    if (this.evenGaps >= evenGapsMin) this.measured = { atMs: arrivedMs, bytesPerMs }
    this.last = { sentMs, arrivedMs, bytesPerMs }
  }

  /** Infinite without a recent measurement. */
  bytesPerMsAt(nowMs: number): number {
    return nowMs - this.measured.atMs <= rateAgeMsMax ? this.measured.bytesPerMs : Number.POSITIVE_INFINITY
  }
}
