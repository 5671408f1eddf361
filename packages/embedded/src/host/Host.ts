/**
 * A whole store in this process: scheduler, raft log, engine and storage commands. It has one replica, but runs the code of a real
 * cluster, so regions split and merge here too.
 *
 *    start: checks ─▶ engines ─▶ scheduler ─▶ router and store (bootstraps a cluster, or opens the existing one) ─▶ commands
 *    close: commands ─▶ store ─▶ scheduler ─▶ engines
 */

import { join } from "node:path"
import { vanishedAdvice } from "@reefkv/base"
import { KvError } from "@reefkv/client"
import {
  isWhollyReadable,
  SchedulerClient,
  StoreEvents,
  type StoreStartError,
  TransportError,
  type TransportService,
  WriteWait
} from "@reefkv/core"
import { Engine, EngineError, type EngineFactory, type EngineKind, Idleness, RaftLog } from "@reefkv/engine"
import {
  IsVolatile,
  MachineTime,
  makeEmbeddedTime,
  makeSingleStoreScheduler,
  type SchedulerError,
  type SingleStoreScheduler,
  watchRecords
} from "@reefkv/scheduler"
import { assembleStore, ClientOutage, type Storage } from "@reefkv/storage"
import type { BackupAnswer, BackupRequest } from "@reefkv/wire"
import { metapb, pdpb, type StoreId } from "@reefkv/wire"
import { Clock, Context, Effect, Layer, type Scope } from "effect"
import { admit, type EmbeddedVersion } from "../directory/admit.ts"
import { type EngineLayers, engineLayers, makeParts, PARTS } from "../directory/engines.ts"
import { cannotOpen } from "../directory/fileErrors.ts"
import { isOutdated } from "../directory/isOutdated.ts"
import { noticeDeletion } from "../directory/noticeDeletion.ts"
import type { UpgradeProgress } from "../directory/upgradeProgress.ts"
import { load } from "../engines/builtIn.ts"
import { codeOfEngine, Damage, embeddedMessage } from "../inProcess/Damage.ts"
import { makeInProcessPd } from "../inProcess/InProcessPd.ts"
import { type InProcessStores, makeInProcessStores } from "../inProcess/InProcessStores.ts"
import type { StorePart } from "../inProcess/StorePart.ts"
import { makeIdleness } from "../time/idleness.ts"
import { machineTime } from "../time/machineTime.ts"
import { makeMovedClock } from "../time/movedClock.ts"
import { divertWarnings } from "./divertWarnings.ts"
import { trackHandoverRecord } from "./handoverRecord.ts"
import { withLongerLocks } from "./Outages.ts"
import { embeddedStoreConfig } from "./regionSizes.ts"
import { SmallRegions } from "./SmallRegions.ts"
import { voidCompleteRecord } from "./voidCompleteRecord.ts"
import type { WriteGate } from "./WriteGate.ts"

export interface HostOptions {
  readonly engine: EngineKind | EngineFactory
  readonly directory: string | undefined
  /** Returns how long old versions must be kept: the longest time that any user of the store wants. */
  readonly historyMs: () => number
  readonly onDamage: (message: string) => void
  readonly onClockWarning: (message: string) => void
  /** Takes a warning of the store. If it returns false, the warning is logged. */
  readonly takeWarning?: (message: string) => boolean
  /** Called for the steps of an upgrade that are worth showing. By default they are logged. */
  readonly onUpgrade?: ((progress: UpgradeProgress) => void) | undefined
  /** A tool fails for a directory that needs an upgrade. */
  readonly isTool?: boolean | undefined
  readonly gate: WriteGate
  readonly sharing?: Sharing
}

/** What a store needs to know of the other processes that have its directory open. */
export interface Sharing {
  /** Runs when the directory is locked, before the store starts. */
  readonly onLocked: Effect.Effect<void, KvError>
  /** True while no old version may be deleted, because it is not known yet which versions the other processes need. */
  holdsVersions(): boolean
  /** Returns the read timestamps that the other processes used under the previous owner. Each is returned only once. */
  takeReads(): ReadonlyArray<pdpb.TimestampUse>
  /** Called with the read timestamps that hold back GC, whenever the store reports them. */
  onReads(uses: ReadonlyArray<pdpb.TimestampUse>): void
  /**
   * The length of a recent outage in which the other processes could not send transaction heartbeats, or 0
   * (Outages.ts).
   */
  outageMs(): number
}

/**
 * A timestamp that sees all commits, and was obtained without a write to the disk. Its physical time can be long before
 * the current time `nowMs`.
 */
