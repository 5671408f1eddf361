/**
 * A model of the results that are allowed for a key with a TTL. A single client uses the key, one operation at a time.
 *
 * - The expiry of a value is a time on the wall clock of the store that received the write. The expiry never changes.
 * - The wall clock of the store that answers a read decides whether the value has expired. If this clock is behind, or
 *   was set back, an expired value is returned again until a client writes or deletes the key.
 *
 * The checker computes the expiry from the time when the write arrived. It also knows the range of the answering
 * store's clock during each read. A write of unknown outcome may take effect once, at any time after its arrival.
 */

/** The lowest and the highest whole second on the wall clock of the answering store during the read. */
export interface Reading {
  readonly earliest: number
  readonly latest: number
}

export class ExpiringKey {
  /** The expiry, in seconds, of each value that has arrived at a store; Infinity without a TTL. */
  private readonly expiries = new Map<string, number>()
  /** The values that may be stored now, besides those in `pending`. Undefined means that the key has no value. */
  private now: ReadonlyArray<string | undefined> = [undefined]
  /** The values of writes of unknown outcome; undefined for a delete. */
  private pending: Array<string | undefined> = []

  /** The most likely value. */
  get newest(): string | undefined {
    return this.now[this.now.length - 1]
  }

  /**
   * Records that the write of `value` has arrived at a store whose wall clock shows `clockSeconds`. `ttl` is in
   * seconds, and 0 means no expiry. If the client sends the write several times, only the last attempt can have been
   * applied.
   */
  arrived(value: string, ttl: number, clockSeconds: number): void {
    this.expiries.set(value, ttl === 0 ? Number.POSITIVE_INFINITY : clockSeconds + ttl)
  }
  wrote(value: string): void {
    this.now = [value]
  }
  mayHaveWritten(value: string): void {
    this.pending.push(value)
  }
  deleted(): void {
    this.now = [undefined]
  }
  mayHaveDeleted(): void {
    this.pending.push(undefined)
  }

  // ---- results of reads. Each method returns an error text if the result is not allowed.

  found(value: string, { earliest }: Reading): string | undefined {
    const expiry = this.expiryOf(value)
    if (expiry === undefined || !this.candidates().includes(value)) {
      return `found ${value}, which cannot be stored: ${this.describe()}`
    }
    if (earliest >= expiry) return `found ${value} at ${earliest} s or later, but it expired at ${expiry} s`
    this.holds(value)
    return undefined
  }
  notFound({ latest }: Reading): string | undefined {
    const mayBeGone = (value: string | undefined): boolean => {
      const expiry = value === undefined ? Number.NEGATIVE_INFINITY : this.expiryOf(value)
      return expiry !== undefined && expiry <= latest
    }
    if (!this.candidates().some(mayBeGone)) return `found nothing at ${latest} s or earlier: ${this.describe()}`
    // Keep expired values as candidates. They are still stored, and a store whose clock is behind may return them.
    this.now = this.now.filter(mayBeGone)
    return undefined
  }
  /** Checks the remaining TTL that a read returned for an existing value. A `ttl` of 0 means no expiry. */
  left(ttl: number, { earliest, latest }: Reading): string | undefined {
    const fits = (value: string | undefined): boolean => {
      const expiry = value === undefined ? undefined : this.expiryOf(value)
      if (expiry === undefined) return false
      if (expiry === Number.POSITIVE_INFINITY) return ttl === 0
      return ttl > 0 && ttl >= expiry - latest && ttl <= expiry - earliest
    }
    const fitting = this.candidates().filter(fits)
    if (fitting.length === 0) return `the TTL is ${ttl} s between ${earliest} s and ${latest} s: ${this.describe()}`
    if (fitting.length === 1) this.holds(fitting[0])
    return undefined
  }

  private candidates(): ReadonlyArray<string | undefined> {
    return [...this.now, ...this.pending]
  }
  /**
   * Records that the key is known to have this value. If the value came from a pending write, that write has now been
   * applied and cannot be applied again.
   */
  private holds(value: string | undefined): void {
    this.now = [value]
    this.pending = this.pending.filter((one) => one === undefined || one !== value)
  }
  private expiryOf(value: string): number | undefined {
    return this.expiries.get(value)
  }
  private describe(): string {
    const one = (value: string | undefined): string =>
      value === undefined ? "no value" : `${value} until ${this.expiryOf(value) ?? "unknown"} s`
    return `allowed: ${this.now.map(one).join(" or ")}; of unknown outcome: ${this.pending.map(one).join(", ") || "none"}`
  }
}
