/**
 * Unary handlers written as Effects, for calls that are rare enough to run a fiber each. The fiber is interrupted if the
 * client cancels the call or the server stops.
 */
import { Cause, Effect, FiberSet, type Scope } from "effect"
import { type Binding, type Call, unary } from "./Binding.ts"
import { GrpcCode, GrpcError } from "./GrpcStatus.ts"

/**
 * Makes bindings from Effects. The services `R` are captured once, when the binder is created. Closing the scope
 * interrupts all running handlers.
 */
export interface EffectBinder<R> {
  unary<Request, Response>(
    method: Parameters<typeof unary<Request, Response>>[0],
    handler: (request: Request, call: Call) => Effect.Effect<Response, GrpcError, R>
  ): Binding
}

export const makeEffectBinder = Effect.fnUntraced(function* <R = never>(): Effect.fn.Return<
  EffectBinder<R>,
  never,
  R | Scope.Scope
> {
  const fork = yield* FiberSet.makeRuntime<R, void, never>()
  return {
    unary: (method, handler) =>
      unary(method, (request, reply, call) => {
        const fiber = fork(
          Effect.matchCause(handler(request, call), {
            onSuccess: reply.send,
            onFailure: (cause) => failWith(cause, reply)
          })
        )
        return { cancelled: () => fiber.interruptUnsafe() }
      })
  }
})

interface CanFail {
  fail(code: number, message: string): void
}

/** Fails the call with the status for `cause`. A defect is a bug in the server, so the client gets no details of it. */
const failWith = (cause: Cause.Cause<GrpcError>, call: CanFail): void => {
  const error = Cause.squash(cause)
  if (error instanceof GrpcError) call.fail(error.code, error.message)
  else if (Cause.hasInterruptsOnly(cause)) call.fail(GrpcCode.unavailable, "the server is stopping")
  else call.fail(GrpcCode.internal, "the handler failed unexpectedly")
}
