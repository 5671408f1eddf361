/**
 * Tracks and reports the damage of an embedded store. There is no other replica, so calls that need damaged data fail
 * at once with the reason. Otherwise the client would retry until its timeout.
 */

import { KvError, type KvErrorCode } from "@reefkv/client"
import type { FileCheck, StoreEvent } from "@reefkv/core"
import {
  adviceForEngine,
  asOnlyCopy,
  type EngineError,
  type EngineService,
  rejoinAdvice,
  verifyRows,
  withFinalAdvice,
  withOnlyCopyAdvice
} from "@reefkv/engine"
import type { RegionId } from "@reefkv/wire"
import { DATA_DAMAGED } from "@reefkv/wire"
import { Effect, Fiber, type Scope } from "effect"
import { checksToClearNote, deleteDamageNote, writeDamageNote } from "../directory/damageNote.ts"

/** Returns the message of an engine's error, with advice that fits a store without other replicas. */
export const embeddedMessage = (error: { readonly message: string }, engineKind: string): string =>
  adviceForEngine(asOnlyCopy(withFinalAdvice(error.message, error, rejoinAdvice)), engineKind)

export const codeOfEngine = ({ reason }: EngineError): KvErrorCode | undefined =>
  reason === "corrupt" ? "damaged" : reason === "locked" ? "in-use" : undefined

/**
 * `open` waits at most this long for the check of an old damage note, so that even a short-lived program can clear the
 * note.
 */
const oldNoteWaitMs = 1_000

export class Damage {
  private readonly regions = new Map<RegionId, string>()
  private stopped: KvError | undefined
  private waiting: KvError | undefined
  isClosing = false
  private hasReported = false
  private readonly onDamage: (message: string) => void
  private readonly directory: string | undefined
  private readonly engineKind: string | undefined

  constructor(onDamage: (message: string) => void, directory?: string, engineKind?: string) {
    this.engineKind = engineKind
    this.onDamage = onDamage
    this.directory = directory
  }

  onPeer({ isServing, message, regionId }: Extract<StoreEvent, { type: "PeerDamaged" }>): void {
    const reason = isServing ? message : withOnlyCopyAdvice(message, this.engineKind)
    if (!isServing) this.regions.set(regionId, reason)
    this.report(DATA_DAMAGED + reason, { isDamage: true })
  }

  /** Reports damage to the scheduler's records. The store keeps serving, because these records contain no user data. */
  onSchedulerRecords({ message }: EngineError): void {
    this.report(`${DATA_DAMAGED}in the scheduler's records, ${withOnlyCopyAdvice(message, this.engineKind)}`, {
      isDamage: true
    })
  }

  /**
   * Deletes the damage note that an earlier run wrote for a failed read, if the data is readable now. For that,
   * `engines` must match their digests, and `isStoreReadable` must pass the checks that the note requires. The note of
   * proven corruption is never deleted.
   */
  checkOldNote(
    engines: ReadonlyArray<Pick<EngineService, "digests">>,
    isStoreReadable: (checks: ReadonlyArray<FileCheck>) => Effect.Effect<boolean, EngineError> = () =>
      Effect.succeed(true)
  ): Effect.Effect<void, never, Scope.Scope> {
    const { directory } = this
    if (directory === undefined) return Effect.void
    const check = Effect.gen({ self: this }, function* () {
      const checks = yield* Effect.try(() => checksToClearNote(directory))
      if (checks === undefined) return
      for (const engine of engines) if ((yield* verifyRows(engine)).length > 0) return
      // If the check fails, keep the note. The store reports the failure itself.
      if (!(yield* Effect.orElseSucceed(isStoreReadable(checks), () => false))) return
      if (!this.hasReported) yield* Effect.try(() => deleteDamageNote(directory))
    })
    const logged = Effect.catch(check, (error) => Effect.logWarning("an old report of damage may remain", error))
    return Effect.flatMap(Effect.forkScoped(logged, { startImmediately: true }), (fiber) =>
      Effect.asVoid(Effect.timeoutOption(Fiber.await(fiber), oldNoteWaitMs))
    )
  }

  private report(message: string, { isDamage }: { readonly isDamage: boolean }): void {
    this.hasReported = true
    let unsaved = ""
    try {
      if (isDamage && this.directory !== undefined) writeDamageNote(this.directory, message)
    } catch (cause) {
      unsaved = `. \`ctl status\` will not show this: ${String(cause)}`
    }
    this.onDamage(message + unsaved)
  }

  /** The store has stopped, because the file cannot be trusted or written any more. */
  onStopped(message: string, code?: KvErrorCode): void {
    if (this.stopped !== undefined) return
    this.stopped = new KvError({ reason: "refused", code, message: `the store has stopped: ${message}` })
    this.report(this.stopped.message, { isDamage: code === "damaged" })
  }

  /** The store waits for disk space, or has stopped waiting. New calls get the reason meanwhile. */
  readonly onWriteWait = (error: EngineError | undefined): boolean => {
    const message = `the store waits until it can write: ${error?.message}`
    this.waiting = error && new KvError({ reason: "unavailable", message })
    return !this.isClosing
  }

  ofStore(): KvError | undefined {
    return this.stopped ?? this.waiting
  }

  ofRegion(regionId: RegionId): KvError | undefined {
    const reason = this.regions.get(regionId)
    return reason === undefined
      ? undefined
      : new KvError({ reason: "refused", code: "damaged", message: DATA_DAMAGED + reason })
  }

  /** Returns the reason for the damage if all regions are unusable, otherwise undefined. */
  ofAll(regionCount: number): string | undefined {
    const [reason] = this.regions.values()
    return this.regions.size === regionCount ? reason : undefined
  }
}
