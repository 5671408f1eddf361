/**
 * Calls the handlers of a gRPC server without sockets, so that a replay can run on virtual time. protobufjs encodes
 * the requests and decodes the replies, so the replay checks our codecs too.
 */
import { type Binding, type Call, GrpcCode } from "@reefkv/rpc"
import { type Service, services } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { types } from "../../../wire/test/twin.ts"
import type { Fields } from "./recordings.ts"

export type MessageType = NonNullable<ReturnType<typeof types.get>>

const waitMsMax = 10_000
const methods = new Map(
  Object.values(services).flatMap((service: Service) => Object.values(service.methods).map((one) => [one.path, one]))
)

export const typesOf = (path: string) => {
  const method = methods.get(path)
  if (method === undefined) throw new Error(`our protocol has no method ${path}`)
  return { request: types.get(method.request.name)!, response: types.get(method.response.name)! }
}

/** Advances the clock until `look` returns a value. */
export const until = Effect.fnUntraced(function* <A>(what: string, look: Effect.Effect<A | undefined>) {
  for (let ms = 0; ms < waitMsMax; ms++) {
    const found = yield* look
    if (found !== undefined) return found
    yield* TestClock.adjust(1)
  }
  throw new Error(`${what}: nothing within ${waitMsMax} ms`)
})

/** Advances the clock in small steps, because a fiber that yields runs only a few turns in each. */
export const pass = (ms: number): Effect.Effect<void> =>
  Effect.replicateEffect(TestClock.adjust(1), ms, { discard: true })

export interface OpenCall {
  /** The unread replies. A failure of the call is the reply `{ grpc_error }`. */
  readonly replies: Array<Fields>
  readonly next: Effect.Effect<Fields>
  send(request: Fields): void
  cancel(): void
}

export class Port {
  readonly bindings: ReadonlyMap<string, Binding>

  constructor(bindings: ReadonlyArray<Binding>) {
    this.bindings = new Map(bindings.map((binding) => [binding.path, binding]))
  }

  open(path: string, headers: Readonly<Record<string, string>> = {}): OpenCall {
    const binding = this.bindings.get(path)
    const replies: Array<Fields> = []
    const write = (bytes: Uint8Array): boolean => {
      const { response } = typesOf(path)
      replies.push(response.toObject(response.decode(bytes), { longs: String, enums: String, bytes: String }))
      return true
    }
    const fail = (code: number) => void replies.push({ grpc_error: code })
    const sink = { write, send: write, fail, end: () => {} }
    const call: Call = {
      path,
      peer: "replay",
      certificateName: undefined,
      deadlineEpochMs: undefined,
      metadata: (name) => headers[name]
    }
    if (binding === undefined) fail(GrpcCode.unimplemented)
    const inbound =
      binding?.kind === "bidi" ? binding.start(sink, { pause: () => {}, resume: () => {} }, call) : undefined
    return {
      replies,
      next: until(
        path,
        Effect.sync(() => replies.shift())
      ),
      send: (fields) => {
        const { request } = typesOf(path)
        const bytes = new Uint8Array(request.encode(request.fromObject(fields)).finish())
        if (binding?.kind === "unary" || binding?.kind === "serverStream") binding.start(bytes, sink, call)
        else inbound?.message(bytes)
      },
      cancel: () => inbound?.cancelled()
    }
  }

  call(path: string, request: Fields): Effect.Effect<Fields> {
    return Effect.suspend(() => {
      const call = this.open(path)
      call.send(request)
      return call.next
    })
  }
}
