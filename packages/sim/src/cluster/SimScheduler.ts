/** A single scheduler on its simulated host, with its own disk and the handlers of the PD port. */
import { Engine } from "@reefkv/engine"
import type { Binding } from "@reefkv/rpc"
import {
  layerNotices,
  MachineTime,
  makeScheduler,
  SchedulerEvents,
  type SchedulerServiceShape
} from "@reefkv/scheduler"
import { makePdService, PdCounts } from "@reefkv/server"
import { Context, Effect, type Scope } from "effect"
import { SimDisk } from "../disk/SimDisk.ts"
import { pdAddressOf, pdHandlers, simClusterId } from "../network/pdChannel.ts"
import { Host } from "../world/Host.ts"
import {
  describe,
  type LocalTso,
  machineTime,
  type Question,
  type SchedulerEnvironment,
  type SchedulerProcess,
  type Schedulers,
  unanswered,
  watched
} from "./Schedulers.ts"

interface Started {
  readonly service: SchedulerServiceShape
  readonly bindings: ReadonlyArray<Binding>
}

export class SimScheduler implements Schedulers {
  readonly host: Host
  readonly disk: SimDisk
  readonly processes: ReadonlyArray<SchedulerProcess> = [this]
  readonly hosts: ReadonlyArray<Host>
  readonly endpoints: ReadonlyArray<Host>
  readonly clusterId = simClusterId
  service: SchedulerServiceShape | undefined
  private isRecovery = false
  private readonly env: SchedulerEnvironment

  constructor(env: SchedulerEnvironment) {
    this.env = env
    this.host = new Host(env.world, "scheduler")
    this.hosts = [this.host]
    this.endpoints = this.hosts
    this.disk = new SimDisk(env.world, this.host.name, env.diskTimes)
  }

  start(): void {
    if (this.host.phase !== "down") return
    const { env, host } = this
    this.host.start(this.program(), {
      onStarted: ({ bindings, service }) => {
        this.service = service
        env.onRunning()
        env.rpc.serve(host, pdHandlers(host, bindings, env.rpc))
      },
      onFailure: (cause) => env.world.fail(`the scheduler does not start: ${describe(cause)}`)
    })
  }
  /** Replaces the scheduler by one with an empty directory and `--recovery.cluster-id`. */
  startWithoutData(): void {
    this.kill(false)
    this.disk.replace()
    this.isRecovery = true
    this.start()
  }
  kill(power: boolean): void {
    if (this.host.phase === "down") return
    this.host.kill()
    this.service = undefined
    if (power) this.disk.crash()
    else this.disk.processDied()
  }
  stop(onStopped: () => void): void {
    this.host.stop(() => {
      this.service = undefined
      onStopped()
    })
  }
  localTso(): LocalTso | undefined {
    return this.host.paused ? undefined : this.service
  }
  ask(question: Question): void {
    const { env, host, service } = this
    if (service === undefined || !host.isUp) return
    env.world.after(0, host, () => {
      host.fork(unanswered(env.world, question(service)))
    })
  }

  private program(): Effect.Effect<Started, unknown, Scope.Scope> {
    const { env, host, disk, isRecovery } = this
    return Effect.gen(function* () {
      const { engine } = yield* disk.open(host)
      const member = { name: host.name, clientUrls: [`http://${pdAddressOf(host)}`], peerUrls: [] }
      const service = yield* makeScheduler({ config: env.config, clusterId: simClusterId, isRecovery, member }).pipe(
        Effect.provideService(MachineTime, machineTime),
        Effect.provide(layerNotices()),
        Effect.provideContext(
          Context.make(Engine, engine).pipe(Context.add(SchedulerEvents, { listening: () => true, emit: env.onEvent }))
        )
      )
      const { bindings } = yield* makePdService(watched(service, env), new PdCounts(() => host.monotonicMs()))
      return { service, bindings }
    })
  }
}