export interface PeekedTime {
  readonly timestamp: bigint
  readonly nowMs: number
}

/**
 * Holds the request handler of the store's backup writer. Several `open` calls in one thread can share the ownership of
 * a store, and the call that fills this slot runs the writer.
 */
export interface BackupSlot {
  answer: ((request: BackupRequest) => Effect.Effect<BackupAnswer | "no-writer">) | undefined
  hasHadWriter: boolean
  /** Called when the store has stopped, and `limitMs` is final. */
  onStopped: (() => void) | undefined
  /** See `Tso.startLimitMs`. */
  readonly startLimitMs: number
  /** See `Tso.limitMs`. */
  readonly limitMs: () => number
}

export interface HostedPart extends StorePart {
  readonly stores: InProcessStores
  readonly backupSlot: BackupSlot
  readonly storeId: StoreId
  /** See `Tso.startLimitMs`. */
  readonly startLimitMs: number
  /** The storage and the stores that serve other processes. */
  readonly storage: Storage
  readonly guestStores: StorePart["stores"]
  /** The same part, with writes that bypass the write gate. */
  readonly ungated: StorePart
  /** Moves the time of timestamps and TTLs ahead. */
  readonly advanceClock: (ms: number) => void
  readonly peekTime: () => PeekedTime | undefined
}

/** A closing store continues overdue cleanup work for at most this long. */
const cleanAtCloseMs = 30
const checkClockEveryMs = 1_000
/** While garbage collection is paused for other processes, the store checks at this interval whether it may resume. */
const heldReportMs = 1_000

/** An embedded store has no other stores to send to. */
const noTransport: TransportService = {
  send: () => {},
  sendSnapshot: () =>
    Effect.fail(new TransportError({ reason: "unreachable", message: "an embedded store has no other stores" }))
}

/**
 * Opens the store. Returns one part, or two for a directory of API version V1TTL: one for raw keys and one for
 * transactions.
 */
export const openHost = (options: HostOptions): Effect.Effect<ReadonlyArray<HostedPart>, KvError, Scope.Scope> =>
  Effect.clockWith((clock) =>
    openParts(options).pipe(
      Effect.provideService(Idleness, makeIdleness(clock)),
      divertWarnings(options.takeWarning),
      Effect.mapError((error) => openError(error, options))
    )
  )

/**
 * Opens the parts of a directory. A store of API version V1TTL has no transactions, and cannot be converted to V2,
 * which lacks its column families. So it keeps the raw keys, and a second store in the folder `transactions` has the
 * transactional keys. Users notice no difference, because V2 also keeps the two kinds of keys apart.
 */
const openParts = Effect.fnUntraced(function* (options: HostOptions) {
  const { directory, engine } = options
  const engines = yield* engineLayers(engine, directory)
  const apiVersion = yield* admit(engines, directory)
  if (directory !== undefined) {
    yield* upgradeIfOutdated(directory, options)
    yield* makeParts(directory, false)
  }
  const schedulers: Array<SingleStoreScheduler> = []
  if (apiVersion === "V2" || directory === undefined) return [yield* start(engines, "V2", options, schedulers)]
  const second = { ...options, directory: join(directory, "transactions") }
  const secondEngines = yield* engineLayers(engine, second.directory)
  yield* admit(secondEngines, second.directory)
  yield* makeParts(second.directory, true)
  return [yield* start(engines, "V1TTL", options, schedulers), yield* start(secondEngines, "V2", second, schedulers)]
})

const upgradeIfOutdated = Effect.fnUntraced(function* (directory: string, { isTool, onUpgrade }: HostOptions) {
  const folders = ["", "transactions"].flatMap((inner) => PARTS.map((part) => join(directory, inner, part)))
  if (!folders.some(isOutdated)) return
  const { upgradeDirectory } = yield* load(() => import("../directory/upgrade.ts"))
  const onProgress = (progress: UpgradeProgress) => {
    if (!progress.isDue) return Effect.void
    return onUpgrade === undefined ? Effect.logInfo(progress.message) : Effect.sync(() => onUpgrade(progress))
  }
  yield* upgradeDirectory(directory, { isTool, onProgress })
})

const kindOf = (engine: HostOptions["engine"]): string => (typeof engine === "string" ? engine : engine.kind)

