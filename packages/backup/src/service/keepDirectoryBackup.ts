/**
 * The backup of an embedded database, in one of the processes that have opened it with the option. The directory's owner runs the
 * writer and saves its reports. A guest reads them, and starts the writer when it becomes the owner.
 */
import { type BackupReport, backupAsOf } from "@reefkv/wire/internal/backupReport"
import { Clock, Effect, Scope, Semaphore } from "effect"
import { flushMsMax, type KeepOptions, type KeptBackup, keepBackup } from "./keepBackup.ts"
import { ReportSaver } from "./ReportSaver.ts"
import { readReports, requestFlush, takeFlushRequests, writeReport } from "./reportFiles.ts"
import { writerKeyOf, writersOfThread } from "./writersOfThread.ts"

const checkEveryMs = 250
const closeCheckMs = 20
/** An owner with the option reports within this time. If the report still says "closed", the owner lacks the option. */
const ownerStartMs = 5_000

export interface DirectoryBackupOptions
  extends Pick<KeepOptions<never>, "archive" | "connect" | "keepMs" | "onNotice"> {
  /** Undefined for a database in memory. */
  readonly directory: string | undefined
  readonly isOwner: () => boolean
  /** Called several times a second. */
  readonly onReport: (report: BackupReport) => void
  /** The files of the reports cannot be used. It is called once for each cause. */
  readonly onFailure: (error: unknown) => void
}

export interface DirectoryBackup {
  report(): BackupReport
  /** The same, but soon after the start it waits until the writer has accepted or refused the archive. */
  readonly settledReport: Effect.Effect<BackupReport>
  /** Call it before the scope closes. It waits until the archive has all commits, or returns the reason why it has not. */
  readonly finish: Effect.Effect<string | undefined>
}

