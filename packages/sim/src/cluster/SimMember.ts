/**
 * A member of the scheduler group on its simulated host. It has the same parts as a real member's process: a disk, a
 * Raft replica, a scheduler for each term that the member leads, and an RPC port. The port refuses or forwards calls
 * while the member is not the leader.
 */
import { Engine, EngineError, RaftLog } from "@reefkv/engine"
import {
  GroupError,
  type GroupMember,
  MachineTime,
  makeGroupMember,
  SchedulerEvents,
  type SchedulerServiceShape,
  type Seat
} from "@reefkv/scheduler"
import { makePdService, memberBindings, PdCounts, type Served, termBindings } from "@reefkv/server"
import { messageOf } from "@reefkv/wire"
import { Cause, Context, Effect, FiberSet, References, type Scope } from "effect"
import { SimDisk } from "../disk/SimDisk.ts"
import { memberHandlers, peersOver } from "../network/memberChannel.ts"
import { pdAddressOf } from "../network/pdChannel.ts"
import { makeTransport, type StoreNetwork, snapshotHandlers } from "../network/storeTransport.ts"
import type { Host } from "../world/Host.ts"
import type { GroupOptions } from "./ClusterOptions.ts"
import {
  describe,
  machineTime,
  type Question,
  type SchedulerEnvironment,
  type SchedulerProcess,
  unanswered,
  watched
} from "./Schedulers.ts"

/**
 * The delay after which the supervisor restarts a killed member, unless the end of the fault has restarted it earlier.
 */
const killedMs = 2_000

/** The scheduler instance that serves during one term of leadership. */
export interface Tenure extends Served {
  readonly service: SchedulerServiceShape
  /** Runs an effect in the background. The effect is interrupted when the term ends. */
  readonly run: (effect: Effect.Effect<unknown>) => void
}

export interface MemberEnvironment extends SchedulerEnvironment {
  readonly options: GroupOptions
  readonly net: Pick<StoreNetwork, "network" | "nextStreamId" | "onSend">
  readonly all: () => ReadonlyArray<SimMember>
  /** The tenure that the checkers observe. */
  readonly newest: () => Tenure | undefined
  readonly isNewest: (member: SimMember) => boolean
  readonly onTenure: (member: SimMember, tenure: Tenure) => void
  /** Called when the member's process has exited because the group rejected its data directory. */
  readonly onRefused: (member: SimMember, error: GroupError) => void
}

export class SimMember implements SchedulerProcess {
  readonly host: Host
  readonly disk: SimDisk
  readonly seat: Seat
  /** The list of initial members with which this member is started. */
  listed: ReadonlyArray<Seat> = []
  /** Whether the member should run. False before the member is added to the group and after it has left. */
  wanted = false
  /** The time at which the supervisor restarts the member if it is down. */
  restartAtMs = 0
  running: GroupMember<Tenure> | undefined
  /**
   * The member's scheduler, from the moment it has loaded its records until its scope closes. The member may have been
   * deposed meanwhile without knowing it.
   */
  tenure: Tenure | undefined
  private readonly env: MemberEnvironment

  constructor(env: MemberEnvironment, host: Host) {
    this.env = env
    this.host = host
    this.disk = new SimDisk(env.world, host.name, env.diskTimes)
    this.seat = { name: host.name, address: pdAddressOf(host) }
  }

  start(): void {
    if (this.host.phase !== "down" || !this.wanted) return
    this.host.start(Effect.provideService(this.program(), References.MinimumLogLevel, "Error"), {
      onStarted: () => {},
      onFailure: (cause) => this.onEnd(cause)
    })
  }
  kill(power: boolean): void {
    if (this.host.phase === "down") return
    this.host.kill()
    this.onDown(killedMs)
    if (power) this.disk.crash()
    else this.disk.processDied()
  }
  stop(onStopped: () => void): void {
    this.host.stop(() => {
      this.onDown(killedMs)
      onStopped()
    })
  }

  /**
   * Runs a request on the member's scheduler. As with the real RPC port, the request runs only if the member confirms
   * its leadership after the request has arrived.
   */
  ask(question: Question): void {
    const { running, tenure } = this
    if (running === undefined || tenure === undefined) return
    const { world } = this.env
    this.run(() =>
      Effect.map(running.confirmed, (term) => {
        if (term?.served === tenure) tenure.run(unanswered(world, question(tenure.service)))
      })
    )
  }
  /** Runs an administrator's request on the member's host and ignores the answer. */
  run(request: (member: GroupMember<Tenure>) => Effect.Effect<unknown, unknown>): void {
    const { host, running } = this
    const { world } = this.env
    if (running === undefined || !host.isUp) return
    world.after(0, host, () => {
      host.fork(Effect.provideService(unanswered(world, request(running)), References.MinimumLogLevel, "Error"))
    })
  }

