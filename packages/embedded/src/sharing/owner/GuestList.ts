/**
 * The living guests of a directory, whether or not they have connected to this owner. A guest is another process that
 * has the directory open. Until all guests have registered and reported what they have in flight, GC deletes no old
 * version, and the owner does not end the transactions of a killed owner.
 */

import type { KvError } from "@reefkv/client"
import type { pdpb } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { guestIds, isGuestId, writeLogPath } from "../../directory/guestFiles.ts"
import { isAlive } from "../../directory/guestLock.ts"
import type { HostedPart } from "../../host/Host.ts"
import { recoveryMs } from "../../host/Outages.ts"
import type { Registration, WriteOutcome } from "../protocol/messages.ts"
import { endTransactions, lockingTransactions } from "./endTransactions.ts"
import { replayWrites } from "./replayWrites.ts"
import { WriteLog } from "./WriteLog.ts"

/** How long old versions are kept for a guest that is busy or stopped, and has not connected. */
export const awaitGuestMsMax = 3_600_000

export class GuestList {
  readonly writes: WriteLog
  private readonly directory: string
  private readonly parts: ReadonlyArray<HostedPart>
  private readonly nowMs: () => number
  /** For each guest that has not registered, the time since which the owner waits for it. */
  private readonly absent: Map<string, number>
  private holdsUntilMs = Number.NEGATIVE_INFINITY
  private readonly reads: Array<{ readonly ts: bigint; readonly usedAtMs: number }> = []
  /** The transactions that had locks at the takeover, and that no guest has reported as its own. */
  private unclaimed = new Set<bigint>()
  private wasOwnerKilled = false

  /** Finds the living guests. The caller must hold the directory's lock. Throws if its files cannot be read. */
  constructor(directory: string, parts: ReadonlyArray<HostedPart>, nowMs: () => number) {
    this.directory = directory
    this.parts = parts
    this.nowMs = nowMs
    const living = guestIds(directory).filter((id) => isAlive(directory, id))
    this.absent = new Map(living.map((id) => [id, nowMs()]))
    this.writes = new WriteLog(writeLogPath(directory), new Set(living))
  }

  get isAwaiting(): boolean {
    return this.absent.size > 0
  }

  /** True if every living guest has registered, ignoring guests that are more than `awaitGuestMsMax` late. */
  get areAllRegistered(): boolean {
    const nowMs = this.nowMs()
    return [...this.absent.values()].every((sinceMs) => nowMs - sinceMs > awaitGuestMsMax)
  }

  get holdsVersions(): boolean {
    return !this.areAllRegistered || this.nowMs() < this.holdsUntilMs
  }

  /**
   * Replays the writes that the previous owner left unfinished. Call it before the store serves requests. `isTakeover`
   * is true if a guest of the previous owner is still alive: the transactions that hold locks are then noted too.
   */
  recover(isTakeover: boolean): Effect.Effect<void, KvError, Scope.Scope> {
    return Effect.gen({ self: this }, function* () {
      yield* Effect.addFinalizer(() => Effect.sync(() => this.writes.close()))
      this.writes.save()
      yield* replayWrites(this.writes, this.parts[0]!.ungated)
      if (isTakeover) this.unclaimed = yield* lockingTransactions(this.parts.at(-1)!)
    })
  }

  /** Returns the outcomes of the guest's lost writes, in their order. */
  onRegistration({
    id,
    lastOwner,
    lostWrites,
    nextWrite,
    reads,
    transactions
  }: Registration): ReadonlyArray<WriteOutcome> {
    const nowMs = this.nowMs()
    if (lastOwner !== undefined) this.holdsUntilMs = nowMs + recoveryMs
    this.wasOwnerKilled ||= lastOwner === "killed"
    for (const { ageMs, ts } of reads) this.reads.push({ ts, usedAtMs: nowMs - ageMs })
    for (const startTs of transactions) this.unclaimed.delete(startTs)
    if (id === undefined) return lostWrites.map(() => "unknown")
    if (!isGuestId(id)) throw new Error("the id of the guest is malformed")
    this.absent.delete(id)
    this.writes.add(id, nextWrite)
    return lostWrites.map((write) => this.writes.outcome(id, write))
  }

  /** Handles a closed connection. A guest that is still alive will reconnect, so the owner waits for it again. */
  onDisconnected(id: string): void {
    if (isAlive(this.directory, id)) this.absent.set(id, this.nowMs())
    else this.writes.remove(id)
  }

  /**
   * Returns and clears the read timestamps that the guests used under the previous owner, for the next report to the
   * scheduler.
   */
  takeReads(): ReadonlyArray<pdpb.TimestampUse> {
    const nowMs = this.nowMs()
    return this.reads.splice(0).map(({ ts, usedAtMs }) => ({ ts, ageMs: Math.floor(nowMs - usedAtMs) }))
  }

  /** The owner runs this at intervals. It forgets dead guests, and ends the transactions of a killed owner. */
  readonly check: Effect.Effect<void> = Effect.suspend(() => {
    for (const id of this.absent.keys()) {
      if (isAlive(this.directory, id)) continue
      this.absent.delete(id)
      this.writes.remove(id)
    }
    if (!this.wasOwnerKilled || this.absent.size > 0 || this.unclaimed.size === 0) return Effect.void
    const { unclaimed } = this
    this.unclaimed = new Set()
    return endTransactions(this.parts.at(-1)!, unclaimed)
  })
}
