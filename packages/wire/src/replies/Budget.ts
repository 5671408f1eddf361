/**
 * Accounts for the memory that replies use, and decides whether a reservation may grow.
 *
 * - A client gets more memory only if the memory that stays free is at least as much as the client then holds. Slow
 *   clients therefore always leave space for smaller replies.
 * - One reply at a time may use the overflow, which is extra memory outside the budget. It serves replies that are too
 *   large for the budget.
 * - A small reply needs no reservation, unless its own client is over its share. It is counted only if it has to be
 *   queued.
 */
import type { Account, Claim, Client } from "./contract.ts"
import { Tally } from "./Tally.ts"

/** A reply up to this size does not wait for other clients. Reservations grow in steps of this size. */
export const SMALL_REPLY_BYTES = 64 * 1024
/** The share of the budget that a single reply may take. A larger one needs the overflow. */
const largestShare = 1 / 2
/** A reply above this size leaves so much garbage that it counts towards `ReplyMemory.onGarbage`. */
const GARBAGE_REPLY_BYTES = 4 * 1024 * 1024

export interface BudgetOptions {
  readonly limitBytes: () => number
  /** Called when memory or the overflow has become free. */
  readonly onFreed: () => void
  readonly onHeld: (account: Account) => void
  readonly onGarbage: () => void
}

export class Budget {
  readonly used = new Tally()
  private readonly options: BudgetOptions
  private garbageBytes = 0
  /**
   * The reply that uses the overflow. `builder` is its reservation, and is set only while the reply is being built.
   * Afterwards its bytes count among the account's unsent bytes.
   */
  private overflow: { readonly account: Account; builder: Claim | undefined; bytes: number } | undefined

  constructor(options: BudgetOptions) {
    this.options = options
  }

  get largestBytes(): number {
    return this.options.limitBytes() * largestShare
  }
  get freeBytes(): number {
    return this.options.limitBytes() - this.used.bytes + this.overflowBytes
  }

  /** The client's bytes, without those in the overflow. */
  bytesOf(client: Client): number {
    return client.tally.bytes - (this.overflow?.account.client === client ? this.overflowBytes : 0)
  }

  fits({ account: { client }, isForwarded, isSuspect, tally }: Claim, bytes: number): boolean {
    const more = bytes - tally.bytes
    const left = this.freeBytes - more
    if (left < 0 || bytes > this.largestBytes) return false
    // Use a looser rule for a forwarded reply. It cannot use the overflow, so it must be able to fit without the budget
    // being empty.
    if (isForwarded && client.tally.bytes - tally.bytes <= SMALL_REPLY_BYTES) {
      return left >= Math.min(bytes, this.options.limitBytes() / 4)
    }
    return (isSuspect ? 2 : 1) * (this.bytesOf(client) + more) <= left
  }

  /** True if discarding the reply leaves garbage of more than a quarter of the budget. */
  isCostlyToDiscard({ tally: { bytes } }: Claim): boolean {
    return bytes > GARBAGE_REPLY_BYTES && bytes > this.options.limitBytes() / 4
  }

  // ---- counting

  /** Counts bytes that belong to no reservation. A negative number releases them. */
  hold(account: Account, bytes: number): void {
    this.count(account, account.tally, bytes)
  }

  resize(claim: Claim, bytes: number): void {
    if (claim.tally.bytes === 0 && this.garbageBytes >= this.options.limitBytes() / 2) {
      this.garbageBytes = 0
      this.options.onGarbage()
    }
    if (this.overflow?.builder === claim) this.overflow.bytes = bytes
    this.count(claim.account, claim.tally, bytes - claim.tally.bytes)
  }

  release(claim: Claim): void {
    if (this.overflow?.builder === claim) this.overflow.builder = undefined
    if (claim.tally.bytes > GARBAGE_REPLY_BYTES) this.garbageBytes += claim.tally.bytes
    this.resize(claim, 0)
  }

  releaseAll(account: Account): void {
    if (this.overflow?.account === account) this.overflow = undefined
    if (account.tally.bytes > 0) this.hold(account, -account.tally.bytes)
  }

  private count(account: Account, tally: Tally, bytes: number): void {
    tally.add(bytes)
    if (bytes < 0) this.options.onFreed()
    else this.options.onHeld(account)
  }

  // ---- the overflow

  get overflowBytes(): number {
    return this.overflow === undefined ? 0 : Math.min(this.overflow.bytes, this.overflow.account.tally.bytes)
  }
  get overflowAccount(): Account | undefined {
    return this.overflow?.account
  }

  hasOverflow(claim: Claim): boolean {
    return this.overflow?.builder === claim
  }

  /**
   * True if the reservation may use the overflow: it is too large for the budget, or its client holds little memory.
   * Otherwise it must wait until its own client's replies are sent.
   */
  mayOverflow({ account, wantedBytes }: Claim): boolean {
    return wantedBytes > this.largestBytes || account.client.tally.bytes <= SMALL_REPLY_BYTES
  }

  beginOverflow(builder: Claim): boolean {
    if (this.overflow !== undefined || builder.isForwarded) return false
    this.overflow = { account: builder.account, builder, bytes: builder.tally.bytes }
    return true
  }

  /**
   * Frees the overflow once its reply is sent, or once the unsent rest fits into the budget with twice its size still
   * free.
   */
  endOverflow(): void {
    if (this.overflow === undefined || this.overflow.builder !== undefined) return
    if (this.overflowBytes > Math.max(SMALL_REPLY_BYTES, this.freeBytes / 3)) return
    this.overflow = undefined
    this.options.onFreed()
  }
}
