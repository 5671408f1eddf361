/** Each pause is this many times as long as the one before. */
const growth = 4
/** The longest pause, in idle steps. This is about 17 minutes. */
const pauseStepsMax = 1_024

/**
 * Exponential backoff between attempts to copy the file. Pauses are counted in the reclaimer's idle steps, which are
 * about a second apart.
 */
export class Backoff {
  /** The number of failures since the last success. */
  failures = 0
  private stepsLeft = 0

  onFailure(): void {
    this.stepsLeft = Math.min(growth ** this.failures++, pauseStepsMax)
  }

  reset(): void {
    this.failures = 0
    this.stepsLeft = 0
  }

  /**
   * Returns true if the caller must skip this step because a pause is in progress. Each call shortens the pause by one
   * step.
   */
  skipsStep(): boolean {
    if (this.stepsLeft === 0) return false
    this.stepsLeft--
    return true
  }
}