/** Starts a part, and adds its scheduler to `schedulers`, which all parts of the directory share. */
const start = Effect.fnUntraced(function* (
  engines: EngineLayers,
  apiVersion: EmbeddedVersion,
  options: HostOptions,
  schedulers: Array<SingleStoreScheduler>
): Effect.fn.Return<HostedPart, EngineError | SchedulerError | StoreStartError | KvError, Scope.Scope> {
  const storeEngines = yield* Layer.build(engines.store)
  const engine = Context.get(storeEngines, Engine)
  // Sharing concerns only the part with the transactions, because only that part has versions and locks.
  const sharing = apiVersion === "V2" ? options.sharing : undefined
  if (sharing !== undefined) yield* sharing.onLocked
  const clock = makeMovedClock(yield* Clock.Clock)
  const schedulerEngine = yield* Layer.build(engines.scheduler)
  const scheduler = yield* makeSingleStoreScheduler.pipe(
    Effect.provideService(Clock.Clock, clock),
    Effect.provideContext(schedulerEngine),
    Effect.provideService(IsVolatile, options.directory === undefined),
    Effect.provideService(MachineTime, yield* machineTime(options.onClockWarning))
  )
  const { limitMs, startLimitMs } = scheduler.time
  const backupSlot: BackupSlot = { answer: undefined, hasHadWriter: false, onStopped: undefined, limitMs, startLimitMs }
  yield* Effect.addFinalizer(() => Effect.map(scheduler.time.close, () => backupSlot.onStopped?.()))
  schedulers.push(scheduler)
  // The last part has the fence of a restore, also for the raw keys of the first part.
  const backupRecord = (name: string) =>
    Effect.map(
      (schedulers.at(-1) ?? scheduler).updateBackupState(
        pdpb.UpdateBackupStateRequest.create({ listPrefixes: [name] })
      ),
      ({ records }) => records.find((record) => record.name === name)?.text
    )
  const reportResolved: ReturnType<typeof scheduler.collecting> = (storeId, ts, report) => {
    sharing?.onReads(report.uses)
    const all = { ...report, uses: [...report.uses, ...(sharing?.takeReads() ?? [])] }
    if (sharing?.holdsVersions() !== true) return scheduler.collecting(options.historyMs)(storeId, ts, all)
    const held = scheduler.collecting(() => Number.POSITIVE_INFINITY)(storeId, ts, all)
    return Effect.map(held, (orders) => orders && { ...orders, intervalMs: heldReportMs })
  }
  const engineKind = kindOf(options.engine)
  const damage = new Damage(options.onDamage, options.directory, engineKind)
  const config = embeddedStoreConfig()
  const { router, storage, store } = yield* assembleStore({
    config,
    meta: metapb.Store.create({ address: "in-process:0", version: "8.5.0", engine: engineKind }),
    apiVersion,
    time: makeEmbeddedTime(engine, scheduler.time.nowMs, !(yield* Effect.orDie(scheduler.client.isBootstrapped))),
    storage: {
      cleanAtCloseMs: options.directory === undefined ? 0 : cleanAtCloseMs,
      startLimitMs: scheduler.time.startLimitMs,
      trustsTimestamps: true
    },
    // The directory's upgrade has shut release 0.14 out, and the store has no other replica.
    hasWideValues: () => true,
    timestampNow: scheduler.timestampUnsafe,
    lastTimestamp: scheduler.prewriteTimestamp,
    transport: Effect.succeed(noTransport)
  }).pipe(
    Effect.provideContext(storeEngines),
    // A custom engine may refuse all writes after its first failure.
    Effect.provideService(WriteWait, ["sqlite", "rocksdb"].includes(engineKind) ? damage.onWriteWait : undefined),
    Effect.provideService(ClientOutage, () => sharing?.outageMs() ?? 0),
    Effect.provideService(SchedulerClient, { ...scheduler.client, backupRecord, reportResolved }),
    Effect.provideService(StoreEvents, {
      listening: () => true,
      emit: (event) => {
        if (event.type === "PeerDamaged") damage.onPeer(event)
      }
    })
  )
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      damage.isClosing = true
    })
  )
  const { stopped, storeId } = store
  const reason = damage.ofAll(router.regions().length)
  if (reason !== undefined) {
    const why = `its data is damaged: ${reason}`
    return yield* cannotOpen(options.directory, why, undefined, "damaged")
  }
  yield* Effect.forkScoped(
    Effect.catch(stopped, (error) =>
      Effect.sync(() => damage.onStopped(embeddedMessage(error, engineKind), codeOfEngine(error)))
    )
  )
  if (options.directory !== undefined) {
    const watched = engine.lostFile === undefined ? Context.get(schedulerEngine, Engine) : engine
    yield* Effect.forkScoped(
      Effect.map(noticeDeletion(watched), (message) => damage.onStopped(`${message}. ${vanishedAdvice}`))
    )
  }
  const records = Context.get(schedulerEngine, Engine)
  if (records.digests !== undefined) {
    yield* Effect.forkScoped(watchRecords(records, (error) => Effect.sync(() => damage.onSchedulerRecords(error))))
  }
  const files = { engine, raftLog: Context.get(storeEngines, RaftLog) }
  const regions = router.regions().map(({ region }) => region)
  yield* damage.checkOldNote([records], (checks) =>
    Effect.tapError(isWhollyReadable(files, regions, config.scanSliceEntries, checks), (error) =>
      error.isOfPageCheck === true ? (router.onFailedPageCheck?.(error) ?? Effect.void) : Effect.void
    )
  )
  // Wait until timestamps are available. Otherwise the first calls after a crash would spend their timeouts waiting for
  // that.
  yield* scheduler.time.ready
  if (options.directory !== undefined) yield* voidCompleteRecord(options.directory, scheduler.client.timestamp)
  // Ignore a failed clock check: it is retried at the next interval, and calls that need a timestamp report the
  // failure.
  const checkClock = Effect.ignore(scheduler.time.checkClock)
  const idleness = yield* Idleness
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(idleness.pause(checkClockEveryMs), checkClock)))
  yield* Effect.forkScoped(new SmallRegions(router, apiVersion, config).mergeAtIntervals)
  // Only the part with the transactions has the records of a backup.
  const onRecords =
    apiVersion === "V2"
      ? yield* trackHandoverRecord(
          options.gate,
          scheduler.updateBackupState,
          scheduler.client.timestamp,
          options.directory
        )
      : undefined
  const updateBackupState: typeof scheduler.updateBackupState = (request) =>
    Effect.tap(scheduler.updateBackupState(request), () => Effect.sync(() => onRecords?.(request)))
  const pd = makeInProcessPd(storeId, router, { ...scheduler, updateBackupState }, damage)
  const served = sharing ? withLongerLocks(storage, () => sharing.outageMs()) : storage
  const pendingCleanup = () =>
    Effect.try({
      try: () => {
        const { reclaimableBytes = 0, sizeBytes } = engine.stats()
        return [{ ...storage.pendingCleanup(), reclaimableBytes, fileBytes: sizeBytes }]
      },
      catch: (cause) => new KvError({ reason: "unavailable", message: `the files cannot be measured: ${cause}`, cause })
    })
  return {
    apiVersion,
    pd: {
      ...pd,
      pendingCleanup,
      askBackupWriter: (request) => backupSlot.answer?.(request) ?? Effect.succeed("no-writer")
    },
    backupSlot,
    stores: makeInProcessStores(storeId, options.gate.wrap(served), damage),
    storage: options.gate.wrap(storage, { isForGuests: true }),
    guestStores: makeInProcessStores(storeId, options.gate.wrap(served, { isForGuests: true }), damage),
    ungated: { apiVersion, pd, stores: makeInProcessStores(storeId, served, damage) },
    storeId,
    startLimitMs: scheduler.time.startLimitMs,
    peekTime: () => {
      const timestamp = scheduler.client.savedTimestamp?.()
      return timestamp === undefined ? undefined : { timestamp, nowMs: scheduler.time.nowMs() }
    },
    advanceClock: clock.advance
  }
})

/** True for the error of `openHost` if another store has the directory open. */
export const isLocked = ({ cause }: KvError): boolean => cause instanceof EngineError && cause.reason === "locked"

const openError = (
  error: EngineError | SchedulerError | StoreStartError | KvError,
  { directory, engine }: HostOptions
): KvError => {
  if (error._tag === "KvError") return error
  const where = directory === undefined ? "the store" : `the store in ${directory}`
  const why = "problems" in error ? error.problems.join("; ") : embeddedMessage(error, kindOf(engine))
  // A locked directory may become available later; the other errors last until the user changes something.
  const reason = error._tag === "EngineError" && error.reason === "locked" ? "unavailable" : "refused"
  // The scheduler wraps the errors of its engine.
  const source =
    error._tag === "SchedulerError" && "cause" in error && error.cause instanceof EngineError ? error.cause : error
  const code = source._tag === "EngineError" ? codeOfEngine(source) : undefined
  return new KvError({ reason, code, message: `cannot open ${where}: ${why}`, cause: error })
}
