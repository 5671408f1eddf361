/**
 * Refuses calls that a client may not make. A stream is checked again for each message in both directions: its client's token can
 * expire, and rights can change.
 */
import { type Binding, type Call, GrpcCode, type Inbound, type Outbound, type Sink } from "@reefkv/rpc"
import type { Level } from "./Client.ts"
import type { Caller, Clients } from "./Clients.ts"
import { isClientsRead, levelOf } from "./methodLevels.ts"
import type { PortAccess } from "./PortAccess.ts"

interface CanFail {
  fail(code: number, message: string): void
}

/** Fails the call and returns true, unless its client may make it. */
type Refuse = (call: Call, to: CanFail, request?: Uint8Array) => boolean

const refuseBy =
  (clients: Clients, level: Level): Refuse =>
  (call, to, request) => {
    const client = clients.of(call)
    if (typeof client === "string") {
      to.fail(GrpcCode.unauthenticated, client)
      return true
    }
    const needed = request !== undefined && isClientsRead(call.path, request) ? "any" : level
    const refusal = client.refusal(needed, call.path)
    if (refusal !== undefined) to.fail(GrpcCode.permissionDenied, refusal)
    return refusal !== undefined
  }

/**
 * Returns the authentication check that a gRPC or HTTP server runs before it reads a request. The check returns the
 * reason if the caller is not accepted.
 */
export const refusalOfCall = ({ clients }: PortAccess): ((call: Caller) => string | undefined) | undefined =>
  clients &&
  ((call) => {
    const client = clients.of(call)
    return typeof client === "string" ? client : undefined
  })

/** Wraps the bindings so that they refuse clients without the required access level. */
export const guardBindings = ({ clients }: PortAccess, bindings: ReadonlyArray<Binding>): ReadonlyArray<Binding> => {
  if (clients === undefined) return bindings
  return bindings.map((binding) => {
    const level = levelOf(binding.path) ?? "server"
    return level === "keys" ? binding : guarded(refuseBy(clients, level), binding)
  })
}

const guarded = (refuse: Refuse, binding: Binding): Binding => {
  const { path } = binding
  switch (binding.kind) {
    case "unary":
      return {
        kind: binding.kind,
        path,
        start: (request, reply, call) =>
          refuse(call, reply, request) ? undefined : binding.start(request, reply, call)
      }
    case "serverStream":
      return {
        kind: binding.kind,
        path,
        start: (request, sink, call) => {
          if (refuse(call, sink)) return undefined
          const stream = new GuardedStream(() => refuse(call, sink))
          stream.handler = binding.start(request, stream.sink(sink), call)
          return stream.handler
        }
      }
    case "clientStream":
      return {
        kind: binding.kind,
        path,
        start: (reply, flow, call) => {
          if (refuse(call, reply)) return refused
          const stream = new GuardedStream(() => refuse(call, reply))
          return stream.inbound(binding.start(reply, flow, call))
        }
      }
    case "bidi":
      return {
        kind: binding.kind,
        path,
        start: (sink, flow, call) => {
          if (refuse(call, sink)) return refused
          const stream = new GuardedStream(() => refuse(call, sink))
          return stream.inbound(binding.start(stream.sink(sink), flow, call))
        }
      }
  }
}

const refused: Inbound<Uint8Array> = { message: () => {}, halfClosed: () => {}, cancelled: () => {} }

class GuardedStream {
  handler: Outbound | undefined
  private readonly refuse: () => boolean
  private isOver = false

  constructor(refuse: () => boolean) {
    this.refuse = refuse
  }

  /**
   * Checks the client's rights again. After the first refusal, the handler is cancelled as if the client had left. The
   * cancellation is deferred, because the handler may be in the middle of a write.
   */
  private isAllowed(): boolean {
    if (this.isOver) return false
    if (!this.refuse()) return true
    this.isOver = true
    setImmediate(() => this.handler?.cancelled?.())
    return false
  }

  sink(sink: Sink<Uint8Array>): Sink<Uint8Array> {
    return {
      write: (response) => !this.isAllowed() || sink.write(response),
      end: () => sink.end(),
      fail: (code, message) => sink.fail(code, message)
    }
  }

  inbound(handler: Inbound<Uint8Array>): Inbound<Uint8Array> {
    this.handler = handler
    return {
      message: (request) => {
        if (this.isAllowed()) handler.message(request)
      },
      halfClosed: () => {
        if (!this.isOver) handler.halfClosed()
      },
      cancelled: () => {
        if (!this.isOver) handler.cancelled()
      },
      writable: () => {
        if (!this.isOver) handler.writable?.()
      },
      ...(handler.stopping === undefined ? {} : { stopping: () => handler.stopping?.() })
    }
  }
}
