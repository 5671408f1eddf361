/** The scheduler of a cluster as workloads see it: one process (SimScheduler.ts) or a group (SimGroup.ts). */
import type { SchedulerConfig, SchedulerEvent, SchedulerServiceShape } from "@reefkv/scheduler"
import type { pdpb, StoreId } from "@reefkv/wire"
import { Cause, Effect } from "effect"
import type { DiskTimes, SimDisk } from "../disk/SimDisk.ts"
import type { PdPorts } from "../network/pdChannel.ts"
import type { Rpc } from "../network/Rpc.ts"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

export type Question = (service: SchedulerServiceShape) => Effect.Effect<unknown, unknown>

export type LocalTso = Pick<SchedulerServiceShape, "tsoUnsafe">

export interface SchedulerProcess {
  readonly host: Host
  readonly disk: SimDisk
  start(): void
  /** kill -9. With `power` it is a power loss, which removes unsynced writes. */
  kill(power: boolean): void
  stop(onStopped: () => void): void
}

/** In a group `host`, `disk`, `kill` and `stop` mean the member that led last, and `start` means all that are down. */
export interface Schedulers extends PdPorts, SchedulerProcess {
  readonly processes: ReadonlyArray<SchedulerProcess>
  /** Undefined while no scheduler serves. Another object after each restart and failover. */
  readonly service: SchedulerServiceShape | undefined
  /** The allocator of timestamps in the process of the store with this slot, while its scheduler leads. */
  localTso(slot: number): LocalTso | undefined
  /** Runs a request on the scheduler's host, if one serves. The answer is ignored. */
  ask(question: Question): void
}

export interface SchedulerEnvironment {
  readonly world: World
  readonly rpc: Rpc
  readonly config: Partial<SchedulerConfig>
  readonly diskTimes: DiskTimes
  readonly onEvent: (event: SchedulerEvent) => void
  /** Called when a region heartbeat arrives. The returned function is called when the scheduler has accepted it. */
  readonly onHeartbeat: (heartbeat: pdpb.RegionHeartbeatRequest) => () => void
  /** The same for store heartbeats. */
  readonly onStoreHeartbeat: (storeId: StoreId) => () => void
  /** The scheduler has loaded its records and accepts requests. */
  readonly onRunning: () => void
}

/** Clocks jump on purpose here. */
export const machineTime = { elapsedOf: () => 0, warn: () => Effect.void }

/** Shows heartbeats to the checkers, while `isWatched`. */
export const watched = (
  service: SchedulerServiceShape,
  env: SchedulerEnvironment,
  isWatched: () => boolean = () => true
): SchedulerServiceShape => {
  const noted = <A, E>(request: Effect.Effect<A, E>, begin: () => () => void): Effect.Effect<A, E> =>
    Effect.suspend(() => {
      if (!isWatched()) return request
      const taken = begin()
      return Effect.tap(request, () =>
        Effect.sync(() => {
          if (isWatched()) taken()
        })
      )
    })
  return {
    ...service,
    regionHeartbeat: (heartbeat) => noted(service.regionHeartbeat(heartbeat), () => env.onHeartbeat(heartbeat)),
    storeHeartbeat: (stats) => noted(service.storeHeartbeat(stats), () => env.onStoreHeartbeat(stats.storeId))
  }
}

/** A request may fail, but a defect in it fails the run. */
export const unanswered = (world: World, request: Effect.Effect<unknown, unknown>): Effect.Effect<unknown> =>
  Effect.ignore(request).pipe(
    Effect.catchCause((cause) =>
      Effect.sync(() => {
        if (!Cause.hasInterruptsOnly(cause)) world.fail(`the scheduler failed in a request: ${describe(cause)}`)
      })
    )
  )

export const describe = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}
