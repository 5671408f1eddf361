/**
 * Simulates a container without a persistent volume. It runs an in-memory embedded store with `restoreIfEmpty`, and a
 * program that writes to the store.
 */
import {
  type Archive,
  ArchiveError,
  type BackupEndpoint,
  embeddedEndpoint,
  Handover,
  keepBackup,
  type MemoryArchive,
  makeMemoryArchive,
  restoreIfEmpty,
  type Tuning,
  within
} from "@reefkv/backup"
import { type Clients, KvError, reading } from "@reefkv/client"
import { LoadedMemoryEngine, makeEmbeddedClient } from "@reefkv/embedded"
import * as memoryEngine from "@reefkv/engine-memory"
import { MachineTime } from "@reefkv/scheduler"
import { Host, type Rng } from "@reefkv/sim"
import { Effect, Option, Stream } from "effect"
import type { Run } from "../../Run.ts"
import { decodeUtf8 } from "../backup/Witness.ts"
import { type Objects, start } from "../backup/Writers.ts"
import { type Lateness, type StoredObjects, withLateRequests } from "./lateRequests.ts"

/**
 * A write that was acknowledged to the program. An `order` increments a shared counter, and a `look` only reads the
 * counter. Both store the counter's value under a new key.
 */
export interface Acknowledged {
  readonly kind: "order" | "look" | "raw"
  readonly key: string
  readonly counter: number
  readonly begunMs: number
  readonly atMs: number
}

export interface ContainerPlan {
  /** The time between `open` and the first write. */
  readonly quietMs: number
  /**
   * The step at which the container is killed. Each creation of an archive object counts as two steps, one before and
   * one after the creation.
   */
  readonly lastStep?: number | undefined
  readonly faultRate: number
  readonly isDurable: boolean
  /** The harder conditions of the workload `standbys`. */
  readonly stress?: {
    readonly objects: StoredObjects
    readonly lateRate: number
    readonly keepMs: number
    readonly tuning: Tuning
  }
}

export interface Span {
  readonly fromMs: number
  readonly toMs: number
}

/**
 * Delays the opening of the backup writer's commit feed. This imitates a busy machine, where writes that waited for a
 * takeover reach the store before the feed is open.
 */
const withLateFeed = (endpoint: BackupEndpoint, delayMs: number): BackupEndpoint => {
  const open = endpoint.data.openCommitFeed
  if (open === undefined || delayMs === 0) return endpoint
  return { ...endpoint, data: { ...endpoint.data, openCommitFeed: (...args) => Effect.delay(open(...args), delayMs) } }
}

export class Container {
  readonly host: Host
  readonly acknowledged: Array<Acknowledged> = []
  /** The keys of the writes that a read or a watch has returned. Only recorded with `durable`. */
  readonly shown = new Set<string>()
  /** The keys of the orders in the container's last snapshot. Only recorded with `stress`. */
  shownOrders: ReadonlySet<string> = new Set()
  readonly warnings: Array<string> = []
  /**
   * The periods in which the container was paused or cut off from the archive, possibly for so long that other
   * containers considered it dead.
   */
  readonly absences: Array<Span & { readonly isCut: boolean }> = []
  killedAtMs: number | undefined
  hasAttempted = false
  isOpen = false
  private readonly run: Run
  private readonly plan: ContainerPlan
  private readonly rng: Rng
  private readonly connection: MemoryArchive
  private readonly lateness: Lateness | undefined
  private hasFaults = true
  private steps = 0
  /** While true, the container's uploads reach the archive, but the answers are lost. */
  private isDeaf = false

  constructor(run: Run, name: string, objects: Objects, plan: ContainerPlan) {
    const { faultRate: rate } = plan
    this.run = run
    this.plan = plan
    this.rng = run.world.rng(name)
    this.host = new Host(run.world, name)
    this.host.wallSkewMs = this.rng.pick([0, 0, 300, -20_000, 20_000])
    const faults = {
      failureRate: rate,
      lostAnswerRate: rate,
      lateRate: rate,
      lateMsMax: plan.isDurable ? 20_000 : 1_000
    }
    this.connection = makeMemoryArchive({ objects, ...faults, delayMsMax: this.rng.pick([1, 20]) })
    this.lateness = plan.stress && {
      rate: plan.stress.lateRate,
      isLogSlow: false,
      rng: run.world.rng(`network of ${name}`),
      onSlow: (ms) => this.absences.push({ fromMs: run.world.nowMs, toMs: run.world.nowMs + ms, isCut: true })
    }
    const program = Effect.provideService(this.open(), LoadedMemoryEngine, memoryEngine)
    // Like a real machine, the default MachineTime does not count a step back of the clock as elapsed time. Without it,
    // the store takes the virtual clock for a test's frozen one, and its timestamps stand still after such a step.
    start(
      this.host,
      plan.stress ? Effect.provideService(program, MachineTime, MachineTime.defaultValue()) : program,
      () => {
        this.isOpen = true
      }
    )
  }

