/**
 * A bidi stream with one reply for each request, in order: Tso, QueryRegion and etcd's LeaseKeepAlive.
 *
 * Requests wait in a bounded queue, and the stream is paused while the queue is full. Requests are answered in batches:
 * a batch contains the requests that arrived while the previous batch was being answered.
 *
 * The stream alternates between idle and answering. After the client's half-close it is `draining`, and ends with OK
 * after the last reply. It is `over` once it has ended, failed or been cancelled.
 */

import { type Flow, GrpcCode, type Inbound, type Sink } from "@reefkv/rpc"
import type { SchedulerError } from "@reefkv/scheduler"
import type { pdpb } from "@reefkv/wire"
import { type Effect, Exit, type Fiber } from "effect"
import { clusterMismatch, type PdContext, type Refusal, refusalOf } from "./pdCall.ts"

/** The most waiting requests of one stream; above it the stream is paused. client-rust has up to 65,536 in flight. */
const STREAM_QUEUE_MAX = 4_096

export interface OrderedStreamHandler<Request, Response> {
  /** Returns a status if the request must end the stream. Earlier requests are answered first. */
  readonly check: (request: Request) => Refusal | undefined
  /** The number of waiting requests for the next batch, at least one. */
  readonly batchSize: (waiting: ReadonlyArray<Request>) => number
  /** Returns one response per request, in order. A failure ends the stream. */
  readonly answer: (batch: ReadonlyArray<Request>) => Effect.Effect<ReadonlyArray<Response>, SchedulerError>
}

/**
 * Builds the `check` of a PD method. It refuses a request for another cluster, and a request for which `why` returns an
 * error text.
 */
export const checkPdRequest =
  <Request extends { readonly header: pdpb.RequestHeader | undefined }>(
    pd: PdContext,
    why: (request: Request) => string | undefined
  ) =>
  (request: Request): Refusal | undefined => {
    const mismatch = clusterMismatch(pd, request.header)
    if (mismatch !== undefined) return { code: GrpcCode.failedPrecondition, message: mismatch }
    const wrong = why(request)
    return wrong === undefined ? undefined : { code: GrpcCode.invalidArgument, message: wrong }
  }

export const orderedStream = <Request, Response>(
  pd: PdContext,
  handler: OrderedStreamHandler<Request, Response>,
  sink: Sink<Response>,
  flow: Flow
): Inbound<Request> => {
  let waiting: Array<Request> = []
  let replies: ReadonlyArray<Response> = []
  let replied = 0
  let answering: Fiber.Fiber<unknown, unknown> | undefined
  let paused = false
  let draining = false
  let over = false
  /** The refusal of an invalid request. It ends the stream once all earlier requests are answered. */
  let pendingRefusal: Refusal | undefined

  const end = (finish: () => void): void => {
    if (over) return
    over = true
    waiting = []
    finish()
  }
  const onBatch = (exit: Exit.Exit<ReadonlyArray<Response>, SchedulerError>): void => {
    answering = undefined
    if (over) return
    if (Exit.isFailure(exit)) {
      const refusal = refusalOf(exit.cause)
      end(() => sink.fail(refusal.code, refusal.message))
      return
    }
    replies = exit.value
    replied = 0
  }
  /** Returns true if all replies are written and the next batch can start. */
  const writeReplies = (): boolean => {
    while (replied < replies.length) {
      const room = sink.write(replies[replied++] as Response)
      if (!room && replied < replies.length) return false
    }
    return true
  }
  /**
   * Writes replies and starts the next batch. Called after each request, each batch, and when the transport has space.
   */
  const pump = (): void => {
    // A loop instead of recursion: thousands of batches that are answered immediately would overflow the stack.
    while (!over && answering === undefined && writeReplies()) {
      if (waiting.length === 0) {
        const refusal = pendingRefusal
        if (refusal !== undefined) end(() => sink.fail(refusal.code, refusal.message))
        else if (draining) end(() => sink.end())
        return
      }
      const batch = waiting.slice(0, handler.batchSize(waiting))
      waiting = waiting.slice(batch.length)
      if (paused && waiting.length < STREAM_QUEUE_MAX / 2) {
        paused = false
        flow.resume()
      }
      const answer = handler.answer(batch)
      // Use an immediate result directly, because starting a fiber takes longer than allocating a timestamp.
      if (Exit.isExit(answer)) {
        onBatch(answer as Exit.Exit<ReadonlyArray<Response>, SchedulerError>)
        continue
      }
      const fiber = pd.run(answer)
      const exit = fiber.pollUnsafe()
      if (exit !== undefined) onBatch(exit)
      else {
        answering = fiber
        fiber.addObserver((later) => {
          onBatch(later)
          pump()
        })
      }
    }
  }
  return {
    message: (request) => {
      if (over || pendingRefusal !== undefined) return
      pendingRefusal = handler.check(request)
      if (pendingRefusal === undefined) waiting.push(request)
      if (!paused && waiting.length >= STREAM_QUEUE_MAX) {
        paused = true
        flow.pause()
      }
      pump()
    },
    halfClosed: () => {
      draining = true
      pump()
    },
    cancelled: () => end(() => answering?.interruptUnsafe()),
    writable: pump
  }
}
