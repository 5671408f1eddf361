/**
 * The region heartbeat stream of one store: sends heartbeats and receives operator steps. A new stream is opened when
 * the stream ends or the scheduler group has a new leader.
 *
 * States: closed (until the first heartbeat or subscriber) → connecting → open → connecting … → over, when the scope
 * closes. While the transport is full or not connected, only the latest heartbeat of each region waits, so the number
 * of regions limits the queue.
 *
 * Heartbeats that are lost with a stream are not resent. The store sends new heartbeats at its next interval, or at
 * once if the scheduler is a group (`onReopened`).
 */

import type { GrpcError, PdConnection, RequestStream } from "@reefkv/rpc"
import { type pdpb, type RegionId, services } from "@reefkv/wire"
import { Clock, Deferred, Duration, Effect, Latch, Queue, Schedule, type Scope, Stream } from "effect"

/** The most unread steps of one subscriber. Above it the oldest are dropped; the scheduler sends steps again. */
const STEPS_UNREAD_MAX = 1_024

/** The pause between two streams, as a fraction of the call timeout: 100 ms of 3 s. */
const PAUSE_SHARE = 1 / 30

export interface HeartbeatStream {
  /** Sends or queues a heartbeat, without waiting. */
  send(heartbeat: pdpb.RegionHeartbeatRequest): void
  /**
   * Sets the callback for every reopening of the stream. It is called only if the scheduler group has, or once had,
   * several members.
   */
  onReopened(listener: () => void): void
  readonly steps: Stream.Stream<pdpb.RegionHeartbeatResponse>
  /** The numbers of waiting heartbeats, opened streams, rejected heartbeats and subscribers; for tests and metrics. */
  counters(): {
    readonly unsent: number
    readonly opened: number
    readonly refused: number
    readonly subscribers: number
  }
}

export const makeHeartbeatStream = Effect.fnUntraced(function* (
  connection: PdConnection
): Effect.fn.Return<HeartbeatStream, never, Scope.Scope> {
  const { attemptMs } = connection.times
  const pauseMs = attemptMs * PAUSE_SHARE
  /** The reconnect backoff. The pause doubles after each failed stream, up to the call timeout, with ± 20 % jitter. */
  const reconnect = Schedule.min([Schedule.exponential(pauseMs, 2), Schedule.spaced(attemptMs)]).pipe(
    // Do not back off in a group. A newly elected scheduler needs the heartbeats soon, because clients learn the
    // regions' leaders from it.
    Schedule.modifyDelay(({ duration }) =>
      Effect.succeed(connection.hasSeveral() ? Duration.millis(pauseMs) : duration)
    ),
    Schedule.jittered
  )
  const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)
  const unsent = new Map<RegionId, pdpb.RegionHeartbeatRequest>()
  const subscribers = new Set<Queue.Queue<pdpb.RegionHeartbeatResponse>>()
  const wanted = Latch.makeUnsafe(false)
  let stream: RequestStream<pdpb.RegionHeartbeatRequest> | undefined
  let header: pdpb.RequestHeader | undefined
  let hasRoom = false
  let opened = 0
  let refused = 0
  /**
   * Whether the group has ever had several members. A group that has just shrunk to one member may have a new leader
   * too.
   */
  let hadSeveral = false
  let onReopened = (): void => {}

  const flush = (): void => {
    if (stream === undefined) return
    for (const [regionId, heartbeat] of unsent) {
      if (!hasRoom) return
      unsent.delete(regionId)
      hasRoom = stream.write({ ...heartbeat, header })
    }
  }
  const onResponse = (response: pdpb.RegionHeartbeatResponse): void => {
    // An error means that the heartbeat was stale. Only count it, because the next heartbeat will be up to date.
    if (response.header?.error !== undefined) refused++
    else for (const queue of subscribers) Queue.offerUnsafe(queue, response)
  }

  /** Opens the stream and waits for its end. Fails if the stream did not work, so that the backoff increases. */
  const live = Effect.gen(function* () {
    const leader = yield* connection.leader()
    const ended = Deferred.makeUnsafe<GrpcError | undefined>()
    const startedMs = yield* nowMs
    let heard = false
    yield* Effect.acquireUseRelease(
      Effect.sync(() => {
        const call = leader.channel.bidi(services.PD.methods.RegionHeartbeat, {
          message: (response) => {
            heard = true
            onResponse(response)
          },
          writable: () => {
            hasRoom = true
            flush()
          },
          ended: (error) => {
            Deferred.doneUnsafe(ended, Effect.succeed(error))
          }
        })
        opened++
        stream = call
        header = leader.header
        hasRoom = true
        flush()
        hadSeveral ||= connection.hasSeveral()
        if (opened > 1 && hadSeveral) onReopened()
        return call
      }),
      () => Effect.raceFirst(Deferred.await(ended), leader.replaced),
      (call) =>
        Effect.sync(() => {
          stream = undefined
          hasRoom = false
          call.cancel()
        })
    )
    hadSeveral ||= connection.hasSeveral()
    connection.lose(leader)
    const livedMs = (yield* nowMs) - startedMs
    if (!heard && livedMs < attemptMs) return yield* Effect.fail("not established" as const)
  })
  yield* wanted.await.pipe(
    Effect.andThen(Effect.retry(live, reconnect)),
    // After a stream that worked, wait for a short time, in case the scheduler ends every stream at once.
    Effect.andThen(Effect.sleep(pauseMs)),
    Effect.forever,
    Effect.forkScoped
  )

  return {
    send: (heartbeat) => {
      const regionId = heartbeat.region?.id
      if (regionId === undefined) throw new Error("a region heartbeat without a region")
      wanted.openUnsafe()
      unsent.set(regionId, heartbeat)
      flush()
    },
    onReopened: (listener) => {
      onReopened = listener
    },
    steps: Stream.unwrap(
      Effect.gen(function* () {
        const queue = yield* Queue.sliding<pdpb.RegionHeartbeatResponse>(STEPS_UNREAD_MAX)
        subscribers.add(queue)
        wanted.openUnsafe()
        return Stream.fromQueue(queue).pipe(Stream.ensuring(Effect.sync(() => subscribers.delete(queue))))
      })
    ),
    counters: () => ({ unsent: unsent.size, opened, refused, subscribers: subscribers.size })
  }
})
