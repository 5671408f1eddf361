/** The scheduler on its simulated host, with its own disk and the handlers of the PD port. */
import { Engine } from "@reefkv/engine"
import type { Binding } from "@reefkv/grpc"
import {
  MachineTime,
  makeScheduler,
  type SchedulerConfig,
  type SchedulerEvent,
  SchedulerEvents,
  type SchedulerServiceShape
} from "@reefkv/scheduler"
import { makePdService, PdCounts } from "@reefkv/server/parts"
import type { pdpb, StoreId } from "@reefkv/wire"
import { Cause, Context, Effect, type Scope } from "effect"
import { SimDisk } from "../disk/SimDisk.ts"
import { pdAddressOf, pdHandlers, simClusterId } from "../network/pdChannel.ts"
import type { Rpc } from "../network/Rpc.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

export interface SchedulerEnvironment {
  readonly world: World
  readonly rpc: Rpc
  readonly config: Partial<SchedulerConfig>
  readonly diskTimes: { readonly syncMaxMs: number; readonly writeMaxMs: number }
  readonly onEvent: (event: SchedulerEvent) => void
  /** Called when a region heartbeat arrives. The returned function is called when the scheduler has accepted it. */
  readonly onHeartbeat: (heartbeat: pdpb.RegionHeartbeatRequest) => () => void
  /** The same for store heartbeats. */
  readonly onStoreHeartbeat: (storeId: StoreId) => () => void
  /** The scheduler has loaded its records and accepts requests. */
  readonly onRunning: () => void
}

interface Started {
  readonly service: SchedulerServiceShape
  readonly bindings: ReadonlyArray<Binding>
}

export class SimScheduler {
  readonly host: Host
  readonly disk: SimDisk
  service: SchedulerServiceShape | undefined
  private readonly env: SchedulerEnvironment

  constructor(env: SchedulerEnvironment, host: Host) {
    this.env = env
    this.host = host
    this.disk = new SimDisk(env.world, host.name, env.diskTimes)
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
  /** Runs a request on the scheduler's host, if it is up. The answer is ignored. */
  ask(question: (service: SchedulerServiceShape) => Effect.Effect<unknown, unknown>): void {
    const { env, host, service } = this
    if (service === undefined || !host.isUp) return
    env.world.after(0, host, () => {
      host.fork(
        Effect.ignore(question(service)).pipe(
          Effect.catchCause((cause) =>
            Effect.sync(() => env.world.fail(`the scheduler failed in a request: ${describe(cause)}`))
          )
        )
      )
    })
  }

  private program(): Effect.Effect<Started, unknown, Scope.Scope> {
    const { env, host, disk } = this
    return Effect.gen(function* () {
      const { engine } = yield* disk.open(host)
      const member = { name: host.name, clientUrls: [`http://${pdAddressOf(host)}`], peerUrls: [] }
      const service = yield* makeScheduler({ config: env.config, clusterId: simClusterId, member }).pipe(
        // Clocks jump on purpose here.
        Effect.provideService(MachineTime, { elapsedOf: () => 0, warn: () => Effect.void }),
        Effect.provideContext(
          Context.make(Engine, engine).pipe(Context.add(SchedulerEvents, { listening: () => true, emit: env.onEvent }))
        )
      )
      const watched: SchedulerServiceShape = {
        ...service,
        regionHeartbeat: (heartbeat) => noted(service.regionHeartbeat(heartbeat), () => env.onHeartbeat(heartbeat)),
        storeHeartbeat: (stats) => noted(service.storeHeartbeat(stats), () => env.onStoreHeartbeat(stats.storeId))
      }
      const { bindings } = yield* makePdService(watched, new PdCounts(() => host.monotonicMs()))
      return { service, bindings }
    })
  }
}

/** Calls `begin` before the request, and the function that it returns after the request has succeeded. */
const noted = <A, E>(request: Effect.Effect<A, E>, begin: () => () => void): Effect.Effect<A, E> =>
  Effect.suspend(() => {
    const taken = begin()
    return Effect.tap(request, () => Effect.sync(taken))
  })

const describe = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
