/**
 * Decides how many messages a consumer skips after a conflict, so that competing consumers spread out over a backlog.
 *
 * Invariant: a consumer skips messages only if it has recently read a lease that another consumer has written. A conflict
 * alone is no evidence, because a `cancel`, a purge, a pause or a fault causes one too, and a single consumer must keep
 * the order. The evidence is a lease whose take began after this consumer's previous take. It cannot be the consumer's
 * own, because a consumer runs one take at a time, and all attempts of the current take have failed so far.
 *
 * Cost: nothing for a take without a conflict, and usually at most two short scans for each conflict.
 */

import type { TableReader } from "../../collections/contract/Table.ts"
import { KvError } from "../../errors/errors.ts"
import { queueMsOf } from "../../format/lanes.ts"
import type { Message, QueueKey } from "../../format/messages.ts"
import { keyAt } from "../stored/keyOrder.ts"

/** The most messages that a consumer skips. */
const jumpMax = 768
/** The count of conflicts starts again if two conflicts are further apart than this. */
const crowdedMs = 5_000
/** How long a rival's lease counts as evidence after it was read. */
const evidenceMs = 1_000
/** The most rows that one scan for a rival's lease reads, and the rows of its first page. */
const scannedMax = 256
const firstRows = 4

export interface LeaseRows {
  readonly messages: Pick<TableReader<QueueKey, Message, never>, "list">
}

export class Rivals {
  /** The lease duration of the last rival that was found. Most consumers of a queue have the same one. */
  private leaseMs: number
  /** The timestamps of the last attempt of the previous take, and of the latest attempt of any take. */
  private previousTake: bigint | undefined
  private lastAttempt: bigint | undefined
  private conflicts = 0
  private conflictMs = Number.NEGATIVE_INFINITY
  private foundMs = Number.NEGATIVE_INFINITY
  private wideScanMs = Number.NEGATIVE_INFINITY

  constructor(leaseMs: number) {
    this.leaseMs = leaseMs
  }

  /** Must be called for each attempt of a take. */
  onAttempt(timestamp: bigint, isRerun: boolean): void {
    if (!isRerun) this.previousTake = this.lastAttempt ?? timestamp
    this.lastAttempt = timestamp
  }

  /**
   * Returns how many messages to skip, which grows with each conflict. The consumer that has won does not skip, so no
   * message is left behind.
   */
  async jumpAfterConflict(views: ReadonlyArray<LeaseRows>, free: number, nowMs: number): Promise<number> {
    this.conflicts = nowMs - this.conflictMs > crowdedMs ? 1 : this.conflicts + 1
    this.conflictMs = nowMs
    if (free === 0) return 0
    // Rely on recent evidence, which saves the scan, and covers conflicts with a rival's other transactions.
    if (nowMs - this.foundMs > evidenceMs) {
      if (!(await this.findsRival(views, nowMs))) return 0
      this.foundMs = nowMs
    }
    if (this.conflicts === 1) return 0
    return Math.ceil((Math.min(jumpMax, free * 4 ** this.conflicts) * (1 + 3 * Math.random())) / 4)
  }

  private findsRival(views: ReadonlyArray<LeaseRows>, nowMs: number): Promise<boolean> {
    return this.scanLeases(views, nowMs).catch((error: unknown) => {
      // A view can be a past snapshot, which a store with a short history no longer has. The take does not need it.
      if (error instanceof KvError && error.reason === "too-old") return false
      throw error
    })
  }

  private async scanLeases(views: ReadonlyArray<LeaseRows>, nowMs: number): Promise<boolean> {
    const { leaseMs, previousTake = 0n } = this
    const scanIn = async (rows: LeaseRows, fromMs: number, toMs: number, reverse: boolean): Promise<boolean> => {
      for (const limit of [firstRows, scannedMax]) {
        let count = 0
        for await (const [, { lease }] of rows.messages.list({
          from: keyAt(fromMs),
          to: keyAt(toMs),
          limit,
          reverse
        })) {
          count += 1
          if (lease === undefined || lease.taken <= previousTake) continue
          this.leaseMs = lease.endMs - queueMsOf(lease.taken)
          return true
        }
        if (count < limit) break
      }
      return false
    }
    const scan = async (fromMs: number, toMs: number, reverse: boolean): Promise<boolean> => {
      for (const rows of views) if (await scanIn(rows, fromMs, toMs, reverse)) return true
      return false
    }
    const sinceMs = Math.max(queueMsOf(previousTake), nowMs - crowdedMs)
    if (await scan(sinceMs + leaseMs - 1, nowMs + leaseMs + 1, true)) return true
    // Search for a rival with another lease duration only now and then, because that scan passes over the tombstones of
    // all recent leases.
    if (this.conflicts === 1 || nowMs - this.wideScanMs < crowdedMs) return false
    this.wideScanMs = nowMs
    return scan(nowMs, Number.POSITIVE_INFINITY, false)
  }
}
