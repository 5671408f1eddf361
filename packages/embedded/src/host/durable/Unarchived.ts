/** The commits that the store has and the archive may lack, with their keys, and the replies that wait for them. */
import type { Needs } from "@reefkv/storage"
import { firstNotBelow, mapKey } from "@reefkv/wire"

/**
 * A callback that is called once: without an argument when the commits are archived, or with the reason why the wait
 * was abandoned.
 */
export type Resume = (problem?: string) => void

interface Waiter {
  left: number
  readonly resume: Resume
}

export interface Commit {
  readonly startTs: bigint
  /**
   * The commit's keys as sorted `mapKey` strings. Undefined if they are unknown: the commit then counts as changing
   * every key.
   */
  readonly names: ReadonlyArray<string> | undefined
  /**
   * The commit timestamp. It is "running" until the store answers, and "unknown" if the answer leaves the outcome open.
   */
  ts: bigint | "running" | "unknown"
  readonly waiters: Array<Waiter>
}

/**
 * The maximum number of waiting replies. A bound is needed because a reply stays here even after its call has timed
 * out.
 */
const waitersMax = 131_072

export class Unarchived {
  /**
   * The commits by start timestamp. The map is bounded because no commit is added while the backup writer is failing.
   */
  readonly commits = new Map<bigint, Commit>()
  private readonly byKey = new Map<string | undefined, Set<Commit>>()
  private readonly waiters = new Set<Waiter>()

  add(startTs: bigint, names: Iterable<string> | undefined): Commit {
    const commit: Commit = { startTs, names: names && [...names].sort(), ts: "running", waiters: [] }
    this.commits.set(startTs, commit)
    for (const name of commit.names ?? [undefined])
      this.byKey.set(name, (this.byKey.get(name) ?? new Set()).add(commit))
    return commit
  }

  /** Removes a commit that is now archived or has failed, and releases the replies that waited only for it. */
  remove(commit: Commit): void {
    this.commits.delete(commit.startTs)
    for (const name of commit.names ?? [undefined]) {
      const all = this.byKey.get(name)
      if (all?.delete(commit) && all.size === 0) this.byKey.delete(name)
    }
    for (const waiter of commit.waiters) if (--waiter.left === 0 && this.waiters.delete(waiter)) waiter.resume()
  }

  /**
   * Returns the commits that a read of these keys or ranges at `readTs` may reveal. A request that names no keys may
   * reveal any commit.
   */
  shownBy({ isWholeRegion, keys, ranges }: Omit<Needs, "right">, readTs: bigint): ReadonlyArray<Commit> {
    if (this.commits.size === 0) return []
    const isOfAll = isWholeRegion === true || (keys ?? ranges) === undefined
    const found = new Set(isOfAll ? this.commits.values() : this.byKey.get(undefined))
    for (const key of keys ?? []) for (const commit of this.byKey.get(mapKey(key)) ?? []) found.add(commit)
    for (const range of ranges ?? []) {
      const [start, end] = [mapKey(range.start), mapKey(range.end)]
      for (const commit of this.commits.values()) {
        const { names = [] } = commit
        const first = names[firstNotBelow(names.length, (at) => (names[at] as string) < start)]
        if (first !== undefined && (end === "" || first < end)) found.add(commit)
      }
    }
    return [...found].filter(({ startTs }) => startTs < readTs)
  }

  /** Calls `resume` when all `commits` are archived. The list must not be empty. */
  wait(commits: ReadonlyArray<Commit>, resume: Resume): void {
    if (this.waiters.size >= waitersMax) this.endWaits(`${waitersMax} replies wait for it`)
    const waiter = { left: commits.length, resume }
    this.waiters.add(waiter)
    for (const { waiters } of commits) waiters.push(waiter)
  }

  endWaits(problem: string): void {
    const all = [...this.waiters]
    this.waiters.clear()
    for (const { waiters } of this.commits.values()) waiters.length = 0
    for (const { resume } of all) resume(problem)
  }
}
