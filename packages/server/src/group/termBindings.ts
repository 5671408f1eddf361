/**
 * Binds the scheduler's gRPC methods to a member's port, which stays open across leader terms. Each request, including
 * each message of a stream, reaches the scheduler only after the lease or a read index has confirmed that this member
 * still leads. A stream ends when its term ends.
 *
 * A follower forwards calls of etcd's API to the leader. It refuses calls of PD's API at once, so that the client looks
 * for the leader. The exception is a client that cannot reach the leader and names it in a header: the follower
 * forwards that client's PD calls too. Source: pd `server/grpc_service.go` validateRequest; tikv/pd#2622.
 */
import {
  addressOf,
  type Binding,
  type Call,
  type Flow,
  FORWARD_HEADER,
  GrpcCode,
  type Inbound,
  type Outbound,
  type Sink
} from "@reefkv/rpc"
import type { Term } from "@reefkv/scheduler"
import { type Method, services } from "@reefkv/wire"
import { Effect } from "effect"
import { type Destination, destinationOf, type MemberPort, type Served } from "./Dispatch.ts"
import { forwardBinding, LEADER_CHANGED, mayForward } from "./forwardCall.ts"
import type { Peers } from "./Peers.ts"

type AnyMethod = Method<unknown, unknown>
type CanFail = Pick<Sink<Uint8Array>, "fail">

/**
 * With leases off, every request waits for a quorum. A stream then reads this far ahead, so that its requests share a
 * round trip. Otherwise a store could send only one region heartbeat per round trip.
 */
const READ_AHEAD_BYTES_MAX = 256 * 1024
/** Counted for each waiting request besides its bytes, so that empty requests are bounded too. */
const REQUEST_OVERHEAD_BYTES = 64
const bytesOf = (request: Uint8Array | undefined): number => REQUEST_OVERHEAD_BYTES + (request?.length ?? 0)

const methodsOf = (all: ReadonlyArray<{ readonly methods: object }>): ReadonlyArray<AnyMethod> =>
  all.flatMap(({ methods }): Array<AnyMethod> => Object.values(methods))

/** The handler of a call, and the term in which it runs. The term is undefined if the call is forwarded. */
interface Target {
  readonly binding: Binding
  readonly term: Term<Served> | undefined
}

class MethodGate {
  readonly port: MemberPort
  private readonly peers: Peers
  private readonly method: AnyMethod
  private readonly isEtcd: boolean

  constructor(port: MemberPort, peers: Peers, method: AnyMethod, isEtcd: boolean) {
    this.port = port
    this.peers = peers
    this.method = method
    this.isEtcd = isEtcd
  }

  private destinationOfPd(call: Call): Effect.Effect<Destination> {
    const { member } = this.port
    const { requestStream, responseStream } = this.method
    const named = call.metadata(FORWARD_HEADER)
    const leader = named === undefined ? undefined : member.view.leader()
    const isForwarded =
      leader !== undefined &&
      leader.id !== member.view.self.id &&
      leader.address === addressOf(named ?? "") &&
      requestStream === responseStream &&
      mayForward(call)
    return isForwarded ? Effect.succeed(leader.address) : member.confirmed
  }

  /**
   * Finds the handler for a call and passes it to `use`, or fails the call. This is synchronous while the member holds
   * the leader lease.
   */
  find(call: Call, to: CanFail, use: (target: Target) => void): void {
    const { member, run } = this.port
    const { isEtcd, method } = this
    const inTerm = (term: Term<Served>): void => {
      const binding = term.served.bindings.get(method.path)
      if (binding === undefined) to.fail(GrpcCode.unimplemented, `unknown method ${method.path}`)
      else use({ binding, term })
    }
    const term = member.now()
    if (term !== undefined) return void inTerm(term)
    run(
      Effect.flatMap(isEtcd ? destinationOf(member, mayForward(call)) : this.destinationOfPd(call), (destination) => {
        if (typeof destination === "string") {
          return Effect.map(this.peers.channelTo(destination), (channel) =>
            use({ binding: forwardBinding(this.port, method, channel), term: undefined })
          )
        }
        return Effect.sync(() => {
          if (destination !== undefined) inTerm(destination)
          else to.fail(GrpcCode.unavailable, isEtcd ? "etcdserver: no leader" : "not leader")
        })
      }).pipe(Effect.onError(() => Effect.sync(() => to.fail(GrpcCode.unavailable, "the scheduler is stopping"))))
    )
  }
}

/**
 * Wraps a streaming call, and checks the leadership before it delivers each request. The stream lasts until its handler
 * or its client ends it, or until the term ends.
 */
class TermStream implements Inbound<Uint8Array> {
  readonly sink: Sink<Uint8Array>
  private readonly port: MemberPort
  private readonly flow: Flow | undefined
  private handler: (Outbound & Partial<Inbound<Uint8Array>>) | undefined
  private term: Term<Served> | undefined
  /**
   * Requests that wait for the leadership check; undefined stands for the half-close. The stream is paused meanwhile,
   * or with leases off above `READ_AHEAD_BYTES_MAX`, which bounds this queue.
   */
  private waiting: Array<Uint8Array | undefined> = []
  private waitingBytes = 0
  private isChecking = true
  private isPausedByHandler = false
  private isPaused = false
  private isOver = false
  private stopListening: (() => void) | undefined

  constructor(port: MemberPort, sink: Sink<Uint8Array>, flow?: Flow) {
    this.port = port
    this.flow = flow
    this.sink = {
      write: (response) => sink.write(response),
      end: () => {
        this.close()
        sink.end()
      },
      fail: (code, message) => {
        this.close()
        sink.fail(code, message)
      }
    }
  }

