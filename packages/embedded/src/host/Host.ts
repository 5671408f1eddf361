/**
 * A whole store in this process: scheduler, raft log, engine and storage commands. It has one replica, but runs the code of a real
 * cluster, so regions split and merge here too.
 *
 *    start: checks ─▶ engines ─▶ scheduler ─▶ router and store (bootstraps a cluster, or opens the existing one) ─▶ commands
 *    close: commands ─▶ store ─▶ scheduler ─▶ engines
 */

import { join } from "node:path"
import { SchedulerClient, StoreEvents, type StoreStartError, TransportError, type TransportService } from "@reefkv/core"
import { isWhollyReadable } from "@reefkv/core/internal"
import { vanishedAdvice } from "@reefkv/disk/internal"
import { Engine, EngineError, type EngineFactory, RaftLog } from "@reefkv/engine"
import { type EngineKind, Idleness } from "@reefkv/engine/internal"
import { KvError } from "@reefkv/network-client/internal"
import { MachineTime, makeEmbeddedTime, makeSingleStoreScheduler, type SchedulerError } from "@reefkv/scheduler"
import { IsVolatile, watchRecords } from "@reefkv/scheduler/internal"
import { assembleStore, type Storage } from "@reefkv/storage"
import { ClientOutage } from "@reefkv/storage/internal"
import { metapb, type pdpb, type StoreId } from "@reefkv/wire"
import type { BackupAnswer, BackupRequest } from "@reefkv/wire/internal/backupReport"
import { Clock, Context, Effect, Layer, type Scope } from "effect"
import { admit, type EmbeddedVersion } from "../directory/admit.ts"
import { type EngineLayers, engineLayers, makeParts } from "../directory/engines.ts"
import { cannotOpen } from "../directory/fileErrors.ts"
import { noticeDeletion } from "../directory/noticeDeletion.ts"
import { codeOfEngine, Damage, embeddedMessage } from "../inProcess/Damage.ts"
import { makeInProcessPd } from "../inProcess/InProcessPd.ts"
import { makeInProcessStores } from "../inProcess/InProcessStores.ts"
import type { StorePart } from "../inProcess/StorePart.ts"
import { makeIdleness } from "../time/idleness.ts"
import { machineTime } from "../time/machineTime.ts"
import { makeMovedClock } from "../time/movedClock.ts"
import { withLongerLocks } from "./Outages.ts"
import { embeddedStoreConfig } from "./regionSizes.ts"
import { SmallRegions } from "./SmallRegions.ts"
import type { WriteGate } from "./WriteGate.ts"

export interface HostOptions {
  readonly engine: EngineKind | EngineFactory
  readonly directory: string | undefined
  /** The longest time that a user of the store wants old versions to be kept. */
  readonly historyMs: () => number
  readonly onDamage: (message: string) => void
  readonly onClockWarning: (message: string) => void
  readonly gate: WriteGate
  readonly sharing?: Sharing
}

/** What a store needs to know of the other processes that have its directory open. */
export interface Sharing {
  /** Runs when the directory is locked, before the store starts. */
  readonly onLocked: Effect.Effect<void, KvError>
  /** True while it is not known which old versions these processes need. */
  holdsVersions(): boolean
  /** Returns the reads that these processes made from the last owner. Each read is returned once. */
  takeReads(): ReadonlyArray<pdpb.TimestampUse>
  /** For how long these processes have just been unable to send heartbeats. */
  outageMs(): number
}

/** A timestamp that sees all commits and needs no write to the disk. Its own time can be long before `nowMs`. */
export interface PeekedTime {
  readonly timestamp: bigint
  readonly nowMs: number
}

/** Several `open` calls of one thread can own a store. The one that fills this slot runs the writer of the backup. */
export interface BackupSlot {
  answer: ((request: BackupRequest) => Effect.Effect<BackupAnswer | "no-writer">) | undefined
}

export interface HostedPart extends StorePart {
  readonly backupSlot: BackupSlot
  readonly storeId: StoreId
  /** See `Tso.startLimitMs`. */
  readonly startLimitMs: number
  readonly storage: Storage
  /** The same part, for writes that do not pass the gate. */
  readonly ungated: StorePart
  /** Moves the time of timestamps and TTLs ahead. */
  readonly advanceClock: (ms: number) => void
  readonly peekTime: () => PeekedTime | undefined
}

/** A closing store goes on with overdue cleaning for at most this long. */
const cleanAtCloseMs = 30
const checkClockEveryMs = 1_000
/** While all versions are held, the store asks at this interval whether it may collect again. */
const heldReportMs = 1_000

