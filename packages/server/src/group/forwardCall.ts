/**
 * Forwards a call of etcd's API to the leader, because etcd's clients send calls to any member. The forwarding member
 * has already checked the client's rights, and calls the leader with its own certificate.
 */

import {
  type Binding,
  bidi,
  type Call,
  forwardedRead,
  type GrpcChannel,
  GrpcCode,
  type Outbound,
  type Reply,
  unary
} from "@reefkv/rpc"
import { type etcdserverpb, type Method, services } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"
import { type MemberPort, untilReplaced } from "./Dispatch.ts"

/** etcd's error text for a leader change during a request. The request may or may not have taken effect. */
export const LEADER_CHANGED = "etcdserver: leader changed"

const headers = { [FORWARDED_HEADER]: "1" }

export const mayForward = (call: Call): boolean => call.metadata(FORWARDED_HEADER) === undefined

const { KV, MetaStorage, PD } = services
/** The reads whose responses can be large. */
const largeReads: ReadonlyArray<string> = [KV.methods.Range, MetaStorage.methods.Get, PD.methods.ScanRegions].map(
  ({ path }) => path
)

const isRead = ({ path }: Method<unknown, unknown>, request: unknown): boolean => {
  if (path !== KV.methods.Txn.path) return largeReads.includes(path)
  const { failure, success } = request as etcdserverpb.TxnRequest
  return [...success, ...failure].every((operation) => operation.request?.case === "requestRange")
}

/**
 * Returns a binding that forwards `method` over `channel`. It handles only unary and bidirectional methods, because
 * etcd's API has no others.
 */
export const forwardBinding = (
  { member, run }: MemberPort,
  method: Method<unknown, unknown>,
  channel: GrpcChannel
): Binding => {
  const replaced = untilReplaced(member, channel.address)
  // Put this member's own id into a Status response. Tools compare that id with the leader's to find out which member
  // leads.
  const asOwn = (response: unknown): unknown => {
    if (method.path !== services.Maintenance.methods.Status.path) return response
    const { header, ...rest } = response as etcdserverpb.StatusResponse
    return { ...rest, header: { ...header, memberId: BigInt(member.view.self.id) } }
  }
  if (!method.requestStream) {
    const forward = (request: unknown, reply: Reply<unknown>): Outbound => {
      const changed = Effect.andThen(replaced, Effect.fail({ code: GrpcCode.unavailable, message: LEADER_CHANGED }))
      const fiber = run(Effect.result(Effect.raceFirst(channel.unary(method, request, { headers }), changed)))
      fiber.addObserver((exit) => {
        if (Exit.isFailure(exit)) reply.fail(GrpcCode.unavailable, "the scheduler is stopping")
        else if (exit.value._tag === "Success") reply.send(asOwn(exit.value.success))
        else reply.fail(codeFor(exit.value.failure.code), exit.value.failure.message)
      })
      return { cancelled: () => fiber.interruptUnsafe() }
    }
    return unary({ ...method, requestStream: false, responseStream: false }, (request, reply, call) =>
      isRead(method, request) ? forwardedRead(call, reply, (to) => forward(request, to)) : forward(request, reply)
    )
  }
  return bidi({ ...method, requestStream: true, responseStream: true }, (sink, flow) => {
    const watcher = run(replaced)
    const upstream = channel.bidi(
      method,
      {
        message: (response) => {
          if (!sink.write(response)) upstream.pause()
        },
        writable: () => flow.resume(),
        ended: (error) => {
          if (error === undefined) sink.end()
          else sink.fail(codeFor(error.code), error.message)
          watcher.interruptUnsafe()
        }
      },
      { headers }
    )
    watcher.addObserver(() => {
      sink.fail(GrpcCode.unavailable, LEADER_CHANGED)
      upstream.cancel()
    })
    return {
      message: (request) => {
        if (!upstream.write(request)) flow.pause()
      },
      halfClosed: () => upstream.end(),
      writable: () => upstream.resume(),
      cancelled: () => watcher.interruptUnsafe()
    }
  })
}

/**
 * Maps a broken connection to the leader to UNAVAILABLE. With any other status, an etcd client would end its watches
 * permanently.
 */
const codeFor = (code: number): number =>
  code === GrpcCode.cancelled || code === GrpcCode.internal ? GrpcCode.unavailable : code
