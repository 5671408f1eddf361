/**
 * Forwards a call of etcd's API to the leader: etcd's clients choose any member. The member has checked the client's rights,
 * and calls with its own certificate.
 */
import { type Binding, bidi, type Call, type GrpcChannel, GrpcCode, unary } from "@reefkv/grpc"
import { type etcdserverpb, type Method, services } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import { FORWARDED_HEADER } from "../contract/forwarded.ts"
import { type MemberPort, untilReplaced } from "./Dispatch.ts"

/** etcd's text. The request may have had its effect. */
export const LEADER_CHANGED = "etcdserver: leader changed"

const headers = { [FORWARDED_HEADER]: "1" }

export const mayForward = (call: Call): boolean => call.metadata(FORWARDED_HEADER) === undefined

/** etcd's API has unary and bidirectional methods only. */
export const forwardBinding = (
  { member, run }: MemberPort,
  method: Method<unknown, unknown>,
  channel: GrpcChannel
): Binding => {
  const replaced = untilReplaced(member, channel.address)
  // Tools tell the leader from the followers by the id in this answer.
  const asOwn = (response: unknown): unknown => {
    if (method.path !== services.Maintenance.methods.Status.path) return response
    const { header, ...rest } = response as etcdserverpb.StatusResponse
    return { ...rest, header: { ...header, memberId: BigInt(member.view.self.id) } }
  }
  if (!method.requestStream) {
    return unary({ ...method, requestStream: false, responseStream: false }, (request, reply) => {
      const changed = Effect.andThen(replaced, Effect.fail({ code: GrpcCode.unavailable, message: LEADER_CHANGED }))
      const fiber = run(Effect.result(Effect.raceFirst(channel.unary(method, request, { headers }), changed)))
      fiber.addObserver((exit) => {
        if (Exit.isFailure(exit)) reply.fail(GrpcCode.unavailable, "the scheduler is stopping")
        else if (exit.value._tag === "Success") reply.send(asOwn(exit.value.success))
        else reply.fail(codeFor(exit.value.failure.code), exit.value.failure.message)
      })
      return { cancelled: () => fiber.interruptUnsafe() }
    })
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

/** A broken connection to the leader must be UNAVAILABLE for the client: any other status ends its watches for good. */
const codeFor = (code: number): number =>
  code === GrpcCode.cancelled || code === GrpcCode.internal ? GrpcCode.unavailable : code
