/**
 * Runs work on the same key in the order of arrival. Work on different keys does not wait.
 *
 * A queue position takes all its keys in one step, and waits only for earlier positions, so positions cannot deadlock. Each position
 * belongs to an open call, and the callers bound the number of those. Decision 43 lists all queues.
 */
import { ChurnMap, mapKey } from "@reefkv/wire"
import type { Range } from "../../contract/keys.ts"
import { endId } from "../buffer/RangeSet.ts"

/**
 * The keys that a position queues for: one key, a function that lists several keys, or a range. A string stands for the
 * key whose `mapKey` it equals. A range with `holdsNoKeys` waits for earlier positions, but no later position waits for
 * it. An object with a `key` stands for that key, and can carry work for `nextInLine`.
 */
export type Claim =
  | Uint8Array
  | string
  | { readonly key: Uint8Array }
  | (() => Iterable<Uint8Array>)
  | (Range & { readonly holdsNoKeys?: boolean })

export class QueuePosition {
  readonly claim: Claim
  /**
   * The callback for the end of the wait, which the owner sets if `isWaiting` is true. Its argument is the last
   * predecessor to leave.
   */
  onReady: ((previous: QueuePosition) => void) | undefined
  /**
   * True if this position's work has failed because a store did not answer. The owners of the following positions read
   * this flag.
   */
  hasStalled = false
  /**
   * Returns the result of this position's work, or a promise of it. It is only set if the owner of an earlier position
   * did that work.
   */
  outcome: (() => unknown) | undefined
  /** The number of earlier positions that this one waits for. */
  ahead = 0
  /** The index in the claim of the first key at which this position had to wait. */
  awaitedIndex: number | undefined
  followers: Array<QueuePosition> | undefined
  ids: ReadonlyArray<string> | undefined
  hasLeft = false

  constructor(claim: Claim) {
    this.claim = claim
  }

  get isWaiting(): boolean {
    return this.ahead > 0
  }

  /**
   * Returns up to `max` positions that wait in a single chain directly behind this position, each with its claim. The
   * chain ends at the first claim that `fits` rejects.
   */
  nextInLine<Work extends Claim>(fits: (claim: Claim) => claim is Work, max: number): Array<[QueuePosition, Work]> {
    const line: Array<[QueuePosition, Work]> = []
    for (let { followers } = this as QueuePosition; followers?.length === 1 && line.length < max;) {
      const next = followers[0] as QueuePosition
      if (next.ahead > 1 || !fits(next.claim)) break
      line.push([next, next.claim])
      followers = next.followers
    }
    return line
  }
}

export class KeyQueue {
  size = 0
  /**
   * The only position in the queue, if its keys are not registered yet. They are registered when a second position
   * arrives, so a large write that runs alone pays nothing.
   */
  private alone: QueuePosition | undefined
  private readonly lastOfKey = new ChurnMap<string, QueuePosition>()
  private ranges: Map<QueuePosition, { readonly start: string; readonly end: string }> | undefined
  /**
   * The positions whose followers are being notified. This work list replaces recursion, which would overflow the stack
   * on a long chain.
   */
  private leaving: Array<QueuePosition> | undefined

  enter(claim: Claim): QueuePosition {
    const position = new QueuePosition(claim)
    if (this.size++ === 0) {
      this.alone = position
      return position
    }
    if (this.alone !== undefined) this.register(this.alone)
    this.alone = undefined
    this.register(position)
    return position
  }

  /** Leaves the queue. If the position is still waiting, it never becomes ready, and its followers wait for the positions before it. */
  leave(position: QueuePosition): void {
    if (position.hasLeft) return
    position.hasLeft = true
    if (position.isWaiting) return
    if (this.leaving !== undefined) {
      this.leaving.push(position)
      return
    }
    const leaving = [position]
    this.leaving = leaving
    try {
      for (const one of leaving) this.remove(one, leaving)
    } finally {
      this.leaving = undefined
    }
  }

  private remove(position: QueuePosition, leaving: Array<QueuePosition>): void {
    this.size--
    if (this.alone === position) {
      this.alone = undefined
      return
    }
    const { followers, ids } = position
    if (ids === undefined) this.ranges?.delete(position)
    else for (const id of ids) if (this.lastOfKey.get(id) === position) this.lastOfKey.delete(id)
    if (followers === undefined) return
    position.followers = undefined
    for (const follower of followers) {
      if (--follower.ahead > 0) continue
      if (follower.hasLeft) leaving.push(follower)
      else follower.onReady?.(position)
    }
  }

  private register(position: QueuePosition): void {
    const { claim } = position
    if (typeof claim === "string") this.registerKeys(position, [claim])
    else if (typeof claim === "function") this.registerKeys(position, Array.from(claim(), idOf))
    else if ("start" in claim)
      this.registerRange(position, mapKey(claim.start), endId(claim), claim.holdsNoKeys !== true)
    else this.registerKeys(position, [mapKey("key" in claim ? claim.key : claim)])
  }

  private registerKeys(position: QueuePosition, ids: ReadonlyArray<string>): void {
    position.ids = ids
    for (const id of ids) {
      follow(position, this.lastOfKey.get(id))
      if (position.isWaiting) position.awaitedIndex ??= ids.indexOf(id)
      this.lastOfKey.set(id, position)
    }
    if (this.ranges === undefined) return
    for (const [other, { end, start }] of this.ranges) {
      if (ids.some((id) => start <= id && id < end)) follow(position, other)
    }
  }

  /**
   * Queues a range behind all positions that overlap it. The range then replaces the registered keys and ranges inside
   * it, because a position that waits for this position indirectly waits for their positions too.
   */
  private registerRange(position: QueuePosition, start: string, end: string, holdsKeys: boolean): void {
    for (const id of this.lastOfKey.keys()) {
      if (id < start || id >= end) continue
      follow(position, this.lastOfKey.get(id))
      if (holdsKeys) this.lastOfKey.delete(id)
    }
    this.ranges ??= new Map()
    for (const [other, range] of this.ranges) {
      if (range.end <= start || end <= range.start) continue
      follow(position, other)
      if (holdsKeys && start <= range.start && range.end <= end) this.ranges.delete(other)
    }
    if (holdsKeys) this.ranges.set(position, { start, end })
  }
}

const idOf = (key: Uint8Array): string => mapKey(key)

const follow = (position: QueuePosition, earlier: QueuePosition | undefined): void => {
  if (earlier === undefined || earlier === position) return
  earlier.followers ??= []
  if (earlier.followers.at(-1) === position) return
  earlier.followers.push(position)
  position.ahead++
}
