/**
 * A store on its simulated host, with the same parts as a store's process: disk, scheduler client, router, store, storage.
 * If its disk fails, the process ends, and is started again later.
 */
import {
  CpuMeter,
  type ReadCpu,
  type RouterService,
  SchedulerClient,
  type StoreConfig,
  type StoreEvent,
  StoreEvents,
  type StoreHandle
} from "@reefkv/core"
import { Engine, EngineError, type EngineService, RaftLog, type RaftLogService } from "@reefkv/engine"
import { deadlockBinding, handOverReplicas, makeDeadlockLink, schedulerClientOver } from "@reefkv/server"
import {
  assembleStore,
  everyCommand,
  makeWideValues,
  type OtherStores,
  type Storage,
  type TransactionStep
} from "@reefkv/storage"
import { differenceFromPlainScan } from "@reefkv/storage/testing"
import {
  composeTimestamp,
  decode,
  encode,
  hasFeature,
  metapb,
  PLAIN_STORE_FEATURES,
  RELEASE,
  StoreFeature,
  type StoreId,
  services as wireServices
} from "@reefkv/wire"
import { Cause, Context, Effect, Exit, References, type Scope } from "effect"
import { AnswerCount } from "../checkers/AnswerCount.ts"
import { ObservedRegions } from "../checkers/ObservedRegions.ts"
import { type DiskTimes, type OpenDisk, SimDisk } from "../disk/SimDisk.ts"
import { connectOver, detectHandlers } from "../network/deadlockStreams.ts"
import { feedHandlers } from "../network/feedStreams.ts"
import { connectToPd } from "../network/pdChannel.ts"
import { ReplyPort } from "../network/ReplyPort.ts"
import type { Handler } from "../network/Rpc.ts"
import { makeTransport, type StoreNetwork, snapshotHandlers } from "../network/storeTransport.ts"
import { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import type { LocalTso, SchedulerProcess, Schedulers } from "./Schedulers.ts"
import { featuresOfKind, type StoreKind } from "./StoreKind.ts"

/** Timeout of a graceful stop. */
const gracefulStopMs = 1_500
/** The timeout within which the store of an extra node must hand over its replicas when it stops. */
const extraStopMs = 5_000
/**
 * The interval at which a store asks for the GC safe point. It is much shorter than in production, so that old versions
 * are deleted within a run.
 */
const gcAskMs = 300
const resolveEveryMs = 100
const otherStoreAnswerMs = 200
/**
 * Limits for the blocks of rows that speed up scans. They are so small that even the few keys of a run form blocks and
 * exceed the memory limit.
 */
const blockLimits = { rowsMax: 12, rowsMin: 2, changedMax: 4, bytesMax: 12_000 }
export const ttlCheckPollIntervalMs = 300

export interface StoreEnvironment {
  /**
   * If true, the stores report resolved timestamps to the scheduler. If false, they only ask for the GC safe point, as
   * they do with TiKV's PD.
   */
  readonly isCollecting: boolean
  readonly world: World
  readonly net: StoreNetwork
  readonly scheduler: () => Schedulers
  readonly config: StoreConfig
  readonly record: Partial<metapb.Store>
  readonly kind: StoreKind | undefined
  readonly hasProductionTimes: boolean
  readonly diskTimes: DiskTimes
  readonly clockRate: number
  readonly apiVersion: "V1" | "V1TTL" | "DUAL"
  readonly expiryMarginSeconds: number
  readonly isTombstone: (storeId: StoreId) => boolean
  readonly onEvent: (store: SimStore, event: StoreEvent) => void
  readonly onRunning: (store: SimStore) => void
  /** A storage command was received and is about to run. */
  readonly onRequest: (store: SimStore, request: object) => void
  /** Returns false if no checker observes the steps of transactions. */
  readonly watchesTransactions: () => boolean
  readonly onTransactionStep: (store: SimStore, step: TransactionStep) => void
}

/** The parts of a running store. */
export interface RunningStore {
  readonly router: RouterService
  readonly handle: StoreHandle["Service"]
  readonly engine: EngineService
  readonly raftLog: RaftLogService
  readonly answers: AnswerCount
  readonly observed: ObservedRegions
  /** Undefined until the store accepts requests. */
  storage: Storage | undefined
}

export class SimStore {
  readonly slot: number
  readonly host: Host
  readonly disk: SimDisk
  running: RunningStore | undefined
  /** The store's id, or 0 until the scheduler has allocated an id. */
  storeId: StoreId = 0
  /** How often the process has ended because of its disk. */
  diskFailures = 0
  /**
   * Supplies the CPU readings for the store's heartbeats. If unset, the scheduler estimates the store's load from its
   * keys alone.
   */
  cpu: ReadCpu | undefined
  /**
   * Whether the store should run. False before the store joins the cluster and after its removal. While this is false,
   * the store is not started and the checkers ignore it.
   */
  wanted = true
  /** True after a request to the scheduler to remove the store. */
  leaving = false
  /** How often the scheduler has rejected a start of the removed store. */
  comebacksRefused = 0
  /** True if the store's files are unusable, because the process exited on corrupt data that belongs to no region. */
  isLost = false
  /** True while a workload changes the store's files: it must not be started. */
  held = false
  /**
   * The scheduler group member that runs on the same machine. It is killed, stopped and started together with the
   * store.
   */
  beside: SchedulerProcess | undefined
  /**
   * Determines which protocol extensions the store announces. If undefined, every connection has all features, and
   * timestamps come from whichever scheduler leads.
   */
  kind: StoreKind | undefined
  /**
   * An allocator whose leader lease was already checked. If set, the next timestamp comes from it without a new check.
   * A scenario uses this to pause the process between the lease check and the allocation.
   */
  checkedTso: LocalTso | undefined
  /** The release that the store announces at its next start. */
  release: string
  private readonly env: StoreEnvironment
  /** The number of scans that were answered from blocks. Each such scan was compared with a plain scan. */
  scansCompared = 0
  /** The reply port of the store's most recent start. */
  replies: ReplyPort | undefined

  constructor(env: StoreEnvironment, slot: number) {
    this.env = env
    this.slot = slot
    this.host = new Host(env.world, `s${slot}`, env.clockRate)
    this.disk = new SimDisk(env.world, `s${slot}`, env.diskTimes)
    this.kind = env.kind
    this.release = env.record.gitHash ?? RELEASE
    env.net.rpc.features.set(this.host, () => this.announcedFeatures())
  }

  start(): void {
    if (this.host.phase !== "down" || !this.wanted || this.held) return
    this.beside?.start()
    const isTombstone = this.env.isTombstone(this.storeId)
    // A store warns each time its scheduler does not answer, which is normal in a run.
    this.host.start(Effect.provideService(this.program(), References.MinimumLogLevel, "Error"), {
      onStarted: (storeId) => {
        if (isTombstone) this.env.world.fail(`store ${storeId} is a tombstone and could start again`)
        this.storeId = storeId
        this.env.world.log(`${this.host.name} is store ${storeId}`)
        this.env.onRunning(this)
      },
      onFailure: (cause) => this.onEnd(cause)
    })
  }
  /** kill -9. With `power` it is a power loss, which removes unsynced writes. */
  kill(power: boolean): void {
    if (this.host.phase === "down") return
    this.beside?.kill(power)
    this.host.kill()
    this.running = undefined
    if (power) this.disk.crash()
    else this.disk.processDied()
  }
  stop(onStopped: () => void): void {
    const { running } = this
    if (this.beside?.host.paused === false) this.beside.stop(() => {})
    this.host.stop(() => {
      this.running = undefined
      if (running !== undefined && running.answers.open > 0) {
        this.env.world.fail(`${this.host.name} stopped and left ${running.answers.open} requests unanswered`)
      }
      onStopped()
    })
  }

  localTso(): LocalTso | undefined {
    const scheduler = this.env.scheduler()
    if (this.kind === undefined) return scheduler.service
    return this.has(StoreFeature.timestamp) ? scheduler.localTso(this.slot) : undefined
  }
  private has(feature: number): boolean {
    return this.kind === undefined || hasFeature(featuresOfKind[this.kind], feature)
  }
  private announcedFeatures(): number | undefined {
    if (this.kind === undefined) return undefined
    const features = featuresOfKind[this.kind]
    return this.localTso() === undefined ? features & PLAIN_STORE_FEATURES : features
  }
  private onRequest(request: object): void {
    // Clients must not set `takesTimestamp` unless the store has announced the feature. TiKV would ignore the
    // field and commit with an outdated timestamp.
    if ("takesTimestamp" in request && request.takesTimestamp === true && !this.has(StoreFeature.commitTimestamp))
      this.env.world.fail(`${this.host.name} is asked for the timestamp of a commit, which it has never announced`)
    this.env.onRequest(this, request)
  }

  /** Handles a process that exited by itself. This is expected after a simulated fault, and is a bug otherwise. */
  private onEnd(cause: Cause.Cause<unknown>): void {
    const { world } = this.env
    const error = Cause.squash(cause)
    if (this.leaving && isRefusal(error)) {
      this.comebacksRefused++
      world.log(`${this.host.name} ends: it was removed`)
      this.kill(false)
      return
    }
    if (!isFailureOfTheWorld(error, this.disk)) {
      const trace = error instanceof Error ? error.stack : String(cause)
      world.fail(`${this.host.name} ended by itself: ${trace}`)
      return
    }
    this.diskFailures++
    if (error instanceof EngineError && error.reason === "corrupt" && this.disk.hasRotted) this.isLost = true
    world.log(`${this.host.name} ends: its disk failed, or the scheduler does not answer`)
    this.kill(false)
  }

  /**
   * Makes the store visible to the checkers before it loads its regions. Returns a wrapper of the router that counts
   * answers.
   */
  private observe(plain: RouterService, handle: StoreHandle["Service"], { engine, raftLog }: OpenDisk): RouterService {
    const { env, host } = this
    const answers = new AnswerCount(env.world, host.name, {
      ticks: () => (handle.phase === "running" ? handle.counters.ticks : 0),
      timeoutTicks: Math.ceil(env.config.requestTimeoutMs / env.config.raftTickMs)
    })
    const router = answers.wrap(plain)
    const observed = new ObservedRegions(router)
    this.running = { router, handle, engine, raftLog, answers, observed, storage: undefined }
    env.net.rpc.serve(host, snapshotHandlers(host, router))
    return router
  }

  private program(): Effect.Effect<StoreId, unknown, Scope.Scope> {
    const { env, host, disk } = this
    const self = this
    return Effect.gen(function* () {
      const open = yield* disk.open(host)
      const client = yield* schedulerClientOver(yield* connectToPd(host, env.scheduler(), env.net.rpc))
      const { reportResolved, ...asking } = client
      let isHandingOver = false
      const wideValues = yield* makeWideValues(open.engine)
      const services = Context.make(Engine, open.engine).pipe(
        Context.add(RaftLog, open.raftLog),
        Context.add(
          SchedulerClient,
          wideValues.sharedWith({
            ...(env.isCollecting && reportResolved ? { reportResolved } : {}),
            ...asking,
            storeHeartbeat: (stats) => client.storeHeartbeat(isHandingOver ? { ...stats, isStopping: true } : stats)
          })
        ),
        Context.add(CpuMeter, () => self.cpu?.()),
        Context.add(StoreEvents, { listening: () => true, emit: (event: StoreEvent) => env.onEvent(self, event) })
      )
      const { clocks, router, storage, store } = yield* assembleStore({
        config: env.config,
        meta: metapb.Store.create({
          address: `${host.name}:20160`,
          version: "8.5.0",
          ...env.record,
          gitHash: self.release
        }),
        hasWideValues: wideValues.isOn,
        apiVersion: env.apiVersion,
        storage: {
          scanSliceEntries: env.config.scanSliceEntries,
          ...(env.hasProductionTimes ? {} : { gcAskMs, resolveEveryMs, ttlCheckPollIntervalMs }),
          expiryMarginSeconds: env.expiryMarginSeconds,
          // Use the cheap conflict check from the start. A real server enables it only later, when most runs would have
          // ended.
          trustsTimestamps: true,
          blockLimits,
          onSummarized: (scan) => {
            self.scansCompared++
            const difference = differenceFromPlainScan(scan)
            if (difference !== undefined) env.world.fail(`${host.name}: ${difference}`)
          }
        },
        timestampNow: () => {
          const ts = (self.checkedTso ?? self.localTso())?.tsoUnsafe(1)
          self.checkedTso = undefined
          return ts && composeTimestamp(ts.physical, ts.logical)
        },
        wrapRouter: (plain, handle) => self.observe(plain, handle, open.reliable),
        transport: Effect.sync(() => makeTransport(host, env.net)),
        deadlocks: makeDeadlockLink({ scheduler: client, connect: connectOver(host, env.net) }),
        others: otherStoresOf(host, env.net),
        steps: { listening: env.watchesTransactions, emit: (step) => env.onTransactionStep(self, step) },
        clocks: { nowSeconds: () => host.wallSeconds(), monotonicMs: () => host.monotonicMs() }
      }).pipe(Effect.provideContext(services))
      yield* Effect.forkScoped(
        Effect.flatMap(Effect.exit(store.stopped), (exit) =>
          Effect.sync(() => {
            if (host.phase === "stopping") return
            if (Exit.isFailure(exit)) self.onEnd(exit.cause)
            else env.world.fail(`${host.name}: the store's loop ended without a stop`)
          })
        )
      )
      env.net.rpc.serve(
        host,
        detectHandlers(host, env.net, deadlockBinding({ router, monotonicMs: clocks.monotonicMs }))
      )
      if (self.running !== undefined) self.running.storage = storage
      self.replies = new ReplyPort(env.world, host)
      env.net.rpc.serve(
        host,
        kvHandlers(storage, self.replies, (request) => self.onRequest(request))
      )
      env.net.rpc.serve(host, {
        [GetHealthFeedback.path]: (_from, _bytes, reply) => reply(new Uint8Array()),
        [CheckLeader.path]: (_from, bytes, reply) =>
          reply(encode(CheckLeader.response, storage.checkLeader(decode(CheckLeader.request, bytes))))
      })
      env.net.rpc.serve(host, feedHandlers(env.world, host, storage))
      // These finalizers are added last so that they run first, as in a real store's process.
      yield* Effect.addFinalizer(() => Effect.timeoutOption(store.prepareStop, gracefulStopMs))
      if ((env.record.tenure ?? metapb.Tenure.Permanent) !== metapb.Tenure.Permanent) {
        yield* Effect.addFinalizer(() => {
          isHandingOver = true
          return handOverReplicas(client, store.storeId, extraStopMs, () => router.regions().length > 0)
        })
      }
      return store.storeId
    })
  }
}

const { CheckLeader, GetHealthFeedback } = wireServices.Tikv.methods

const otherStoresOf = (host: Host, { hostOf, rpc }: StoreNetwork): OtherStores => ({
  call: (storeId, method, request) =>
    Effect.suspend(() => {
      const to = hostOf(storeId)
      if (to === undefined) return Effect.succeed(undefined)
      const asked = rpc.ask(host, to, method.path, encode(method.request, request), otherStoreAnswerMs)
      return Effect.map(asked, (end) => (end._tag === "Answered" ? decode(method.response, end.bytes) : undefined))
    })
})

const isFailureOfTheWorld = (error: unknown, disk: SimDisk): boolean => {
  if (error instanceof EngineError) {
    if (error.reason === "corrupt") return disk.hasRotted || disk.hasFailedRead
    return error.reason === "io" && disk.mayHaveFailed
  }
  if (typeof error !== "object" || error === null) return false
  // The scheduler has not answered for a long time. The process ends, and is started again.
  return "_tag" in error && error._tag === "SchedulerError" && "reason" in error && error.reason === "unavailable"
}

const isRefusal = (error: unknown): boolean =>
  typeof error === "object" &&
  error !== null &&
  "_tag" in error &&
  error._tag === "SchedulerError" &&
  "reason" in error &&
  error.reason === "refused"

/** Handlers for all storage commands, by the path of their method. The store's own timeout applies to all requests. */
const kvHandlers = (
  storage: Storage,
  replies: ReplyPort,
  onRequest: (request: object) => void
): Readonly<Record<string, Handler>> =>
  Object.fromEntries(
    everyCommand((command): readonly [string, Handler] => [
      command.method.path,
      (from, bytes, reply) => {
        const request = decode(command.method.request, bytes)
        onRequest(request)
        replies.serve(
          from,
          (reservation, done) =>
            storage.run(command, request, 0, (response) => done(encode(command.method.response, response)), {
              reservation
            }),
          reply
        )
      }
    ])
  )
