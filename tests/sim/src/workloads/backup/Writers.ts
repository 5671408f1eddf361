/**
 * Two machines that write backups to one archive. The machines are killed, paused and resumed, and the archive has
 * failures and outages.
 */
import { clusterEndpoint, dataOf, makeMemoryArchive, runWriter, type WriterOptions } from "@reefkv/backup"
import { Host, makeSimClient, makeSimTxnClient, type Rng } from "@reefkv/sim"
import { Console, Effect, Schedule, type Scope } from "effect"
import type { Run } from "../../Run.ts"

const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }
const again = Schedule.spaced(500)
const awayMsMax = 2_000
const frozenMsMax = 6_000

export type Objects = Map<string, Uint8Array>

export const wiresOf = ({ cluster }: Run, host: Host) => {
  const { rpc, scheduler } = cluster
  return { host, scheduler, rpc, hostOf: (storeId: number) => cluster.storeOf(storeId)?.host }
}

/** Starts a process. Its warnings go into the trace, and its failure fails the run. */
export const start = <A, E>(
  host: Host,
  program: Effect.Effect<A, E, Scope.Scope>,
  onStarted: (value: A) => void
): void => {
  const traced = Object.assign(Object.create(console), { error: (text: string) => host.world.log(text) })
  host.start(Effect.provideService(program, Console.Console, traced), {
    onStarted,
    onFailure: (cause) => host.world.fail(`${host.name}: ${cause}`)
  })
}

export class Writers {
  readonly objects: Objects = new Map()
  readonly options: WriterOptions
  private readonly run: Run
  private readonly rng: Rng
  private readonly archive
  /** The two machines, with the most recently started machine first. */
  private hosts: readonly [Host, Host]

  constructor(run: Run) {
    const rng = run.world.rng("backup writers")
    this.run = run
    this.rng = rng
    this.hosts = [new Host(run.world, "backup writer 1"), new Host(run.world, "backup writer 2")]
    this.options = {
      keepMs: rng.pick([1_000, 3_000, 3_600_000]),
      baseEveryMs: rng.pick([1_000, 2_500, 3_600_000]),
      objectsPerMerge: rng.pick([2, 3, 5]),
      intervalMs: rng.pick([150, 750])
    }
    const rate = rng.pick([0.003, 0.01, 0.03])
    const faults = { failureRate: rate, lostAnswerRate: 2 * rate, lateRate: rate, lateMsMax: 1_000 }
    this.archive = makeMemoryArchive({ objects: this.objects, ...faults, delayMsMax: rng.pick([1, 8]) })
  }

  /** Kills the newer writer, and starts it again. `onFlushed` is called when the archive has all earlier commits. */
  restart(onFlushed: (value: unknown) => void = () => {}): void {
    const [host] = this.hosts
    host.kill()
    start(host, this.backUp(host), onFlushed)
  }

  /** Injects one random fault. */
  act(): void {
    this.rng.weighted<() => void>([
      [() => this.restart(), 2],
      [() => this.takeOver(), 2],
      [() => this.takeArchiveAway(), 1]
    ])()
  }

  killAll(): void {
    for (const host of this.hosts) host.kill()
  }

  /**
   * Pauses the current writer and lets the other machine take over. The paused writer resumes later and continues where
   * it was.
   */
  private takeOver(): void {
    const { rng, run } = this
    const [frozen, other] = this.hosts
    const { generation } = frozen
    frozen.pause()
    run.world.after(rng.double() ** 2 * frozenMsMax, run.cluster.clients, () => {
      if (frozen.generation !== generation) return
      run.count("wokenWriters")
      frozen.resume()
    })
    this.hosts = [other, frozen]
    this.restart()
  }

  private takeArchiveAway(): void {
    const { cluster, world } = this.run
    const { faults } = this.archive
    if (faults.isAway) return
    faults.isAway = true
    world.log("the archive is away")
    world.after(this.rng.double() * awayMsMax, cluster.clients, () => {
      faults.isAway = false
      world.log("the archive is back")
    })
  }

  /** Runs the backup writer until its first flush succeeds. Like a real node, it restarts a writer that has stopped. */
  private readonly backUp = Effect.fnUntraced({ self: this }, function* (host: Host) {
    const wires = wiresOf(this.run, host)
    const { pd, raw } = yield* makeSimClient(wires, settings)
    const txn = yield* makeSimTxnClient(wires, settings, "DUAL")
    const form = { apiVersion: "DUAL", keyspace: undefined } as const
    const data = yield* Effect.retry(dataOf(form, { raw, txn }, { hasFamilies: false }), again)
    // Leave out `etcd`, because the simulated scheduler has no etcd API.
    const { etcd: _, ...endpoint } = clusterEndpoint(pd, data)
    const writer = runWriter(endpoint, this.archive, {
      ...this.options,
      onEvent: ({ isSuperseded, message, type }) => {
        host.world.log(`${host.name}: ${type}: ${message}`)
        if (type === "stopped" && isSuperseded !== true) host.world.fail(`${host.name}: ${message}`)
      }
    })
    yield* Effect.retry(
      Effect.flatMap(writer, ({ flush }) => flush),
      again
    )
  })
}
