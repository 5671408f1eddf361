/**
 * The keys that clients use, and the values that they write. A key is replaced by a new one after a limited number of
 * operations, which keeps each key's history short enough for the checker. All keys are read once more at the end.
 */
import type { Rng } from "@reefkv/sim"

/** Keys in use at the same time. */
const liveMax = 12
/** How many operations use one key, at least and at most. */
const usesMin = 30
const usesMax = 70
/** The number of values of a key's first digit; the first regions are split at these digits. */
const digits = 16
const paddingMax = 400

export interface Key {
  readonly name: string
  /** True if clients use compare-and-swap on this key. Then all its other writes are atomic too. */
  readonly swaps: boolean
  usesLeft: number
  /** The id last read by a client; it may be outdated. */
  lastSeen: string | undefined
}

export class Keys {
  /** All keys, including those no longer in use. */
  readonly names: Array<string> = []
  private readonly rng: Rng
  private readonly live: Array<Key> = []

  constructor(rng: Rng) {
    this.rng = rng
    while (this.live.length < liveMax) this.live.push(this.fresh())
  }

  /** Picks a key for one operation. */
  take(): Key {
    const at = this.rng.below(this.live.length)
    const key = this.live[at]!
    if (--key.usesLeft === 0) this.live[at] = this.fresh()
    return key
  }
  /** Picks up to `count` different keys for one operation each. */
  takeSome(count: number): ReadonlyArray<Key> {
    const keys = new Set<Key>()
    for (let i = 0; i < count; i++) keys.add(this.take())
    return [...keys]
  }

  /** Keys in use between `start` and `end`, both included. */
  between(start: string, end: string): ReadonlyArray<Key> {
    return this.live.filter(({ name }) => name >= start && name <= end)
  }

  private fresh(): Key {
    const name = `k/${this.rng.below(digits).toString(digits)}/${String(this.names.length).padStart(6, "0")}`
    this.names.push(name)
    return { name, swaps: this.rng.chance(0.5), usesLeft: this.rng.between(usesMin, usesMax), lastSeen: undefined }
  }
}

/** Splits the keys into four regions. */
export const firstSplits: ReadonlyArray<string> = ["k/4", "k/8", "k/c"]

/** The value for a unique id: the id and padding derived from it, so that a damaged value is detected. */
export const valueOf = (id: string): string => {
  let hash = 7
  for (let i = 0; i < id.length; i++) hash = (Math.imul(hash, 31) + id.charCodeAt(i)) >>> 0
  const letter = String.fromCharCode(97 + (hash % 26))
  return `${id}|${letter.repeat(hash % paddingMax)}`
}

/** The id in a value, or undefined if the value is damaged. */
export const idOf = (value: string): string | undefined => {
  const id = value.slice(0, value.indexOf("|"))
  return valueOf(id) === value ? id : undefined
}