/** An embedded store has no other stores to send to. */
const noTransport: TransportService = {
  send: () => {},
  sendSnapshot: () =>
    Effect.fail(new TransportError({ reason: "unreachable", message: "an embedded store has no other stores" }))
}

/** Returns one part, or that of the raw keys and that of the transactions. */
export const openHost = (options: HostOptions): Effect.Effect<ReadonlyArray<HostedPart>, KvError, Scope.Scope> =>
  Effect.clockWith((clock) =>
    openParts(options).pipe(
      Effect.provideService(Idleness, makeIdleness(clock)),
      Effect.mapError((error) => openError(error, options))
    )
  )

/**
 * A store of API version V1TTL has no transactions, and V2 lacks its column families, so its data cannot be converted. It keeps
 * the raw keys, and a second store in the folder `transactions` has the rest. The two kinds of keys are apart in V2 as well.
 */
const openParts = Effect.fnUntraced(function* (options: HostOptions) {
  const { directory, engine } = options
  const engines = yield* engineLayers(engine, directory)
  const apiVersion = yield* admit(engines, directory)
  if (directory !== undefined) yield* makeParts(directory, false)
  if (apiVersion === "V2" || directory === undefined) return [yield* start(engines, "V2", options)]
  const second = { ...options, directory: join(directory, "transactions") }
  const secondEngines = yield* engineLayers(engine, second.directory)
  yield* admit(secondEngines, second.directory)
  yield* makeParts(second.directory, true)
  return [yield* start(engines, "V1TTL", options), yield* start(secondEngines, "V2", second)]
})

const kindOf = (engine: HostOptions["engine"]): string => (typeof engine === "string" ? engine : engine.kind)

const start = Effect.fnUntraced(function* (
  engines: EngineLayers,
  apiVersion: EmbeddedVersion,
  options: HostOptions
): Effect.fn.Return<HostedPart, EngineError | SchedulerError | StoreStartError | KvError, Scope.Scope> {
  const storeEngines = yield* Layer.build(engines.store)
  const engine = Context.get(storeEngines, Engine)
  // Only the part with the transactions has versions and locks.
  const sharing = apiVersion === "V2" ? options.sharing : undefined
  if (sharing !== undefined) yield* sharing.onLocked
  const clock = makeMovedClock(yield* Clock.Clock)
  const schedulerEngine = yield* Layer.build(engines.scheduler)
  const scheduler = yield* makeSingleStoreScheduler.pipe(
    Effect.provideService(Clock.Clock, clock),
    Effect.provideContext(schedulerEngine),
    Effect.provideService(IsVolatile, options.directory === undefined),
    Effect.provideService(MachineTime, machineTime(yield* Clock.Clock, options.onClockWarning))
  )
  yield* Effect.addFinalizer(() => scheduler.time.close)
  const reportResolved: ReturnType<typeof scheduler.collecting> = (storeId, ts, report) => {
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
    timestampNow: scheduler.timestampUnsafe,
    lastTimestamp: scheduler.prewriteTimestamp,
    transport: Effect.succeed(noTransport)
  }).pipe(
    Effect.provideContext(storeEngines),
    Effect.provideService(ClientOutage, () => sharing?.outageMs() ?? 0),
    Effect.provideService(SchedulerClient, { ...scheduler.client, reportResolved }),
    Effect.provideService(StoreEvents, {
      listening: () => true,
      emit: (event) => {
        if (event.type === "PeerDamaged") damage.onPeer(event)
      }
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
  // Otherwise the first calls after a crash would wait, against their timeouts.
  yield* scheduler.time.ready
  // A failure is repeated at the next interval, and fails the calls that need a timestamp.
  const checkClock = Effect.ignore(scheduler.time.checkClock)
  const idleness = yield* Idleness
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(idleness.pause(checkClockEveryMs), checkClock)))
  yield* Effect.forkScoped(new SmallRegions(router, apiVersion, config).mergeAtIntervals)
  const pd = makeInProcessPd(storeId, router, scheduler, damage)
  const served = sharing ? withLongerLocks(storage, () => sharing.outageMs()) : storage
  const backupSlot: BackupSlot = { answer: undefined }
  return {
    apiVersion,
    pd: { ...pd, askBackupWriter: (request) => backupSlot.answer?.(request) ?? Effect.succeed("no-writer") },
    backupSlot,
    stores: makeInProcessStores(storeId, options.gate.wrap(served), damage),
    storage: options.gate.wrap(storage),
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
