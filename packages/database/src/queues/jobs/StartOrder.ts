/**
 * Keeps the order in which the jobs of a consumer start, while one of them has to confirm its lease first. A job that
 * finds the line empty, and has time left on its lease, starts without entering it.
 *
 * A schema can take any time to read a message, so a job of a group first waits for the reads of the group's earlier
 * jobs. A slow read delays no other group.
 */
export class StartOrder {
  private last: Promise<void> | undefined
  /** For each group with unfinished reads, a promise that resolves after all of them. */
  private readonly reads = new Map<string, Promise<unknown>>()

  get isEmpty(): boolean {
    return this.last === undefined
  }

  /**
   * Registers the read of a job's message, which counts until it settles or the job has its `outcome`. Returns the wait
   * for the group's earlier reads, if there are any. It ends after their jobs have started or entered the line.
   */
  addRead(group: string, read: Promise<unknown>, outcome: Promise<unknown>): Promise<unknown> | undefined {
    const earlier = this.reads.get(group)
    const all = Promise.allSettled([earlier, Promise.race([read, outcome])]).then(() => {
      if (this.reads.get(group) === all) this.reads.delete(group)
    })
    this.reads.set(group, all)
    return earlier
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
