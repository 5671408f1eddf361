/**
 * Checks that an etcd lease lasts for its TTL after each renewal, unless it is revoked. Once a client has seen that the
 * lease is gone, the lease must never reappear.
 */
interface Around {
  readonly nowMs: number
  fail(message: string): void
}

export class LeaseLife {
  /** Set when a revocation is sent. */
  mayBeRevoked = false
  /** How a client has learned that the lease is gone. */
  goneBy: string | undefined
  private lastsUntilMs = 0
  private readonly world: Around
  private readonly id: bigint
  private readonly ttlMs: number

  /** `ttlMs` is the lease's TTL in virtual milliseconds, assuming that the fastest clock measures it. */
  constructor(world: Around, id: bigint, ttlMs: number) {
    this.world = world
    this.id = id
    this.ttlMs = ttlMs
  }

  /**
   * Call this when a request about the lease is sent. Call the returned function with the answer. Set `extend` for a
   * grant or a renewal.
   */
  ask(how: string, extend = false): (exists: boolean) => void {
    const { goneBy, id, world } = this
    const sentMs = world.nowMs
    return (exists) => {
      if (exists) {
        if (goneBy !== undefined) world.fail(`lease ${id} was gone for ${goneBy}, and exists again for ${how}`)
        if (extend) this.lastsUntilMs = Math.max(this.lastsUntilMs, sentMs + this.ttlMs)
        return
      }
      this.goneBy ??= how
      if (this.mayBeRevoked || world.nowMs >= this.lastsUntilMs) return
      world.fail(`lease ${id} is gone for ${how}, ${(this.lastsUntilMs - world.nowMs).toFixed(0)} ms before its end`)
    }
  }
}
