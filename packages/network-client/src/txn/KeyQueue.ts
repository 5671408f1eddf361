/**
 * Gives work on the same key its turn in the order of arrival. Work on different keys does not wait.
 *
 * A place takes all its keys in one step, and waits only for earlier places, so places cannot deadlock. Each place
 * belongs to an open call, and the callers bound the number of those. WriteQueue.ts of @reefkv/client lists all queues.
 */
import { mapKey } from "@reefkv/wire"
import { ChurnMap } from "@reefkv/wire/internal"
import type { Range } from "../contract/keys.ts"
import { endId } from "./RangeSet.ts"

/**
 * One key, a function that lists several, or a range. A string is compared with the `mapKey` of bytes. A range with
 * `holdsNoKeys` waits for the earlier places, but no later place waits for it.
 */
export type Claim = Uint8Array | string | (() => Iterable<Uint8Array>) | (Range & { readonly holdsNoKeys?: boolean })

export class Place {
  readonly claim: Claim
  /** Set it if `isWaiting`. It gets the place that has left last of those before this one. */
  onTurn: ((previous: Place) => void) | undefined
  /** For the owners of the following places: the work of this one has failed because a store did not answer. */
  hasStalled = false
  /** Set if the owner of an earlier place has done the work of this one. It returns the result, or a promise of it. */
  outcome: (() => unknown) | undefined
  /** The number of earlier places that this one waits for. */
  ahead = 0
  /** The position in the claim of the first key at which this place had to wait. */
  awaitedIndex: number | undefined
  followers: Array<Place> | undefined
  ids: ReadonlyArray<string> | undefined
  hasLeft = false

  constructor(claim: Claim) {
    this.claim = claim
  }

  get isWaiting(): boolean {
    return this.ahead > 0
  }

  /** The places that follow this one with no other between them, as long as `byClaim` has work for them that `fits`. */
  nextInLine<Work>(byClaim: WeakMap<object, Work>, fits: (work: Work) => boolean, max: number): Array<[Place, Work]> {
    const line: Array<[Place, Work]> = []
    for (let { followers } = this as Place; followers?.length === 1 && line.length < max; ) {
      const next = followers[0] as Place
      const work = typeof next.claim === "string" ? undefined : byClaim.get(next.claim)
      if (work === undefined || next.ahead > 1 || !fits(work)) break
      line.push([next, work])
      followers = next.followers
    }
    return line
  }
}

export class KeyQueue {
  size = 0
  /** The keys of a place are listed only when a second one arrives. So a large write that runs alone pays nothing. */
  private alone: Place | undefined
  private readonly lastOfKey = new ChurnMap<string, Place>()
  private ranges: Map<Place, { readonly start: string; readonly end: string }> | undefined
  /** The places whose followers are being notified. A long chain would overflow the stack in a recursion. */
  private leaving: Array<Place> | undefined

  enter(claim: Claim): Place {
    const place = new Place(claim)
    if (this.size++ === 0) {
      this.alone = place
      return place
    }
    if (this.alone !== undefined) this.register(this.alone)
    this.alone = undefined
    this.register(place)
    return place
  }

  /** Ends the turn. If the place is still waiting, it gets no turn, and its followers wait for the places before it. */
  leave(place: Place): void {
    if (place.hasLeft) return
    place.hasLeft = true
    if (place.isWaiting) return
    if (this.leaving !== undefined) {
      this.leaving.push(place)
      return
    }
    const leaving = [place]
    this.leaving = leaving
    try {
      for (const one of leaving) this.remove(one, leaving)
    } finally {
      this.leaving = undefined
    }
  }

  private remove(place: Place, leaving: Array<Place>): void {
    this.size--
    if (this.alone === place) {
      this.alone = undefined
      return
    }
    const { followers, ids } = place
    if (ids === undefined) this.ranges?.delete(place)
    else for (const id of ids) if (this.lastOfKey.get(id) === place) this.lastOfKey.delete(id)
    if (followers === undefined) return
    place.followers = undefined
    for (const follower of followers) {
      if (--follower.ahead > 0) continue
      if (follower.hasLeft) leaving.push(follower)
      else follower.onTurn?.(place)
    }
  }

  private register(place: Place): void {
    const { claim } = place
    if (typeof claim === "string") this.registerKeys(place, [claim])
    else if (typeof claim === "function") this.registerKeys(place, Array.from(claim(), idOf))
    else if ("start" in claim) this.registerRange(place, mapKey(claim.start), endId(claim), claim.holdsNoKeys !== true)
    else this.registerKeys(place, [mapKey(claim)])
  }

  private registerKeys(place: Place, ids: ReadonlyArray<string>): void {
    place.ids = ids
    for (const id of ids) {
      follow(place, this.lastOfKey.get(id))
      if (place.isWaiting) place.awaitedIndex ??= ids.indexOf(id)
      this.lastOfKey.set(id, place)
    }
    if (this.ranges === undefined) return
    for (const [other, { end, start }] of this.ranges) {
      if (ids.some((id) => start <= id && id < end)) follow(place, other)
    }
  }

  /** The range replaces the keys and ranges inside it, because what waits for this place waits for those too. */
  private registerRange(place: Place, start: string, end: string, holdsKeys: boolean): void {
    for (const id of this.lastOfKey.keys()) {
      if (id < start || id >= end) continue
      follow(place, this.lastOfKey.get(id))
      if (holdsKeys) this.lastOfKey.delete(id)
    }
    this.ranges ??= new Map()
    for (const [other, range] of this.ranges) {
      if (range.end <= start || end <= range.start) continue
      follow(place, other)
      if (holdsKeys && start <= range.start && range.end <= end) this.ranges.delete(other)
    }
    if (holdsKeys) this.ranges.set(place, { start, end })
  }
}

const idOf = (key: Uint8Array): string => mapKey(key)

const follow = (place: Place, earlier: Place | undefined): void => {
  if (earlier === undefined || earlier === place) return
  earlier.followers ??= []
  if (earlier.followers.at(-1) === place) return
  earlier.followers.push(place)
  place.ahead++
}