  kill(): void {
    if (this.host.phase === "down") return
    this.killedAtMs = this.run.world.nowMs
    this.host.kill()
  }

  /** Makes the uploads of log objects slow for `ms`, so that another container can win their names. */
  slowLogFor(ms: number): void {
    const { lateness, run } = this
    if (lateness === undefined) return
    lateness.isLogSlow = true
    run.world.after(ms, run.cluster.clients, () => {
      lateness.isLogSlow = false
    })
  }

  /** Ends the random faults. Requests that are already in the network still land. */
  endFaults(): void {
    this.hasFaults = false
    Object.assign(this.connection.faults, { failureRate: 0, lostAnswerRate: 0, lateRate: 0 })
    if (this.lateness !== undefined) this.lateness.rate = 0
  }

  /**
   * Pauses the container for `ms`. With `isCut`, the container instead keeps running but loses its connection to the
   * archive.
   */
  beAbsent(ms: number, isCut: boolean): void {
    const { cluster, world } = this.run
    this.absences.push({ fromMs: world.nowMs, toMs: world.nowMs + ms, isCut })
    world.log(`${this.host.name} is ${isCut ? "cut off" : "frozen"} for ${ms} ms`)
    const { faults } = this.connection
    const { delayMsMax } = faults
    const cut = this.rng.pick(this.plan.isDurable ? ["away", "deaf", "slow"] : ["away", "deaf"])
    if (!isCut) this.host.pause()
    else if (cut === "away") faults.isAway = true
    else if (cut === "deaf") this.isDeaf = true
    else faults.delayMsMax = ms
    if (this.plan.isDurable) this.host.wallSkewMs += this.rng.pick([0, 0, -ms, -3_600_000, 30_000])
    world.after(ms, cluster.clients, () => {
      Object.assign(faults, { delayMsMax, isAway: false })
      this.isDeaf = false
      this.host.resume()
    })
  }

  private readonly step = Effect.suspend(() => {
    if (this.steps++ !== this.plan.lastStep) return Effect.void
    this.kill()
    return Effect.never
  })

  private readonly open = Effect.fnUntraced({ self: this }, function* () {
    const { host, lateness, run, step } = this
    const { stress } = this.plan
    const connection =
      stress && lateness ? withLateRequests(run, stress.objects, this.connection, lateness) : this.connection
    const create: Archive["create"] = (name, content) =>
      step.pipe(
        Effect.andThen(connection.create(name, content)),
        Effect.tap((answer) => Effect.sync(() => host.world.log(`${host.name}: ${name} ${answer}`))),
        Effect.tap(step),
        Effect.filterOrFail(
          () => !this.isDeaf,
          () => new ArchiveError({ reason: "unreachable", message: "no answer" })
        )
      )
    const archive = { ...connection, create }
    const clients = yield* makeEmbeddedClient({ onClockWarning: (message) => host.world.log(message) })
    const { gate, ungatedClients } = clients.embedded
    const feedDelayMs = host.world.rng(`feed of ${host.name}`).pick([0, 0, 600])
    const connect = ungatedClients.pipe(
      Effect.flatMap((own) => embeddedEndpoint(own, clients.embedded)),
      Effect.map((endpoint) => this.withWeakWrites(withLateFeed(endpoint, feedDelayMs)))
    )
    // Under stress, a start can fail for good reasons, as when retention deletes the base during its restore.
    yield* Effect.catchIf(
      restoreIfEmpty(yield* connect, archive, {}),
      () => stress !== undefined,
      ({ message }) =>
        Effect.andThen(
          Effect.sync(() => this.giveUp(message)),
          Effect.never
        )
    )
    gate.guard()
    const handover = new Handover({
      gate,
      isDurable: this.plan.isDurable,
      wasGuest: false,
      openFolder: (name) => Effect.succeed(within(archive, name))
    })
    yield* gate.control(handover)
    const kept = yield* keepBackup({
      ...{ archive, connect, handover, keepMs: stress?.keepMs ?? 3_600_000, source: "option", writer: host.name },
      tuning: stress?.tuning,
      onNotice: ({ isWarning, message }) => {
        host.world.log(`${host.name}: ${message}`)
        if (isWarning) this.warnings.push(message)
      }
    })
    yield* Effect.addFinalizer(() => Effect.map(kept.finish, (why) => why && this.giveUp(why)))
    if (stress !== undefined) yield* Effect.forkScoped(this.keepCheckingOrders(clients))
    else if (this.plan.isDurable) yield* Effect.forkScoped(this.keepReading(clients))
    if (Number.isFinite(this.plan.quietMs)) {
      const kinds =
        stress !== undefined && this.plan.isDurable ? (["order"] as const) : (["order", "look", "raw"] as const)
      for (const kind of kinds) yield* Effect.forkScoped(this.keepWriting(clients, kind))
    }
  })

