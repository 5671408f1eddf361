/**
 * One attempt to start a cluster beside its archive: the automatic restore, the check of checkStart.ts, and the writer's
 * first log object. The caller keeps clients out until an attempt has succeeded.
 *
 * Invariant: if the archive answers, a cluster serves only after it has created the next log object, or after the check
 * has admitted it although its writer fails. Only one database can create that object.
 */
import type { KvError } from "@reefkv/client"
import type { BackupReport } from "@reefkv/wire"
import { Clock, Effect, Exit, Option, Scope } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { readRestoreMark } from "../endpoint/restoreMark.ts"
import { readTimeline } from "../log/Timeline.ts"
import { isNew } from "../replay/restoreIfEmpty.ts"
import { toBackupError } from "../replay/Source.ts"
import { onlyClaims, readMarks } from "../writer/marks.ts"
import { recordServing } from "../writer/servedMark.ts"
import { checkStart, startWaitMsMax } from "./checkStart.ts"
import type { KeptBackup } from "./keepBackup.ts"
import { isUnused } from "./newDatabase.ts"

export interface ClusterStartOptions {
  readonly archive: Archive
  readonly connect: Effect.Effect<BackupEndpoint, BackupError | KvError, Scope.Scope>
  /** Connects with `assumesRaw`, which needs no region. */
  readonly connectAsRaw?: ClusterStartOptions["connect"]
  /** The automatic restore, if the cluster may still need one. */
  readonly restore?: ((endpoint: BackupEndpoint) => Effect.Effect<void, BackupError | KvError>) | undefined
  readonly startWriter: Effect.Effect<KeptBackup, never, Scope.Scope>
  /**
   * True if the cluster has never had a backup. The conversion of an embedded database may then have just waited for
   * the archive, and the start must not wait again.
   */
  readonly isFirstStart?: boolean
  /** See `checkStart`. */
  readonly reports: ReadonlyArray<BackupReport>
  /** True if the cluster has never served, or was refused. An outage of the archive must not end a refusal. */
  readonly isWithheld: boolean
}

const joinCheckMs = 50

const unfinished = (from: string) =>
  new BackupError({
    code: "half-restored",
    message: `its restore from ${from} is not finished. It serves when \`reefkv ctl restore\` has finished that restore`
  })

/** Makes an unused cluster new again, after it has lost the race for an empty archive. */
const dropLostClaims = Effect.fnUntraced(function* (endpoint: BackupEndpoint, archive: Archive) {
  const claims = (yield* onlyClaims(endpoint)) ?? []
  const timeline = claims.length === 0 ? undefined : yield* Effect.mapError(readTimeline(archive), toBackupError)
  if (timeline !== undefined && !(yield* readMarks(endpoint)).knows(timeline.last.log))
    yield* endpoint.records.update({ remove: claims })
})

/**
 * With API version V1, `connect` reads every region, and refuses a mixture of raw and transactional keys. Neither may
 * keep a cluster from serving, so it is used only if a restore may follow.
 */
const connectForCheck = Effect.fnUntraced(function* ({ connect, connectAsRaw = connect }: ClusterStartOptions) {
  const asRaw = yield* connectAsRaw
  if (asRaw.data.form.apiVersion !== "V1") return asRaw
  if ((yield* readRestoreMark(asRaw)) !== undefined) return yield* connect
  if ((yield* onlyClaims(asRaw)) === undefined) return asRaw
  return yield* Effect.catchTag(connect, "BackupError", () => Effect.succeed(asRaw))
})

const attempt = Effect.fnUntraced(function* (options: ClusterStartOptions, writerScope: Scope.Scope) {
  const { archive, isWithheld, reports, restore } = options
  const endpoint = yield* connectForCheck(options)
  if (yield* isUnused(endpoint)) yield* dropLostClaims(endpoint, archive)
  const mark = yield* readRestoreMark(endpoint)
  if (restore !== undefined && (mark === undefined ? yield* isNew(endpoint) : mark.isAutomatic === true)) {
    yield* restore(endpoint)
  }
  // The check lets a half-restored database pass. Read the mark before and after it, because `ctl restore` may be running.
  const refuseUnfinished = Effect.flatMap(readRestoreMark(endpoint), (found) =>
    found !== undefined && isWithheld ? Effect.fail(unfinished(found.from)) : Effect.void
  )
  const check = (needsAnswer: boolean) =>
    refuseUnfinished.pipe(
      Effect.andThen(checkStart(endpoint, archive, reports, { needsAnswer })),
      Effect.tap(refuseUnfinished)
    )
  const hasNothing = yield* isUnused(endpoint)
  const beganNanos = yield* Clock.monotonicTimeNanos
  const inRestOfWait = <A, E>(work: Effect.Effect<A, E>) =>
    Effect.flatMap(Clock.monotonicTimeNanos, (nowNanos) =>
      Effect.timeoutOption(work, Math.max(0, startWaitMsMax - Number(nowNanos - beganNanos) / 1e6))
    )
  const start = yield* check(isWithheld || hasNothing)
  // Record this before the writer starts, because the writer removes the record when it continues the archive.
  if (start === "unconfirmed" && !hasNothing) yield* recordServing(endpoint, archive)

  const kept = yield* Scope.provide(options.startWriter, writerScope)
  if (options.isFirstStart === true && start === "unconfirmed" && !hasNothing) return kept
  const isFirst = yield* hasNothing ? Effect.asSome(kept.awaitFirstObject) : inRestOfWait(kept.awaitFirstObject)
  if (Option.contains(isFirst, true) || (start === "unconfirmed" && !hasNothing)) return kept
  // The writer has failed. Either another database has created the object, or the archive does not take uploads.
  if (!hasNothing) yield* inRestOfWait(check(false))
  yield* inRestOfWait(Effect.repeat(Effect.sleep(joinCheckMs), { while: () => kept.newestNumber() === undefined }))
  if (kept.newestNumber() !== undefined) return kept
  if (hasNothing) yield* check(true)
  yield* recordServing(endpoint, archive)
  return kept
}, Effect.scoped)

/** Returns the writer, which runs until the scope closes, once the cluster may serve. A failure leaves no writer behind. */
export const startCluster = Effect.fnUntraced(function* (options: ClusterStartOptions) {
  const writerScope = yield* Scope.fork(yield* Effect.scope)
  return yield* Effect.onError(attempt(options, writerScope), () => Scope.close(writerScope, Exit.void))
})
