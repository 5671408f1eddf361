/**
 * Measures a slow link's rate from the spacing of arrivals (packet train dispersion). A saturated link delivers pieces
 * at even intervals, and further apart than they were sent.
 */

/**
 * How many even gaps in a row count as a measurement. Pauses of the receiver can cause one or two long gaps, but rarely
 * more without a burst of arrivals in between.
 */
const evenGapsMin = 3
/**
 * Arrivals closer than this are a burst, and say nothing about the rate: a busy receiver has confirmed them together,
 * or a traffic shaper has let them through at once.
 */
const gapMsMin = 1
/**
 * How long a measurement is valid. It must expire because the link may become faster, and a busy receiver can prevent a
 * new measurement.
 */
export const rateAgeMsMax = 30_000

export class LinkRate {
  private measured = { atMs: 0, bytesPerMs: Number.POSITIVE_INFINITY }
  private evenGaps = 0
  private last = { sentMs: 0, arrivedMs: Number.NEGATIVE_INFINITY, bytesPerMs: 0 }

  /** Records the arrival of a piece. Pieces must be added in the order in which they were sent. */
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

  /** Returns the measured rate, or Infinity if there is no recent measurement. */
  bytesPerMsAt(nowMs: number): number {
    return nowMs - this.measured.atMs <= rateAgeMsMax ? this.measured.bytesPerMs : Number.POSITIVE_INFINITY
  }
}