  /** Under stress, delays and fails the writes of a standby, so that readers and retries meet the states between them. */
  private withWeakWrites(endpoint: BackupEndpoint): BackupEndpoint {
    const { data } = endpoint
    const rng = this.lateness?.rng
    if (rng === undefined) return endpoint
    const failure = new KvError({ reason: "refused", message: "the simulator has failed this write" })
    const trouble = Effect.suspend(() => {
      if (!this.hasFaults) return Effect.void
      return rng.chance(0.1) ? Effect.fail(failure) : Effect.sleep(rng.pick([0, 0, 300]))
    })
    const kindsFor: typeof data.kindsFor = (kinds) =>
      data.kindsFor(kinds).map((kind) => {
        if (kind.kind !== "txn") return kind
        return { ...kind, write: (items) => Effect.andThen(trouble, kind.write(items)) }
      })
    return { ...endpoint, data: { ...data, kindsFor } }
  }

  /** Only a container with faults under stress may fail to start or to close. It then counts as killed. */
  private giveUp(why: string): void {
    const { host, lateness, run } = this
    const isExcused = lateness !== undefined && (this.hasFaults || this.absences.length > 0)
    if (!isExcused) run.world.fail(`${host.name}: ${why}`)
    run.world.log(`${host.name} gives up: ${why}`)
    this.kill()
  }

  /** Each order increments the counter, so a snapshot with whole transactions has as many orders as the counter says. */
  private keepCheckingOrders({ txn }: Clients): Effect.Effect<unknown> {
    const check = Effect.gen({ self: this }, function* () {
      const snapshot = txn.snapshot()
      const stored = yield* snapshot.get("counter")
      const counter = stored === undefined ? 0 : Number(decodeUtf8(stored))
      const orders = yield* Stream.runCollect(snapshot.scan({ start: "order/", end: "order0" }))
      this.shownOrders = new Set(orders.map(([key]) => decodeUtf8(key)))
      if (this.plan.isDurable) for (const key of this.shownOrders) this.shown.add(key)
      if (orders.length === counter) return
      this.run.world.fail(`${this.host.name} shows the counter ${counter} with ${orders.length} orders`)
    })
    // Ignore failed reads, because they show nothing. The check of convergence notices if they keep failing.
    return Effect.forever(Effect.delay(Effect.ignore(check), 500))
  }

  private keepReading({ txn }: Clients): Effect.Effect<unknown> {
    const note = (value: Uint8Array | undefined) => Effect.sync(() => value && this.shown.add(decodeUtf8(value)))
    const range = { start: "newest", end: "newest0" }
    const reads: ReadonlyArray<Effect.Effect<unknown, unknown>> = [
      Effect.flatMap(
        reading(
          txn.newest,
          () => ({ keys: [new TextEncoder().encode("newest/order")] }),
          ({ values }) => values[0]
        ),
        note
      ),
      Effect.suspend(() => Effect.flatMap(txn.snapshot().get("newest/look"), note)),
      Effect.suspend(() => Stream.runForEach(txn.snapshot().scan(range), ([, value]) => note(value))),
      Stream.runForEach(txn.watch(range), (change) => note(change.type === "put" ? change.value : undefined))
    ]
    // Ignore failed reads. The only requirement is that a read never returns data that can still be lost.
    return Effect.forEach(reads, (read) => Effect.forever(Effect.delay(Effect.ignore(read), 400)), {
      concurrency: reads.length
    })
  }

  private readonly keepWriting = Effect.fnUntraced(
    { self: this },
    function* ({ raw, txn }: Clients, kind: Acknowledged["kind"]) {
      const { host, plan, rng, run } = this
      yield* Effect.sleep(this.plan.quietMs)
      this.hasAttempted = true
      for (let number = 0; ; number++) {
        const key = `${kind}/${host.name}/${number}`
        const begunMs = run.world.nowMs
        const transact = txn.transaction(
          Effect.fnUntraced(function* (own) {
            const stored = yield* own.get("counter")
            const counter = (stored === undefined ? 0 : Number(decodeUtf8(stored))) + (kind === "order" ? 1 : 0)
            if (kind === "order") own.put("counter", String(counter))
            own.put(key, String(counter))
            if (plan.isDurable) own.put(`newest/${kind}`, key)
            // Sometimes add three long keys, which force a two-phase commit.
            if (rng.chance(0.1)) for (const end of "abc") own.put(end.padStart(1_500, kind), "")
            return counter
          })
        )
        const write = Effect.tapError(
          kind === "raw" ? Effect.as(raw.put(key, "0"), 0) : transact,
          ({ message, reason }) => Effect.sync(() => run.world.log(`${key}: ${reason}: ${message}`))
        )
        const counter = Option.getOrUndefined(yield* Effect.option(write))
        if (counter !== undefined) this.acknowledged.push({ kind, key, counter, begunMs, atMs: run.world.nowMs })
        run.count(counter === undefined ? "refusedWrites" : "acknowledgedWrites")
        const isInBurst = plan.stress !== undefined && kind === "order" && counter !== undefined && counter % 32 < 12
        if (!isInBurst) yield* Effect.sleep(rng.double() * (kind === "order" ? 500 : 1_500))
      }
    }
  )
}