export const keepDirectoryBackup = Effect.fnUntraced(function* (
  options: DirectoryBackupOptions
): Effect.fn.Return<DirectoryBackup, never, Scope.Scope> {
  const { archive, directory } = options
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const writer = `process ${process.pid}`
  const saver = new ReportSaver(directory)
  let kept: KeptBackup | undefined
  /** What `finish` has found. */
  let end: Partial<BackupReport> = { problem: "the database was closed" }
  const openedMs = nowMs()
  let unattendedSinceMs = openedMs
  /** The archive of an owner whose option differs from this one. */
  let otherArchive: string | undefined
  let lastFailure = ""
  const withFiles = <A>(use: () => A): A | undefined => {
    try {
      return use()
    } catch (error) {
      if (String(error) !== lastFailure) options.onFailure(error)
      lastFailure = String(error)
      return undefined
    }
  }
  const place = directory && writerKeyOf(directory)
  const writerScope = yield* Scope.fork(yield* Effect.scope)

  const start = Effect.gen(function* () {
    if (place !== undefined) writersOfThread.add(place)
    // It runs after the writer has stopped.
    yield* Effect.addFinalizer(() => Effect.sync(() => place !== undefined && writersOfThread.delete(place)))
    const started = yield* keepBackup({ ...options, source: "option", writer })
    yield* Effect.addFinalizer(() =>
      Effect.sync(() =>
        withFiles(() => saver.save({ ...started.report(), state: "stopped", ...end }, { isUrgent: true }))
      )
    )
    if (directory !== undefined)
      yield* Effect.forkScoped(Effect.forever(Effect.delay(answerGuests(directory, started), checkEveryMs)))
    kept = started
  }).pipe(Scope.provide(writerScope), Effect.provideService(Clock.Clock, clock), Effect.uninterruptible)
  const oneAtATime = Semaphore.makeUnsafe(1)
  const startIfOwner = oneAtATime.withPermit(
    Effect.suspend(() => {
      const isTaken = kept !== undefined || (place !== undefined && writersOfThread.has(place))
      return !isTaken && options.isOwner() ? start : Effect.void
    })
  )

  const answerGuests = Effect.fnUntraced(function* (shared: string, own: KeptBackup) {
    const answer = withFiles(() => takeFlushRequests(shared))
    if (answer === undefined || (yield* own.flush) !== undefined) return
    withFiles(() => saver.save(own.report(), { isUrgent: true }))
    withFiles(answer)
  })

  const guestReport = (shared: string): BackupReport => {
    otherArchive = undefined
    const saved = withFiles(() => readReports(shared))?.find(({ source }) => source === "option")
    if (saved !== undefined && saved.is_complete !== true) {
      unattendedSinceMs = nowMs()
      const current = backupAsOf(saved, nowMs())
      if (current.to === archive.name || current.state === "stopped") return current
      otherArchive = current.to
      const problem = `${current.writer} owns the directory, and writes its backup to ${current.to}`
      const nothing = { restorable: [], lag_ms: nowMs() - openedMs }
      return { ...current, ...nothing, to: archive.name, state: "stopped", problem }
    }
    const known = {
      to: archive.name,
      source: "option",
      writer,
      restorable: saved?.restorable ?? [],
      lag_ms: 0
    } as const
    if (nowMs() - unattendedSinceMs < ownerStartMs) return { ...known, state: "starting", reported_ms: nowMs() }
    const problem = "the process that owns the directory has opened it without the option backup"
    const stopped: BackupReport = { ...known, state: "stopped", problem, reported_ms: unattendedSinceMs }
    // The owner may be a tool or an earlier release, which does not say so itself.
    withFiles(() => writeReport(shared, stopped))
    return backupAsOf(stopped, nowMs())
  }
  const report = (): BackupReport =>
    kept === undefined ? guestReport(directory ?? "") : saver.continued(kept.report())

  const check = Effect.map(startIfOwner, () => {
    const own = kept
    if (own !== undefined) withFiles(() => saver.save(own.report()))
    const now = report()
    // Between two owners the report is that of the last one.
    const isKnown = own !== undefined || now.state !== "stopped" || otherArchive !== undefined
    if (isKnown || nowMs() - openedMs >= ownerStartMs) options.onReport(now)
  })
  yield* check
  yield* Effect.forkScoped(Effect.forever(Effect.delay(check, checkEveryMs)))

  /** Returns early if this process becomes the owner. */
  const askOwner = Effect.fnUntraced(function* (shared: string) {
    const request = withFiles(() => requestFlush(shared))
    if (request === undefined) return "the owner of the directory cannot be asked to send them"
    yield* Effect.addFinalizer(() => Effect.sync(() => withFiles(request.cancel)))
    for (let waitedMs = 0; kept === undefined && !request.isDone(); waitedMs += closeCheckMs) {
      const { problem, state } = report()
      if (waitedMs >= (state === "stopped" ? ownerStartMs : flushMsMax))
        return problem ?? "the owner of the directory has not sent them in time"
      yield* Effect.delay(startIfOwner, closeCheckMs)
    }
    // The owner has sent the changes to its own archive.
    const { problem } = report()
    return otherArchive === undefined ? undefined : problem
  }, Effect.scoped)

  const finish = Effect.gen(function* () {
    yield* startIfOwner
    const ofOwner = kept === undefined && directory !== undefined ? yield* askOwner(directory) : undefined
    if (kept === undefined) return ofOwner
    const why = yield* kept.flush
    end =
      why === undefined
        ? { is_complete: true, lag_ms: 0 }
        : { problem: `the database was closed before all changes were sent: ${why}` }
    const own = kept
    // A program that ends without `close` never closes the scope.
    withFiles(() => saver.save({ ...own.report(), state: "stopped", ...end }, { isUrgent: true }))
    return why
  })
  const settledReport = Effect.gen(function* () {
    for (let waitedMs = 0; ; waitedMs += closeCheckMs) {
      const now = report()
      if (now.state !== "starting" || Math.max(waitedMs, nowMs() - openedMs) > ownerStartMs) return now
      yield* Effect.sleep(closeCheckMs)
    }
  })
  return { report, settledReport, finish }
})
