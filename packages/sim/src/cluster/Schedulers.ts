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

/**
 * A single scheduler or a group. In a group, `host`, `disk`, `kill` and `stop` refer to the most recent leader, and
 * `start` starts all members that are down.
 */
export interface Schedulers extends PdPorts, SchedulerProcess {
  readonly processes: ReadonlyArray<SchedulerProcess>
  /**
   * The scheduler's service, or undefined while no scheduler is serving. Each restart or failover creates a new object.
   */
  readonly service: SchedulerServiceShape | undefined
  /**
   * Returns the timestamp allocator that runs in the same process as the store with this slot. Returns undefined unless
   * that process has the leading scheduler.
   */
  localTso(slot: number): LocalTso | undefined
  /** Runs a request on the scheduler's host and ignores the answer. Does nothing if no scheduler is serving. */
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
  /** Like `onHeartbeat`, but for store heartbeats. */
  readonly onStoreHeartbeat: (storeId: StoreId) => () => void
  /** Called when the scheduler has loaded its records and accepts requests. */
  readonly onRunning: () => void
}

/** A MachineTime that logs no warning about clock jumps, because the simulation makes clocks jump on purpose. */
export const machineTime = { elapsedOf: () => 0, warn: () => Effect.void }

/** Wraps the service so that its heartbeats are reported to the checkers while `isWatched` returns true. */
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

/** Runs a request and ignores its result and its expected errors. A defect (an unexpected exception) fails the run. */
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
