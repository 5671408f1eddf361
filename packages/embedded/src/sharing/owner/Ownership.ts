/**
 * The owner's side of a directory that several processes share. It keeps the calls of the other processes (guests) from
 * failing during a change of owner, or while the owner's event loop is blocked.
 */
import { rmSync } from "node:fs"
import type { KvError } from "@reefkv/client"
import type { pdpb } from "@reefkv/wire"
import { Effect, Latch, Scope } from "effect"
import { cannotOpen } from "../../directory/fileErrors.ts"
import { guestIds, writeLogPath } from "../../directory/guestFiles.ts"
import type { HostedPart, Sharing } from "../../host/Host.ts"
import { Outages } from "../../host/Outages.ts"
import type { DirectoryOptions } from "../protocol/SharedDirectory.ts"
import { acceptGuests } from "./acceptGuests.ts"
import type { GuestServer } from "./GuestServer.ts"
import { RememberedHistory } from "./RememberedHistory.ts"

const checkEveryMs = 100

export class Ownership implements Sharing {
  /** The server for guests. Undefined until the first guest appears. */
  guests: GuestServer | undefined
  /** Opens when a guest with the option `backup` needs the directory, because this thread lacks that option. */
  readonly wanted = Latch.makeUnsafe()
  /** True if the store closes to yield the directory to such a guest. */
  isYielding = false
  /** The number of this thread's requests that the scheduler has not answered. */
  schedulerCalls = 0
  /** The store's last report of the read timestamps that hold back GC. */
  reads: { readonly uses: ReadonlyArray<pdpb.TimestampUse>; readonly atMs: number } = { uses: [], atMs: 0 }
  private readonly options: DirectoryOptions
  private readonly wasGuest: boolean
  private readonly nowMs: () => number
  private readonly outages: Outages
  private history: RememberedHistory | undefined
  /** True from the time the directory is locked until the lock files of the guests have been tested. */
  private mayHaveGuests = false

  constructor(options: DirectoryOptions, wasGuest: boolean, nowMs: () => number) {
    this.options = options
    this.wasGuest = wasGuest
    this.nowMs = nowMs
    this.outages = new Outages(nowMs)
  }

  readonly onLocked: Sharing["onLocked"] = Effect.suspend(() =>
    this.reading(() => {
      const { directory, givenHistoryMs } = this.options
      this.mayHaveGuests = this.wasGuest || guestIds(directory).length > 0
      // Without guests, delete any leftover write log, which contains user values. It remains if the last guest closed
      // while there was no owner.
      if (!this.mayHaveGuests) rmSync(writeLogPath(directory), { force: true })
      this.history = new RememberedHistory(directory, this.nowMs())
      if (!this.wasGuest && givenHistoryMs() !== undefined) this.history.onGiven()
    })
  )

  /** Finishes what the last owner has left, and then accepts guests until the scope closes. */
  start(parts: ReadonlyArray<HostedPart>): Effect.Effect<void, KvError, Scope.Scope> {
    return Effect.gen({ self: this }, function* () {
      const { directory } = this.options
      // This scope is closed after the fibers below have ended.
      const scope = yield* Scope.fork(yield* Effect.scope)
      const hasGuests = Latch.makeUnsafe()
      const guests = Effect.gen({ self: this }, function* () {
        if (this.guests !== undefined) return this.guests
        this.options.gate.mayHaveOtherWrites = true
        const { GuestList, makeGuestServer } = yield* Effect.promise(() => import("./GuestServer.ts"))
        const list = yield* this.reading(() => new GuestList(directory, parts, this.nowMs))
        const isTakeover = this.mayHaveGuests && (this.wasGuest || list.isAwaiting)
        yield* list.recover(isTakeover)
        this.outages.start()
        if (isTakeover) this.outages.onTakeover()
        this.guests = yield* makeGuestServer(directory, parts, list, this)
        hasGuests.openUnsafe()
        return this.guests
      }).pipe(Scope.provide(scope))
      if (this.mayHaveGuests) yield* guests
      this.mayHaveGuests = false
      yield* acceptGuests(directory, guests)
      const check = Effect.suspend(() => {
        this.outages.check()
        return this.guests?.list.check ?? Effect.void
      })
      const checks = Effect.forever(Effect.andThen(Effect.sleep(checkEveryMs), check))
      yield* Effect.forkScoped(Effect.andThen(hasGuests.await, checks))
    })
  }

  /** The longest time that a process wants old versions to be kept. */
  historyMs(): number {
    return Math.max(this.options.historyMs(), this.guests?.historyMs() ?? 0, this.rememberedMs())
  }

  /**
   * Updates the remembered history after a process's `historyMs` has changed. `isOpening` is true if that process has
   * just opened the directory with the option.
   */
  onHistory(isOpening: boolean): void {
    if (isOpening) this.history?.onGiven()
    this.rememberedMs()
  }

  onBackupWanted(): void {
    if (!this.options.hasBackup()) this.wanted.openUnsafe()
  }

  /** Runs a request of this thread to the scheduler, and counts it in `schedulerCalls`. */
  counted<A, E>(request: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.acquireUseRelease(
      Effect.sync(() => this.schedulerCalls++),
      () => request,
      () => Effect.sync(() => this.schedulerCalls--)
    )
  }

  onReads(uses: ReadonlyArray<pdpb.TimestampUse>): void {
    this.reads = { uses, atMs: this.nowMs() }
  }

  holdsVersions(): boolean {
    return this.mayHaveGuests || this.guests?.list.holdsVersions === true
  }

  takeReads(): ReturnType<Sharing["takeReads"]> {
    return this.guests?.list.takeReads() ?? []
  }

  outageMs(): number {
    return this.guests === undefined ? 0 : this.outages.check()
  }

  private rememberedMs(): number {
    const givenMs = Math.max(this.options.givenHistoryMs() ?? 0, this.guests?.givenHistoryMs() ?? 0)
    const areAllRegistered = !this.mayHaveGuests && this.guests?.list.areAllRegistered !== false
    return this.history?.update(givenMs, areAllRegistered, this.nowMs()) ?? 0
  }

  private reading<A>(read: () => A): Effect.Effect<A, KvError> {
    return Effect.try({ try: read, catch: (cause) => cannotOpen(this.options.directory, String(cause), cause) })
  }
}
