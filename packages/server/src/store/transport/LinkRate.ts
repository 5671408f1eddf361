/**
 * Measures a link's rate from the spacing of arrivals (packet train dispersion). A full link delivers pieces evenly, and
 * further apart than they were sent. A busy receiver confirms them in bunches, which gives no measurement.
 */

/** A pause of the receiver can cause one long gap, and two pauses two, but hardly more without a bunch between them. */
const evenGapsMin = 3

export class LinkRate {
  /** The latest measurement, if there is one. */
  bytesPerMs: number | undefined
  private evenGaps = 0
  private last = { sentMs: 0, arrivedMs: Number.NEGATIVE_INFINITY, bytesPerMs: 0 }

  /** Takes the pieces in the order in which they were sent. */
  add(bytes: number, sentMs: number, arrivedMs: number): void {
    const { last } = this
    const gapMs = arrivedMs - last.arrivedMs
    const bytesPerMs = bytes / gapMs
    const isStretched = gapMs > sentMs - last.sentMs
    const isEven = bytesPerMs < 2 * last.bytesPerMs && last.bytesPerMs < 2 * bytesPerMs
    this.evenGaps = !isStretched ? 0 : isEven ? this.evenGaps + 1 : 1
    if (this.evenGaps >= evenGapsMin) this.bytesPerMs = bytesPerMs
    this.last = { sentMs, arrivedMs, bytesPerMs }
  }
}
