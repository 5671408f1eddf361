/**
 * Finds counts that do not return to 0 after the last client has gone: of requests, tasks, latches, views and the like.
 * Stores go on with work of their own, such as heartbeats, so the counts need not be 0 at the same time. Each must be 0 at
 * least at one look.
 */
export class PendingCounts {
  private readonly wereZero = new Map<string, Set<string>>()

  /** Returns a count of `owner` that was not 0 at any look so far, or undefined. */
  look(owner: string, counts: Iterable<readonly [name: string, count: number]>): string | undefined {
    let why: string | undefined
    const wereZero = this.wereZero.get(owner) ?? new Set()
    this.wereZero.set(owner, wereZero)
    for (const [name, count] of counts) {
      if (count === 0) wereZero.add(name)
      else if (!wereZero.has(name)) why ??= `${owner} ${name}: ${count}`
    }
    return why
  }
}
