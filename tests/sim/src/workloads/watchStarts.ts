/**
 * Watchers that read and write directly after the start of a watch, without waiting for its timestamp. The watch must report
 * that write, and every increment of a counter that the read has not seen.
 */
import type { ClientOptions, KvError, TxnClientService } from "@reefkv/client"
import { reading } from "@reefkv/client"
import type { Host, Rng } from "@reefkv/sim"
import { Effect, Fiber, Scheduler, type Scope, Stream } from "effect"
import type { Run } from "../Run.ts"
import { TxnProcess } from "./TxnProcess.ts"

const prefix = "start/"
const counterKey = new TextEncoder().encode(`${prefix}counter`)
const ownKey = `${prefix}own`
const roundMark = "round "
const pauseMsMax = 100
/** The timeout of a round. A round that exceeds it during a fault ends without being checked. */
const roundMsMax = 2_000

const textOf = (value: Uint8Array | undefined): string => new TextDecoder().decode(value)

const increment = (client: TxnClientService): Effect.Effect<number, KvError> =>
  client.transaction((txn) =>
    Effect.map(txn.get(counterKey), (value) => {
      const next = Number(textOf(value)) + 1
      txn.put(counterKey, String(next))
      return next
    })
  )

/** Reads the counter with the same steps as a table's `get`. */
const readCounter = (client: TxnClientService): Effect.Effect<number, KvError> =>
  reading(
    client.newest,
    () => ({ keys: [counterKey] }),
    ({ values }) => Number(textOf(values[0]))
  )

export class WatchStarts {
  private readonly run: Run
  private readonly rng: Rng
  private readonly hosts: Array<Host> = []
  private loops = 0
  private rounds = 0
  private isEnding = false

  constructor(run: Run) {
    this.run = run
    this.rng = run.world.rng("watch starts")
  }

  get isIdle(): boolean {
    return this.loops === 0
  }
  /** Lets the running rounds finish and starts no new ones. */
  end(): void {
    this.isEnding = true
  }
  kill(): void {
    for (const host of this.hosts) host.kill()
  }

  /**
   * Starts the clients on a cluster. The watcher's link to the scheduler is made slower than its links to the stores.
   */
  startOnCluster(settings: Partial<ClientOptions>): void {
    const { cluster } = this.run
    const begin = (name: string, step: (client: TxnClientService) => Effect.Effect<unknown, unknown>): Host => {
      const process = new TxnProcess(cluster, `client ${name}`, settings)
      process.run(
        name,
        (client) => this.repeat(step(client)),
        () => {}
      )
      this.hosts.push(process.host)
      return process.host
    }
    begin("counter", increment)
    const watcher = begin("starts", (client) => this.round(client, "cluster"))
    const delayMs = this.rng.pick([15, 30, 60])
    cluster.network.delayMsOf = ({ from, to }) =>
      from === watcher && cluster.scheduler.hosts.includes(to) ? delayMs : 0
  }

  /**
   * Starts the clients on an embedded store. `holdWrites` pauses the store's writes and returns the function that
   * resumes them.
   */
  startEmbedded(client: TxnClientService, holdWrites: () => () => void): Effect.Effect<void, never, Scope.Scope> {
    return Effect.gen({ self: this }, function* () {
      const delayWrites = Effect.suspend(() => Effect.map(this.pause(), holdWrites()))
      // Keep one watch open. Later watches share its registration, so the store does not learn when they start.
      yield* Effect.forkScoped(Stream.runDrain(client.watch({ prefix })))
      for (const step of [delayWrites, increment(client), this.round(client, "embedded")])
        yield* Effect.forkScoped(this.repeat(step))
    })
  }

  private pause(): Effect.Effect<void> {
    return Effect.sleep(this.rng.double() * pauseMsMax)
  }

  /** Repeats `step` until `end` is called. Failures are ignored, because faults can cause them. */
  private repeat(step: Effect.Effect<unknown, unknown>): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      this.loops++
      while (!this.isEnding) yield* Effect.andThen(Effect.ignore(step), this.pause())
      this.loops--
    })
  }

  /** Reads the counter and writes the round's key. Returns the values that the round's watch must report. */
  private readAndWrite(client: TxnClientService, round: number): Effect.Effect<ReadonlyArray<string>, KvError> {
    // The transaction reads first, because the store can then also fetch the commit timestamp itself.
    const write = (value: string) =>
      client.transaction((txn) => Effect.tap(txn.get(counterKey), () => Effect.sync(() => txn.put(ownKey, value))))
    return Effect.gen({ self: this }, function* () {
      const read = yield* readCounter(client)
      if (this.rng.chance(0.5)) yield* this.pause()
      const own = `${roundMark}${round}`
      const counter = Number(textOf(yield* write(own)))
      return [...Array.from({ length: counter - read }, (_, i) => String(read + 1 + i)), own]
    })
  }

  /**
   * Runs one round and checks it in the background, so the next round does not wait. A watch that misses its own
   * round's write ends when it sees the write of a later round.
   */
  private round(client: TxnClientService, where: "cluster" | "embedded"): Effect.Effect<void, unknown> {
    const { run } = this
    return Effect.gen({ self: this }, function* () {
      const round = ++this.rounds
      const collect = client.watch({ prefix }).pipe(
        Stream.map(({ value }) => textOf(value)),
        Stream.takeUntil((value) => value.startsWith(roundMark) && Number(value.slice(roundMark.length)) >= round),
        Stream.runCollect,
        // A stream begins only when its fiber runs it, so that fiber must not be preempted before the read.
        Effect.provideService(Scheduler.PreventSchedulerYield, true)
      )
      const watching = yield* Effect.forkChild(collect, { startImmediately: true })
      const wanted = yield* this.readAndWrite(client, round).pipe(
        Effect.timeout(roundMsMax),
        Effect.onError(() => Fiber.interrupt(watching))
      )
      const check = (reported: ReadonlyArray<string>): void => {
        const missed = wanted.find((value) => !reported.includes(value))
        if (missed !== undefined) run.world.fail(`${where}: a watch and a later read have both missed "${missed}"`)
        run.count(`${where}WatchStarts`)
      }
      yield* Effect.forkChild(Effect.map(Fiber.join(watching), check))
    })
  }
}