  readonly handlerFlow: Flow = {
    pause: () => this.setFlow(true),
    resume: () => this.setFlow(false)
  }
  private setFlow(isPausedByHandler: boolean): void {
    this.isPausedByHandler = isPausedByHandler
    const mustPause = isPausedByHandler || this.waitingBytes > (this.port.isLeaseOff ? READ_AHEAD_BYTES_MAX : 0)
    if (mustPause === this.isPaused) return
    this.isPaused = mustPause
    if (mustPause) this.flow?.pause()
    else this.flow?.resume()
  }

  attach(term: Term<Served> | undefined, start: () => TermStream["handler"]): void {
    if (this.isOver) return
    this.term = term
    this.handler = start()
    if (this.isOver) return
    this.stopListening = term?.onEnd(() => this.onTermEnd())
    // Requests may have arrived after the first leadership check began, so they need a new check.
    this.check()
  }

  private onTermEnd(): void {
    if (this.isOver) return
    this.sink.fail(GrpcCode.unavailable, LEADER_CHANGED)
    this.handler?.cancelled?.()
  }
  private close(): void {
    this.isOver = true
    this.waiting = []
    this.waitingBytes = 0
    this.stopListening?.()
  }
  private mayServe(): boolean {
    return this.term === undefined || this.port.member.now() === this.term
  }
  private deliver(request: Uint8Array | undefined): void {
    if (this.isOver) return
    if (request === undefined) this.handler?.halfClosed?.()
    else this.handler?.message?.(request)
  }
  private release(count: number): void {
    const released = this.waiting.splice(0, count)
    for (const request of released) this.waitingBytes -= bytesOf(request)
    for (const request of released) this.deliver(request)
    this.check()
  }
  private check(): void {
    const count = this.waiting.length
    this.isChecking = count > 0
    if (this.isOver) return
    if (count === 0) this.setFlow(this.isPausedByHandler)
    else if (this.mayServe()) this.release(count)
    else {
      const { member, run } = this.port
      run(Effect.map(member.confirmed, (term) => (term === this.term ? this.release(count) : this.onTermEnd())))
    }
  }
  private receive(request: Uint8Array | undefined): void {
    if (this.isOver) return
    if (!this.isChecking && this.mayServe()) return void this.deliver(request)
    this.waiting.push(request && new Uint8Array(request))
    this.waitingBytes += bytesOf(request)
    this.setFlow(this.isPausedByHandler)
    if (!this.isChecking) this.check()
  }

  message(request: Uint8Array): void {
    this.receive(request)
  }
  halfClosed(): void {
    this.receive(undefined)
  }
  cancelled(): void {
    if (this.isOver) return
    this.close()
    this.handler?.cancelled?.()
  }
  writable(): void {
    if (!this.isOver) this.handler?.writable?.()
  }
}

const bindingOf = (gate: MethodGate, { path, requestStream, responseStream }: AnyMethod): Binding => {
  if (requestStream) {
    return {
      kind: "bidi",
      path,
      start: (sink, flow, call) => {
        const stream = new TermStream(gate.port, sink, flow)
        gate.find(call, stream.sink, ({ binding, term }) =>
          stream.attach(term, () =>
            binding.kind === "bidi" ? binding.start(stream.sink, stream.handlerFlow, call) : otherKind(binding)
          )
        )
        return stream
      }
    }
  }
  if (responseStream) {
    return {
      kind: "serverStream",
      path,
      start: (bytes, sink, call) => {
        const request = new Uint8Array(bytes)
        const stream = new TermStream(gate.port, sink)
        gate.find(call, stream.sink, ({ binding, term }) =>
          stream.attach(term, () =>
            binding.kind === "serverStream" ? binding.start(request, stream.sink, call) : otherKind(binding)
          )
        )
        return stream
      }
    }
  }
  return {
    kind: "unary",
    path,
    start: (bytes, reply, call) => {
      const request = new Uint8Array(bytes)
      let forwarded: Outbound | undefined
      let isCancelled = false
      gate.find(call, reply, ({ binding, term }) => {
        if (isCancelled) return
        const handler = binding.kind === "unary" ? binding.start(request, reply, call) : otherKind(binding)
        // Only forwarded calls can be cancelled. A local handler runs to its end: if it were interrupted during a
        // write, the in-memory state would lag behind the stored records.
        if (term === undefined) forwarded = handler
      })
      return {
        cancelled: () => {
          isCancelled = true
          forwarded?.cancelled?.()
        }
      }
    }
  }
}

const otherKind = ({ kind, path }: Binding): never => {
  throw new Error(`${path} has a handler of the kind ${kind}, which its method does not have`)
}

export const termBindings = (port: MemberPort, peers: Peers): ReadonlyArray<Binding> => {
  const { Auth, Cluster, Keyspace, KV, Lease, Maintenance, MetaStorage, PD, ResourceManager, Watch } = services
  const bind = (isEtcd: boolean) => (method: AnyMethod) =>
    bindingOf(new MethodGate(port, peers, method, isEtcd), method)
  const ofAnyMember: ReadonlyArray<string> = [PD.methods.GetMembers.path, PD.methods.GetClusterInfo.path]
  return [
    ...methodsOf([PD, Keyspace, MetaStorage, ResourceManager])
      .filter(
        ({ path, requestStream, responseStream }) => !ofAnyMember.includes(path) && (responseStream || !requestStream)
      )
      .map(bind(false)),
    ...methodsOf([KV, Lease, Watch, Cluster, Maintenance, Auth])
      .filter(({ requestStream, responseStream }) => requestStream === responseStream)
      .map(bind(true))
  ]
}