  private onDown(restartMs: number): void {
    this.running = undefined
    this.tenure = undefined
    this.restartAtMs = this.env.world.nowMs + restartMs
  }

  /** Handles a process that exited by itself. This is expected after a simulated fault, and is a bug otherwise. */
  private onEnd(cause: Cause.Cause<unknown>): void {
    if (Cause.hasInterruptsOnly(cause)) return
    const { world } = this.env
    const error = Cause.squash(cause)
    const message = messageOf(error)
    const isOfDisk = (this.disk.mayHaveFailed || this.disk.hasFailedRead) && isOfEngine(error)
    world.log(`${this.host.name} ends: ${message}`)
    this.kill(false)
    this.restartAtMs = world.nowMs + killedMs / 4
    if (isOfDisk) return
    if (error instanceof GroupError) this.env.onRefused(this, error)
    else world.fail(`${this.host.name} ended by itself: ${describe(cause)}`)
  }

  private readonly serve = Effect.fnUntraced(
    { self: this },
    function* (service: SchedulerServiceShape): Effect.fn.Return<Tenure, never, Scope.Scope> {
      const { env, host } = this
      const { bindings } = yield* makePdService(
        watched(service, env, () => env.newest() === tenure),
        new PdCounts(() => host.monotonicMs())
      )
      const tenure: Tenure = {
        service,
        tso: service,
        run: yield* FiberSet.makeRuntime<never, unknown, never>(),
        bindings: new Map(bindings.map((binding) => [binding.path, binding])),
        http: () => Effect.die(new Error("the simulated network carries no HTTP"))
      }
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          this.tenure = undefined
        })
      )
      this.tenure = tenure
      env.onTenure(this, tenure)
      return tenure
    }
  )

  /** Returns the network over which the Raft replica reaches the other members. */
  private replicaNetwork(): StoreNetwork {
    const { all, net, rpc } = this.env
    return {
      ...net,
      rpc,
      hostOf: (id) => {
        const address = this.running?.view.member(id)?.address
        return all().find(({ seat }) => seat.address === address)?.host
      },
      routerOf: (host) =>
        all()
          .find((one) => one.host === host)
          ?.running?.router(),
      wires: { passing: (_from, _to, messages) => messages, gateOf: () => "pass" }
    }
  }

  private program(): Effect.Effect<void, unknown, Scope.Scope> {
    const { env, host, seat } = this
    const { rpc } = env
    const hosts = env.all().map((one) => one.host)
    const emit: SchedulerEnvironment["onEvent"] = (event) => {
      if (env.isNewest(this)) env.onEvent(event)
    }
    return Effect.gen({ self: this }, function* () {
      const { engine, raftLog } = yield* this.disk.open(host)
      const peers = peersOver(host, hosts, rpc)
      const member = yield* makeGroupMember({
        ...env.options.member,
        seat,
        initialMembers: this.listed,
        config: env.config,
        links: peers,
        transport: Effect.sync(() => makeTransport(host, this.replicaNetwork())),
        serve: this.serve
      }).pipe(Effect.provideContext(Context.make(Engine, engine).pipe(Context.add(RaftLog, raftLog))))
      this.running = member
      const port = { member, run: yield* FiberSet.makeRuntime<never, unknown, unknown>() }
      const bindings = [...(yield* memberBindings(port, "http", { clients: undefined })), ...termBindings(port, peers)]
      rpc.serve(host, memberHandlers(host, bindings, rpc))
      yield* member.start
      rpc.serve(host, snapshotHandlers(host, member.router()!))
      yield* Effect.forkScoped(Effect.onError(member.failed, (cause) => Effect.sync(() => this.onEnd(cause))))
    }).pipe(
      Effect.provideService(MachineTime, machineTime),
      Effect.provideService(SchedulerEvents, { listening: () => true, emit })
    )
  }
}

const isOfEngine = (error: unknown): boolean =>
  error instanceof EngineError || (error instanceof Error && isOfEngine(error.cause))
