/** Each pause is this many times as long as the one before. */
const growth = 4
/** About 17 minutes. */
const pauseStepsMax = 1_024

/** Growing pauses between the attempts at a copy. They are counted in idle steps, which are about a second apart. */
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

  /** True if this step belongs to a pause. Counts the step. */
  skipsStep(): boolean {
    if (this.stepsLeft === 0) return false
    this.stepsLeft--
    return true
  }
}
