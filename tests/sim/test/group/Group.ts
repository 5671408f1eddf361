/** Members of a group of schedulers in a simulated world, on memory disks and a network that can be cut. */
import { Router, SchedulerClient, TransportError } from "@reefkv/core"
import { Engine, RaftLog } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import {
  type GroupLinks,
  type GroupMember,
  type GroupMemberOptions,
  layerNotices,
  makeGroupMember,
  type SchedulerServiceShape,
  type Seat,
  schedulerError
} from "@reefkv/scheduler"
import { Host, type LostWrites, type ReadErrors, Trace, World } from "@reefkv/sim"
import { decode, encode, eraftpb, raft_serverpb } from "@reefkv/wire"
import { Cause, Effect, Exit, Logger, Stream } from "effect"

export type Member = GroupMember<SchedulerServiceShape>
type Tuning = Pick<GroupMemberOptions<unknown>, "replica" | "tsoWindowMsMax" | "node">

export interface Machine {
  readonly name: string
  readonly host: Host
  /** Where it listens. */
  address: string
  disk: MemoryDisk
  /** If set, the engine of its next start has digests. */
  lostWrites?: LostWrites
  /** Fails checks of digests, and needs `lostWrites`. */
  readErrors?: ReadErrors
  member: Member | undefined
  /** Why its last process ended by itself. */
  error: string | undefined
  /** From the other members. Clients still reach it. */
  isCut: boolean
  /** Its requests for votes are lost, so it can vote but cannot be elected. */
  cannotCampaign?: boolean
  /** Of its next start, on top of the group's. */
  node?: Tuning["node"]
}

const firstAddressOf = (name: string): string => `${name}:2379`
const copy = (message: raft_serverpb.RaftMessage) =>
  decode(raft_serverpb.RaftMessage, encode(raft_serverpb.RaftMessage, message))
const asksForVote = ({ message }: raft_serverpb.RaftMessage) =>
  message?.msgType === eraftpb.MessageType.MsgRequestPreVote || message?.msgType === eraftpb.MessageType.MsgRequestVote
const quiet = Logger.layer([])

export class Group {
  readonly world: World
  readonly rng
  readonly machines = new Map<string, Machine>()
  snapshots = 0
  /** The lines that the members have logged while they started or ran. */
  readonly log: Array<string> = []
  private readonly tuning: Tuning

  constructor(seed: number, tuning: Tuning = {}) {
    this.world = new World({ seed, trace: new Trace(), preemption: seed % 2 === 0 ? 0 : 0.02, budget: 20_000_000 })
    this.rng = this.world.rng("group")
    this.tuning = tuning
  }

  at(name: string): Machine {
    let machine = this.machines.get(name)
    if (machine === undefined) {
      const host = new Host(this.world, name, 1 + (this.rng.double() - 0.5) * 0.02)
      machine = {
        name,
        host,
        address: firstAddressOf(name),
        disk: new MemoryDisk(),
        member: undefined,
        error: undefined,
        isCut: false
      }
      this.machines.set(name, machine)
    }
    return machine
  }

  /** A name in `list` stands for the present address of that machine. */
  start(name: string, list: ReadonlyArray<string | Seat>, seat: Seat = this.seatOf(name)): void {
    const machine = this.at(name)
    machine.address = seat.address
    const initialMembers = list.map((one) => (typeof one === "string" ? this.seatOf(one) : one))
    if (list.includes(name)) initialMembers[list.indexOf(name)] = seat
    const { disk, host } = machine
    machine.error = undefined
    const end = (cause: Cause.Cause<unknown>) => {
      if (Cause.hasInterruptsOnly(cause)) return
      if (Cause.hasDies(cause)) this.world.fail(`${name}: ${Cause.pretty(cause)}`)
      machine.error = (Cause.squash(cause) as Error).message
      this.kill(name)
    }
    const { tuning } = this
    const engine = makeMemoryEngine({ disk })
    const links = this.linksOf(machine)
    const transport = this.transportOf(machine)
    const program = Effect.gen(function* () {
      const member = yield* makeGroupMember({
        ...tuning,
        ...(machine.node && { node: machine.node }),
        seat,
        initialMembers,
        links,
        transport,
        serve: Effect.succeed
      })
      machine.member = member
      yield* member.start
      yield* Effect.forkScoped(Effect.onError(member.failed, (cause) => Effect.sync(() => end(cause))))
    }).pipe(
      Effect.provideService(Engine, machine.lostWrites?.engineOn(engine, machine.readErrors) ?? engine),
      Effect.provideService(RaftLog, makeMemoryRaftLog({ disk })),
      Effect.provide(layerNotices()),
      Effect.provide(Logger.layer([Logger.make(({ message }) => void this.log.push(String(message)))]))
    )
    host.start(program, { onStarted: () => {}, onFailure: end })
  }

  private seatOf(name: string): Seat {
    return { name, address: this.machines.get(name)?.address ?? firstAddressOf(name) }
  }

  /** A power loss: writes without a sync are lost. */
  kill(name: string): void {
    const machine = this.at(name)
    machine.host.kill()
    machine.member = undefined
    machine.disk.crash({ keepWrites: this.rng.between(0, machine.disk.pendingWrites) })
  }
  wipe(name: string): void {
    this.kill(name)
    this.at(name).disk = new MemoryDisk()
  }
  stop(name: string): void {
    const { host } = this.at(name)
    host.stop(() => this.kill(name))
    this.until(`${name} has stopped`, () => host.phase === "down")
  }

