/**
 * Tracks real asynchronous work that needs nothing outside the process, such as a hash, a signature or compression.
 * Such work takes no virtual time: the step that starts it lasts until it has ended. A run is therefore the same
 * whether a library computes a result or has it cached from an earlier run.
 */
import { AsyncLocalStorage } from "node:async_hooks"
import type { Transform } from "node:stream"
import { realTimers } from "@reefkv/client"
import type { AnyFunction } from "./Patches.ts"
import type { UnseenWork, WorkKind } from "./unseenWork.ts"

/** The most event-loop ticks in one wait. For work in a thread, a tick lasts at least a millisecond. */
const loopTicksMax = 60_000

interface Computation {
  /** Passes the result to the application. It is undefined until the work has ended. */
  deliver: (() => void) | undefined
}

export class Computations {
  /** The computations in the order in which they started. Their results are delivered in that order too. */
  private readonly started: Array<Computation> = []
  /** The zlib streams that are processing a chunk. */
  private readonly streams = new Set<Transform>()
  private readonly unseen: UnseenWork
  private ownImmediate: unknown
  /**
   * Runs code outside the simulation's async context. This is needed for real timers on Deno, where even a saved timer
   * function returns a virtual timer inside a run (namedImports.ts).
   */
  private readonly outsideOfRun = AsyncLocalStorage.snapshot()

  constructor(unseen: UnseenWork) {
    this.unseen = unseen
  }

  beginStep(): void {
    this.unseen.beginStep()
  }

  /** Calls a function whose last argument is a callback. */
  withCallback(start: AnyFunction, self: unknown, args: ReadonlyArray<unknown>): unknown {
    const callback = args.at(-1) as AnyFunction
    const inContext = AsyncLocalStorage.snapshot()
    const computation: Computation = { deliver: undefined }
    const onEnd = (...results: Array<unknown>): void => {
      computation.deliver = () => inContext(callback, ...results)
    }
    const result = Reflect.apply(start, self, [...args.slice(0, -1), onEnd])
    this.started.push(computation)
    return result
  }

  withPromise(work: unknown): Promise<unknown> {
    const computation: Computation = { deliver: undefined }
    this.started.push(computation)
    return new Promise((resolve, reject) => {
      const ending = (settle: (result: unknown) => void) => (result: unknown) => {
        computation.deliver = () => settle(result)
      }
      Promise.resolve(work).then(ending(resolve), ending(reject))
    })
  }

  /** Calls the `_transform` of a stream. */
  withChunk(transform: AnyFunction, stream: Transform, [chunk, encoding, callback]: ReadonlyArray<unknown>): unknown {
    this.streams.add(stream)
    return transform.call(stream, chunk, encoding, (...results: Array<unknown>) => {
      this.streams.delete(stream)
      ;(callback as AnyFunction)(...results)
    })
  }

  get arePending(): boolean {
    return this.started.length > 0 || this.running() !== undefined
  }

  /** Runs the event loop until no work runs. Returns false if the work does not end. */
  async finish(): Promise<boolean> {
    for (let loopTicks = 0, kind = this.running(); kind !== undefined; kind = this.running()) {
      if (++loopTicks > loopTicksMax) return false
      await new Promise((resolve) =>
        this.outsideOfRun(() => {
          if (kind === "immediate" || loopTicks === 1) this.ownImmediate = realTimers.setImmediate(resolve)
          else realTimers.setTimeout(resolve, 1)
        })
      )
    }
    return true
  }

  /**
   * Delivers the result of the oldest computation. Call this after `finish`. Results are delivered one at a time,
   * because the application must finish reacting to each result before it gets the next.
   */
  deliverFirst(): void {
    this.started.shift()?.deliver?.()
  }

  private running(): WorkKind | undefined {
    const kind = this.unseen.pending(this.ownImmediate)
    if (kind !== undefined) return kind
    for (const stream of this.streams) {
      if (stream.destroyed) this.streams.delete(stream)
      // A stream with a full buffer does not count as running. It waits for its reader, perhaps until a later step.
      else if (stream.readableLength < stream.readableHighWaterMark) return "thread"
    }
    return this.started.some(({ deliver }) => deliver === undefined) ? "thread" : undefined
  }
}
