/**
 * A member of the group of schedulers on its simulated host, with the same parts as its process: disk, replica, the scheduler
 * of each term, and the port that refuses or forwards calls while it does not lead.
 */
import { Engine, EngineError, RaftLog } from "@reefkv/engine"
import { MachineTime, SchedulerEvents, type SchedulerServiceShape } from "@reefkv/scheduler"
import { GroupError, type GroupMember, makeGroupMember, type Seat } from "@reefkv/scheduler-group"
import { makePdService, memberBindings, PdCounts, type Served, termBindings } from "@reefkv/server/parts"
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

/** A member that a fault has killed is started after this time, if the end of the fault does not start it. */
const killedMs = 2_000

/** The scheduler of one term. */
export interface Tenure extends Served {
  readonly service: SchedulerServiceShape
  /** The end of the term interrupts the effect. */
  readonly run: (effect: Effect.Effect<unknown>) => void
}

export interface MemberEnvironment extends SchedulerEnvironment {
  readonly options: GroupOptions
  readonly net: Pick<StoreNetwork, "network" | "nextStreamId">
  readonly all: () => ReadonlyArray<SimMember>
  /** The tenure that the checkers observe. */
  readonly newest: () => Tenure | undefined
  readonly isNewest: (member: SimMember) => boolean
  readonly onTenure: (member: SimMember, tenure: Tenure) => void
  /** The process has ended because its directory has no place in the group. */
  readonly onRefused: (member: SimMember, error: GroupError) => void
}

export class SimMember implements SchedulerProcess {
  readonly host: Host
  readonly disk: SimDisk
  readonly seat: Seat
  /** Its list of initial members. */
  listed: ReadonlyArray<Seat> = []
  /** False before it is added and after it has left. It is not started then. */
  wanted = false
  /** When its supervisor starts it, if it is down. */
  restartAtMs = 0
  running: GroupMember<Tenure> | undefined
  /** From the load of a term until its scope closes. The member may have been deposed without knowing it. */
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

  /** As the port does it: the request reaches the scheduler only if the term is confirmed after it has arrived. */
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
  /** Runs a request of an operator on the member's host. The answer is ignored. */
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

  /** The process ended by itself. After a simulated fault this is right; otherwise it is a bug. */
  private onEnd(cause: Cause.Cause<unknown>): void {
    if (Cause.hasInterruptsOnly(cause)) return
    const { world } = this.env
    const error = Cause.squash(cause)
    const message = error instanceof Error ? error.message : String(error)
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

  /** Raft's way to the other members. */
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
