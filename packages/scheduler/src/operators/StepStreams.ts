/**
 * Streams operator steps to the stores, one stream per store. A step for a store without a stream is dropped; the
 * controller sends it again when the store subscribes. At most one step per region is queued, because a newer step
 * replaces the queued step.
 */
import type { pdpb, RegionId, StoreId } from "@reefkv/wire"
import { type Cause, Effect, Queue, Stream } from "effect"

interface Subscriber {
  readonly waiting: Map<RegionId, pdpb.RegionHeartbeatResponse>
  /** Holds each region id in `waiting` once, so its length is bounded by the number of regions. */
  readonly queue: Queue.Queue<RegionId, Cause.Done>
}

export class StepStreams {
  private readonly subscribers = new Map<StoreId, Subscriber>()
  private readonly onListening: (storeId: StoreId) => void

  constructor(onListening: (storeId: StoreId) => void) {
    this.onListening = onListening
  }

  send(storeId: StoreId, step: pdpb.RegionHeartbeatResponse): void {
    const subscriber = this.subscribers.get(storeId)
    if (subscriber === undefined) return
    const known = subscriber.waiting.has(step.regionId)
    subscriber.waiting.set(step.regionId, step)
    if (!known) Queue.offerUnsafe(subscriber.queue, step.regionId)
  }

  /** Opens the store's stream of steps. If the store has reconnected, this ends its previous stream. */
  subscribe(storeId: StoreId): Stream.Stream<pdpb.RegionHeartbeatResponse> {
    return Stream.unwrap(
      Effect.acquireRelease(
        Effect.gen({ self: this }, function* () {
          const queue = yield* Queue.unbounded<RegionId, Cause.Done>()
          const subscriber: Subscriber = { waiting: new Map(), queue }
          const older = this.subscribers.get(storeId)
          this.subscribers.set(storeId, subscriber)
          if (older !== undefined) Queue.endUnsafe(older.queue)
          this.onListening(storeId)
          return subscriber
        }),
        (subscriber) =>
          Effect.sync(() => {
            if (this.subscribers.get(storeId) === subscriber) this.subscribers.delete(storeId)
          })
      ).pipe(
        Effect.map((subscriber) =>
          Stream.fromQueue(subscriber.queue).pipe(
            Stream.map((regionId) => {
              const step = subscriber.waiting.get(regionId)
              if (step === undefined) throw new Error(`StepStreams: no step waits for region ${regionId}`)
              subscriber.waiting.delete(regionId)
              return step
            })
          )
        )
      )
    )
  }

  /** Ends all streams, when the scheduler stops. */
  end(): void {
    for (const subscriber of this.subscribers.values()) Queue.endUnsafe(subscriber.queue)
    this.subscribers.clear()
  }
}
