/**
 * Finds counts of requests, tasks, latches, views and the like that do not return to 0 after the last client has gone.
 * Stores continue their own work, such as heartbeats, so the counts need not be 0 at the same time. Each count must be
 * 0 in at least one call of `look`.
 */
export class PendingCounts {
  private readonly wereZero = new Map<string, Set<string>>()

  /**
   * Records the current counts of `owner`. Describes a count that has never been observed at 0, or returns undefined if
   * there is none.
   */
  look(owner: string, counts: Iterable<readonly [name: string, count: number]>): string | undefined {
    let why: string | undefined
    const wereZero = this.wereZero.getOrInsertComputed(owner, () => new Set())
    for (const [name, count] of counts) {
      if (count === 0) wereZero.add(name)
      else if (!wereZero.has(name)) why ??= `${owner} ${name}: ${count}`
    }
    return why
  }
}