  wait(ms: number): void {
    this.world.run(this.world.nowMs + ms)
  }
  until(what: string, condition: () => boolean, ms = 20_000): void {
    if (this.world.run(this.world.nowMs + ms, condition) !== "done") {
      const states = [...this.machines.values()].map(
        ({ error, member, name }) => `${name}: ${error ?? member?.waitsFor() ?? JSON.stringify(member?.view.members())}`
      )
      throw new Error(`seed ${this.world.seed}: not in ${ms} ms: ${what}\n${states.join("\n")}`)
    }
  }
  /** With a valid lease. */
  leader(): Machine | undefined {
    return [...this.machines.values()].find(({ member }) => member?.now() !== undefined)
  }
  awaitLeader(): Machine {
    this.until("a leader", () => this.leader() !== undefined)
    return this.leader()!
  }
  /** Waits until the leader has exactly these members, and the present process of each has the records. */
  awaitMembers(voters: ReadonlyArray<string>, learners: ReadonlyArray<string> = []): void {
    const wanted = [...voters.map((name) => `${name} true`), ...learners.map((name) => `${name} false`)].sort().join()
    let nextMs = 0
    this.until(`the members ${wanted}`, () => {
      if (this.world.nowMs < nextMs) return false
      nextMs = this.world.nowMs + 20
      const members = this.leader()?.member?.view.members() ?? []
      const agrees = (member: Member | undefined) =>
        member?.view
          .members()
          .map(({ isVoter, name }) => `${name} ${isVoter}`)
          .join() === wanted
      return (
        agrees(this.leader()?.member) &&
        members.every(({ id, isHealthy, name }) => {
          const { member } = this.at(name)
          return isHealthy && member?.view.self.id === id && member.hasRecords() && agrees(member)
        })
      )
    })
  }

  /** A request of a client. `answer` is not called if the machine dies. */
  send<A, E>(to: Machine, request: (member: Member) => Effect.Effect<A, E>, answer: (exit: Exit.Exit<A, E>) => void) {
    this.deliver(undefined, to, (member) => {
      to.host.fork(Effect.provide(request(member), quiet)).addObserver((exit) => {
        if (Exit.hasDies(exit)) this.world.fail(`${to.name}: ${String(exit)}`)
        this.world.after(this.delay(), undefined, () => answer(exit))
      })
    })
  }
  /** Waits for the answer, and throws its error. */
  ask<A, E>(to: Machine, request: (member: Member) => Effect.Effect<A, E>): A {
    let result: Exit.Exit<A, E> | undefined
    this.send(to, request, (exit) => {
      result = exit
    })
    this.until(`an answer of ${to.name}`, () => result !== undefined)
    if (Exit.isSuccess(result!)) return result.value
    throw Cause.squash(result!.cause)
  }
  askLeader<A, E>(request: (scheduler: SchedulerServiceShape) => Effect.Effect<A, E>): A {
    return this.ask(this.awaitLeader(), inTerm(request))
  }

  private delay(): number {
    return this.rng.chance(0.01) ? 30 * this.rng.double() : 0.2 + this.rng.double()
  }
  private deliver(from: Machine | undefined, to: Machine | undefined, run: (member: Member) => void): void {
    if (to === undefined || (from !== undefined && from !== to && (from.isCut || to.isCut))) return
    this.world.after(this.delay(), to.host, () => to.member && run(to.member))
  }
  private byAddress(address: string): Machine | undefined {
    return [...this.machines.values()].find((one) => one.address === address && one.member !== undefined)
  }
  private call<A, E>(from: Machine, address: string, ms: number, request: (member: Member) => Effect.Effect<A, E>) {
    const to = this.byAddress(address)
    return Effect.callback<A, E | { message: string }>((resume) => {
      if (to?.member === undefined) return resume(Effect.fail({ message: "connection refused" }))
      const { generation } = from.host
      this.deliver(from, to, (member) =>
        to.host.fork(Effect.provide(request(member), quiet)).addObserver((exit) => {
          if (from.host.generation === generation) this.deliver(to, from, () => resume(exit))
        })
      )
    }).pipe(Effect.timeoutOrElse({ duration: ms, orElse: () => Effect.fail({ message: "no answer" }) }))
  }
  private linksOf(from: Machine): GroupLinks {
    return {
      hello: (address, request, ms) => this.call(from, address, ms, (to) => Effect.sync(() => to.hello(request))),
      join: (address, request, ms) => this.call(from, address, ms, (to) => to.join(request))
    }
  }
  private transportOf(from: Machine): GroupMemberOptions<unknown>["transport"] {
    const addressOf = (id: number) => from.member?.view.member(id)?.address ?? ""
    return Effect.as(Effect.all([Router, SchedulerClient]), {
      send: (id, messages) => {
        const copies = messages.filter((one) => !(from.cannotCampaign && asksForVote(one))).map(copy)
        this.deliver(from, this.byAddress(addressOf(id)), (to) => {
          if (to.view.self.id === id) to.router()?.onRaftMessages(copies)
        })
      },
      sendSnapshot: (id, head, chunks) =>
        Effect.flatMap(Stream.runCollect(chunks), (all) => {
          this.snapshots++
          return this.call(from, addressOf(id), 1_000, (to): Effect.Effect<void, unknown> => {
            const router = to.view.self.id === id ? to.router() : undefined
            return router?.onSnapshot(copy(head), Stream.fromIterable(all)) ?? Effect.fail("not this member")
          })
        }).pipe(Effect.mapError((error) => new TransportError({ reason: "rejected", message: String(error) })))
    })
  }
}

/** As the port does it. */
export const inTerm =
  <A, E>(request: (scheduler: SchedulerServiceShape) => Effect.Effect<A, E>) =>
  (member: Member) =>
    Effect.gen(function* () {
      const term = yield* member.confirmed
      return term === undefined ? yield* schedulerError("unavailable", "not leader") : yield* request(term.served)
    })
