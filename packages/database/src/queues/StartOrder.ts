/**
 * Keeps the order in which the jobs of a consumer start, while one of them has to confirm its lease first. A job that
 * finds the line empty, and has time left on its lease, starts without entering it.
 */
export class StartOrder {
  private last: Promise<void> | undefined

  get isEmpty(): boolean {
    return this.last === undefined
  }

  /**
   * Waits for the earlier jobs, and returns the function by which this job leaves the line. The next job continues in a
   * later microtask, so a handler that is called synchronously after that function starts first.
   */
  async enter(): Promise<() => void> {
    const earlier = this.last
    const { promise, resolve } = Promise.withResolvers<void>()
    this.last = promise
    await earlier
    return () => {
      if (this.last === promise) this.last = undefined
      resolve()
    }
  }
}
