/**
 * The guests of a directory that are alive, whether or not they have connected to this owner. Until all of them have registered
 * and reported what they have in flight, GC deletes no old version, and the owner ends no transaction.
 */

import type { KvError } from "@reefkv/network-client/internal"
import type { pdpb } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import type { HostedPart } from "../../host/Host.ts"
import { recoveryMs } from "../../host/Outages.ts"
import { guestIds, isGuestId, writeLogPath } from "../protocol/files.ts"
import { isAlive } from "../protocol/guestLock.ts"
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
  /** Transactions that had locks at the takeover, and that no guest has named. */
  private unclaimed = new Set<bigint>()
  private wasOwnerKilled = false

  /** The caller has the lock of the directory. Throws if its files cannot be read. */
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

  /** Guests that were awaited for too long do not count. */
  get areAllRegistered(): boolean {
    const nowMs = this.nowMs()
    return [...this.absent.values()].every((sinceMs) => nowMs - sinceMs > awaitGuestMsMax)
  }

  get holdsVersions(): boolean {
    return !this.areAllRegistered || this.nowMs() < this.holdsUntilMs
  }

  /** Call it before the store serves. `isTakeover`: a process that used the last owner lives on. */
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

  /** The guest may still be alive, and then it will connect again. */
  onDisconnected(id: string): void {
    if (isAlive(this.directory, id)) this.absent.set(id, this.nowMs())
    else this.writes.remove(id)
  }

  /** What the guests had read from the last owner, for the next report to the scheduler. */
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
